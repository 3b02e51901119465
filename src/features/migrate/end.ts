// Ends a migration. `finish` and `abort` each change the record first and conditionally, so only one store is ever resumed.
import { identifyMembers, namesRunning } from '../../client/members/identify.ts';
import { currentConfig } from '../../client/operations/config-change.ts';
import { compactJson } from '../../core/layout/compact-json.ts';
import { encodeSync } from '../../core/layout/sync-key.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Migration } from '../../core/model/migration.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import type { Op } from '../../ports/store.ts';
import { Refusal } from '../../system/refusal.ts';
import { callPatroni, type MigrationAccess, readTarget, recordedStep, waitFor, writeMigration } from './access.ts';
import { abortObstacle, finishObstacle, type MigrationState } from './checks.ts';

const RESUME_MS = 60_000;

/** Throws Refusal if no migration has been started. */
export async function readMigration(access: MigrationAccess): Promise<MigrationState> {
  const { view } = await readTarget(access);
  if (view.migration?.value === undefined) throw new Refusal(MIGRATE_ERRORS.notStarted({ prefix: access.keys.prefix }));
  const { value: migration, revision } = view.migration;
  return { migration, revision, view, members: await identifyMembers(access.scope, migration.members, access.callApi) };
}

/** Changes nothing. Throws Refusal if the migration cannot be finished. */
export async function checkFinish(access: MigrationAccess, without: readonly string[] = []): Promise<MigrationState> {
  const state = await readMigration(access);
  const obstacle = finishObstacle(state, without);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  return state;
}

/** Turns automatic failover on, and waits until it is in effect. Safe to repeat. */
export async function finishMigration(access: MigrationAccess, without: readonly string[] = []): Promise<void> {
  const state = await checkFinish(access, without);
  await recordedStep(access, 'finish', async () => {
    if (state.migration.phase !== 'finished') await commit(access, state);
    const awaited = await waitFor(access, RESUME_MS, async () => awaitedForFailover((await readTarget(access)).view));
    if (awaited !== '') throw new Refusal(MIGRATE_ERRORS.resumeUnconfirmed({ awaited }));
  });
}

function isSynchronous({ config }: ClusterView): boolean {
  return (config.value?.synchronousMode ?? 'off') !== 'off';
}

async function commit(access: MigrationAccess, { migration, revision, view }: MigrationState): Promise<void> {
  const { keys, scope } = access;
  const { pause: _, ...config } = currentConfig(scope, view);
  // Without /sync any replica could be promoted. The leader adds the standbys once they are known to have every commit.
  const sync: Op = {
    kind: 'put',
    key: keys.sync,
    value: encodeSync({ leader: migration.leader, voters: [], quorum: 0 }),
  };
  await writeMigration(
    access,
    { ...migration, phase: 'finished' },
    {
      revision,
      compares: [
        { target: 'mod', key: keys.config, revision: view.config.revision },
        { target: 'value', key: keys.leader, value: migration.leader },
      ],
      ops: [
        { kind: 'put', key: keys.config, value: compactJson(config) },
        // A request that was ignored during the migration must not take effect now.
        { kind: 'delete', key: keys.failover },
        ...(isSynchronous(view) ? [sync] : []),
      ],
    },
  );
}

function awaitedForFailover(view: ClusterView): readonly string[] {
  const { members, leader, sync, unguarded } = view;
  const hasCandidate = members.some(
    ({ name, data }) => name !== leader?.name && data.state === 'running' && !isNeverSync(data.tags),
  );
  return [
    ...(leader === undefined ? ['a leader'] : []),
    ...members.filter(({ data }) => data.pause === true).map(({ name }) => `${name} to resume`),
    ...unguarded.map(({ name }) => `${name} to arm its guard`),
    ...(isSynchronous(view) && hasCandidate && sync.value.voters.length === 0 ? ['a synchronous standby'] : []),
  ];
}

/** Changes nothing. Throws Refusal if the migration cannot be aborted. */
export async function checkAbort(access: MigrationAccess, without: readonly string[] = []): Promise<MigrationState> {
  const state = await readMigration(access);
  const obstacle = state.migration.phase === 'aborted' ? undefined : abortObstacle(state, without);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  return state;
}

/** Resumes Patroni, unless it was paused before. The record stays, and keeps Kornak agents from starting. Safe to repeat. */
export async function abortMigration(access: MigrationAccess, without: readonly string[] = []): Promise<Migration> {
  const state = await checkAbort(access, without);
  const { migration, members } = state;
  if (migration.phase === 'aborted') return migration;
  return recordedStep(access, 'abort', async () => {
    const revision = await writeMigration(access, { ...migration, phase: 'aborting' }, { revision: state.revision });
    const [name = migration.leader] = namesRunning('patroni', members);
    if (!migration.wasPaused) await callPatroni(access, migration.members[name] ?? '', '/config', { pause: null });
    const aborted: Migration = { ...migration, phase: 'aborted' };
    await writeMigration(access, aborted, { revision });
    return aborted;
  });
}
