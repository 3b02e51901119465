// Plans and starts a migration: pauses Patroni, and copies the keys that a paused Patroni does not change.
import { identifyMembers, namesRunning } from '../../client/members/identify.ts';
import { unusedDynamicKeys } from '../../config/review/unused-dynamic-keys.ts';
import { compactJson } from '../../core/layout/compact-json.ts';
import { isList, textField } from '../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import type { Migration } from '../../core/model/migration.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { settingProblemToText } from '../../core/settings/setting-problem.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import type { Op } from '../../ports/store.ts';
import { Refusal } from '../../system/refusal.ts';
import {
  callPatroni,
  type MigrationAccess,
  readTarget,
  recordedStep,
  type Target,
  waitFor,
  writeMigration,
} from './access.ts';
import { roleChange, whyNotRunning } from './checks.ts';

export interface StartPlan {
  readonly apiUrl: string;
  readonly migration: Migration;
  /** Patroni's dynamic configuration, with its secrets. */
  readonly config: JsonRecord;
  readonly target: Target;
  /** The settings that will behave differently, one line each. */
  readonly differences: readonly string[];
}

/** etcd limits the size of a transaction. */
const DELETIONS_MAX = 100;
const CYCLE_MS = 1_000;

function notReady(reason: string, remedy: string): Refusal {
  return new Refusal(MIGRATE_ERRORS.notReady({ reason, remedy }));
}

/** Changes nothing. `apiUrl` is the REST API of any Patroni member, and `local` is its file. */
export async function planStart(access: MigrationAccess, apiUrl: string, local: JsonRecord = {}): Promise<StartPlan> {
  const target = await readTarget(access);
  const earlier = target.view.migration?.value;
  if (earlier?.phase === 'finished') throw new Refusal(MIGRATE_ERRORS.finished());
  if (earlier?.phase === 'aborting') throw new Refusal(MIGRATE_ERRORS.interrupted({ command: 'abort' }));
  const found = await readMembers(access, apiUrl);
  assertFree(access, target, found);
  const config = await readConfig(access, apiUrl);
  const wasPaused = earlier === undefined || earlier.phase === 'aborted' ? found.wasPaused : earlier.wasPaused;
  return { apiUrl, migration: { ...found, wasPaused }, config, target, differences: differencesOf(config, local) };
}

/** Only the keys of an earlier attempt to move this cluster may be replaced, and only while Patroni runs in place of its agents. */
function assertFree({ keys }: MigrationAccess, { view, stored }: Target, found: Migration): void {
  const earlier = view.migration?.value;
  const isInUse = view.members.some(
    ({ name, data }) => data.kornak === undefined || !Object.hasOwn(found.members, name),
  );
  if (stored.length > 0 && (earlier?.systemId !== found.systemId || isInUse))
    throw new Refusal(MIGRATE_ERRORS.occupied({ prefix: keys.prefix }));
  if (earlier?.phase !== 'moving') return;
  const stopped = Object.keys(earlier.members).filter((name) => !Object.hasOwn(found.members, name));
  if (stopped.length > 0)
    throw notReady(
      `it has already started, and Patroni has stopped on ${stopped.join(', ')}`,
      'see "kornakctl migrate status"; to start over, start Patroni there',
    );
}

/** Safe to repeat with a new plan. The record comes first, so that it tells whether Patroni was paused before. */
export async function runStart(access: MigrationAccess, plan: StartPlan): Promise<Migration> {
  // Tests the credentials before anything is written. Patroni does not store a change that has no effect.
  await callPatroni(access, plan.apiUrl, '/config', { kornak_access_check: null });
  return recordedStep(access, 'start', () => pauseAndCopy(access, plan));
}

async function pauseAndCopy(access: MigrationAccess, plan: StartPlan): Promise<Migration> {
  const { keys } = access;
  const {
    apiUrl,
    target: { view, stored },
  } = plan;
  let revision = await writeMigration(access, plan.migration, {
    revision: view.migration?.revision ?? 0,
    compares: [{ target: 'mod', key: keys.initialize, revision: view.initialize.revision }],
  });
  await pausePatroni(access, plan);
  // A failover may have been in progress when the plan was made.
  const migration: Migration = {
    ...(await readMembers(access, apiUrl)),
    phase: 'moving',
    wasPaused: plan.migration.wasPaused,
  };
  const names = (await unpausedMembers(access, { ...plan.migration.members, ...migration.members })).join(', ');
  if (names !== '') throw new Refusal(MIGRATE_ERRORS.pauseUnconfirmed({ names }));
  const ops = await copiedKeys(access, apiUrl, migration);
  const stale = stored.filter((key) => key !== keys.migration).map((key): Op => ({ kind: 'delete', key }));
  while (stale.length > 0)
    revision = await writeMigration(access, plan.migration, { revision, ops: stale.splice(0, DELETIONS_MAX) });
  await writeMigration(access, migration, {
    revision,
    ops,
    compares: [{ target: 'mod', key: keys.initialize, revision: 0 }],
  });
  return migration;
}

async function pausePatroni(access: MigrationAccess, { apiUrl, config, migration }: StartPlan): Promise<void> {
  const { loopWaitMs, ttlMs } = decodeDynamicConfig(config).config;
  await callPatroni(access, apiUrl, '/config', { pause: true });
  const names = await waitFor(access, ttlMs + loopWaitMs, () => unpausedMembers(access, migration.members));
  if (names !== '') throw new Refusal(MIGRATE_ERRORS.pauseUnconfirmed({ names }));
  // The REST API can report the pause before the HA loop has read it. Stopping Patroni then would stop PostgreSQL.
  access.observer.progress('waiting for one more HA cycle of Patroni');
  await access.observer.sleep(loopWaitMs + CYCLE_MS);
  access.observer.progress(undefined);
}

async function unpausedMembers(
  { scope, callApi }: MigrationAccess,
  urls: Migration['members'],
): Promise<readonly string[]> {
  return (await identifyMembers(scope, urls, callApi))
    .filter(({ status }) => status?.isPaused !== true)
    .map(({ name }) => name);
}

async function copiedKeys(access: MigrationAccess, apiUrl: string, { systemId }: Migration): Promise<readonly Op[]> {
  const { keys } = access;
  const config = await readConfig(access, apiUrl);
  const history = await callPatroni(access, apiUrl, '/history');
  return [
    { kind: 'put', key: keys.initialize, value: systemId },
    { kind: 'put', key: keys.config, value: compactJson({ ...config, pause: true }) },
    ...(isList(history) && history.length > 0
      ? [{ kind: 'put', key: keys.history, value: compactJson(history) } as const]
      : []),
  ];
}

async function readConfig(access: MigrationAccess, apiUrl: string): Promise<JsonRecord> {
  const config = await callPatroni(access, apiUrl, '/config');
  const errors = decodeDynamicConfig(config).problems.filter(({ severity }) => severity === 'rejects');
  if (isRecord(config) && errors.length === 0) return config;
  throw notReady(
    `Kornak rejects the dynamic configuration: ${errors.map(settingProblemToText).join('; ')}`,
    'correct it with "patronictl edit-config"',
  );
}

function parseCluster(document: unknown): Pick<Migration, 'leader' | 'members' | 'wasPaused'> {
  const cluster = isRecord(document) ? document : {};
  const listed = isList(cluster['members']) ? cluster['members'].filter(isRecord) : [];
  if (listed.some(({ role }) => role === 'standby_leader'))
    throw notReady(
      'this is a standby cluster',
      'create a new standby cluster with Kornak instead, or promote this one',
    );
  if ('scheduled_switchover' in cluster || listed.some((member) => 'scheduled_restart' in member))
    throw notReady('a scheduled switchover or restart would be lost', 'cancel it with "patronictl flush"');
  const leader = textField(listed.find(({ role }) => role === 'leader') ?? {}, 'name');
  if (leader === undefined) throw notReady('the cluster has no leader', 'wait until "patronictl list" shows one');
  const members = Object.fromEntries(
    listed.map((member) => [String(member['name']), textField(member, 'api_url') ?? '']),
  );
  return { leader, members, wasPaused: cluster['pause'] === true };
}

/** Throws Refusal unless every member runs Patroni and PostgreSQL, in the role that the old store gives it. */
async function readMembers(access: MigrationAccess, apiUrl: string): Promise<Migration> {
  const cluster = parseCluster(await callPatroni(access, apiUrl, '/cluster'));
  const members = await identifyMembers(access.scope, cluster.members, access.callApi);
  const names = namesRunning('kornak', members).join(', ');
  if (names !== '') throw new Refusal(MIGRATE_ERRORS.kornakRuns({ names }));
  const remedy = 'repair that member, or shut it down and wait until "patronictl list" no longer shows it';
  const down = members.find((member) => whyNotRunning(member) !== undefined);
  if (down !== undefined) throw notReady(`member ${down.name}: ${whyNotRunning(down)}`, remedy);
  const { systemId, timeline } = members.find(({ name }) => name === cluster.leader)?.status ?? {};
  if (systemId === undefined || timeline === undefined)
    throw notReady(`${cluster.leader} reports no system identifier or timeline`, 'check its log');
  const migration: Migration = { ...cluster, phase: 'pausing', systemId, timeline };
  const [change] = members.flatMap((member) => roleChange(migration, member) ?? []);
  if (change !== undefined) throw notReady(`the leader is ${cluster.leader}, but ${change}`, remedy);
  return migration;
}

function differencesOf(shared: JsonRecord, local: JsonRecord): readonly string[] {
  const { config, problems } = decodeDynamicConfig(shared);
  const isSet = (key: string): boolean =>
    [shared, local].some(({ postgresql }) => isRecord(postgresql) && key in postgresql);
  const isSynchronous = config.synchronousMode !== 'off';
  const differences: readonly (readonly [boolean, string])[] = [
    [true, 'ttl: the leader lease can be shorter, and the guard kills a primary whose agent does not renew it'],
    [isSynchronous, 'synchronous_mode: a crashed primary fails over at once, unless kornak.failover_on_crash is false'],
    [
      isSynchronous,
      'synchronous_mode: until the migration ends, a failed synchronous standby is not replaced, and commits wait for it',
    ],
    [!isSynchronous, 'primary_start_timeout: after a total outage, replicas also wait this long for the last leader'],
    [
      isSet('callbacks'),
      'postgresql.callbacks: they get the role "primary", never "master", and are killed after kornak.callback_timeout',
    ],
    [isSet('pre_promote'), 'postgresql.pre_promote: it is killed after kornak.hook_timeout'],
    [isSet('before_stop'), 'postgresql.before_stop: it is killed after kornak.hook_timeout'],
    [
      !isSet('remove_data_directory_on_diverged_timelines'),
      'postgresql.remove_data_directory_on_diverged_timelines: if unset, a replica that cannot be rewound is moved aside and cloned again',
    ],
    [
      'primary_stop_timeout' in shared || 'master_stop_timeout' in shared,
      'primary_stop_timeout: a switchover is canceled if the primary has to be killed',
    ],
  ];
  return [
    ...differences.filter(([applies]) => applies).map(([, line]) => line),
    ...problems.map(settingProblemToText),
    ...unusedDynamicKeys(shared),
  ];
}
