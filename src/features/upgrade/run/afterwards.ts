// What follows the start of the new version. Clients are served again, so a step that fails is reported, and the others still run.
import { isRunningPrimary } from '../../../client/members/roles.ts';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { oneCopyNote } from '../../../core/explain/without-standby.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import { alonePermission } from '../../../core/model/alone.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { unfinishedRestore } from '../../../core/model/restore.ts';
import { holdFor } from '../../../core/operations/holds.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BULK_MS, type Instance, readView } from '../../copies/instance.ts';
import { startBackup } from '../backups.ts';
import { inEachDatabase, SUBSCRIPTIONS } from '../check/facts.ts';
import { JOBS } from '../data/pg-upgrade.ts';
import { setLookupHidden } from '../data/pooler-lookup.ts';
import { runTool, withMemberLogin } from '../data/programs.ts';
import { KEEPS_LOGICAL_SINCE } from '../data/replication.ts';
import { closeWorkshop } from '../data/workshop.ts';
import { IndexRebuild } from '../indexes/rebuild.ts';
import { type Journal, readJournal, type UpgradingMember } from '../journal.ts';
import { stopOf } from '../participant.ts';
import type { UpgradeOutcome } from '../protocol.ts';
import { awaitReplay, awaitStreaming } from './replicas.ts';
import { withNamedWaits } from './waits.ts';

const POLL_MS = 25;
const KEEPS_STATISTICS_SINCE = 18;
const REINDEX = 'rebuilding the indexes';
const WAIT_MS = 60_000;
const OUTDATED = `SELECT quote_ident(name) AS name FROM pg_available_extensions WHERE installed_version <> default_version ORDER BY 1`;

/** False while the cluster is being stopped. */
export function hasPrimary(view: ClusterView | undefined): boolean {
  return view !== undefined && unfinishedRestore(view) === undefined && isRunningPrimary(leaderMember(view)?.data);
}

export async function awaitPrimary(local: UpgradingMember, version: number): Promise<void> {
  const { context, signal } = local;
  const look = async (): Promise<true | undefined> =>
    (hasPrimary(context.cluster().view) && hasPrimary(await readView(local))) || undefined;
  if ((await poll(look, POLL_MS, deadlineIn(context.clock, WAIT_MS, signal))) === undefined)
    throw new Refusal(UPGRADE_ERRORS.notStarted({ version }));
}

/** Empty once the primary has a synchronous standby. */
export function aloneNotes({ context }: UpgradingMember): readonly string[] {
  const { view } = context.cluster();
  const note = alonePermission(view) && oneCopyNote(view?.config.value);
  return note === undefined ? [] : [note];
}

/** Whether `afterStart` has run to its end for this data, on any member. */
export function isComplete({ context }: UpgradingMember, systemId: string): boolean {
  return context.keys.get('completed')?.value['system_id'] === systemId;
}

/** On the primary. It can be repeated. */
export function afterStart(
  local: Instance,
  operation: RunningOperation,
  linked: readonly string[],
): Promise<UpgradeOutcome> {
  return withNamedWaits(local, operation.progress, (progress) => lastSteps(local, operation, linked, progress));
}

async function switchedJournal(local: Instance): Promise<Journal> {
  const journal = await readJournal(local);
  if (journal?.stage !== 'switched' || (await readView(local)).initialize.value !== journal.to.system_id) {
    const reason = `the cluster runs PostgreSQL ${local.binaries.majorVersion}, and any upgrade was rolled back or is finished`;
    throw new Refusal(UPGRADE_ERRORS.nothingTo({ action: 'resume', reason }));
  }
  return journal;
}

async function lastSteps(
  local: Instance,
  operation: RunningOperation,
  linked: readonly string[],
  progress: RunningOperation['progress'],
): Promise<UpgradeOutcome> {
  const { context } = local;
  const journal = await switchedJournal(local);
  const { from, to } = journal;
  const notes: string[] = [];
  const failed: string[] = [];
  const attempt = async (phase: string, work: () => Promise<readonly string[]>): Promise<void> => {
    progress({ phase });
    context.log.log('INFO', `upgrade: ${phase}`);
    try {
      notes.push(...(await work()));
    } catch (error) {
      notes.push(`The step "${phase}" failed, so do it by hand: ${reasonOf(error)}`);
      failed.push(phase);
    }
    local.signal.throwIfAborted();
  };
  // Wrong answers are more urgent than the statistics, unless there are none at all.
  const hasStatistics = to.major >= KEEPS_STATISTICS_SINCE;
  const isFirst = !isComplete(local, to.system_id);
  if (isFirst) {
    const hold = holdFor('replica rebuild');
    // The new version has no backup until one of these steps starts one.
    await operation.save({ hold: { ...hold, alerts: [...hold.alerts, 'backup_too_old'] } });
    await attempt('waiting for the replicas', async () => [
      ...(await awaitStreaming(local, linked, progress)),
      ...(await awaitReplay(local, linked, progress)),
    ]);
    // This also returns the replicas to the read port.
    await stopOf(local, journal.id).release();
    await closeWorkshop(local);
    await attempt("hiding PgBouncer's lookup function from dumps", () => setLookupHidden(local, true).then(() => []));
    if (!hasStatistics) await attempt('rebuilding the statistics', () => analyze(local));
    await attempt('starting a full backup', () => startBackup(local));
  }
  let hasTriedAll = false;
  await attempt(REINDEX, async () => {
    const rebuild = await IndexRebuild.open(local, to.system_id);
    const result = await rebuild?.concurrently(operation, progress);
    if (result?.isComplete === false) failed.push(REINDEX);
    hasTriedAll = local.member.status()?.isPrimary === true;
    return result?.notes ?? [];
  });
  if (isFirst && hasStatistics) await attempt('rebuilding the statistics', () => analyze(local));
  // Otherwise the next primary continues.
  if (isFirst && hasTriedAll) {
    await context.keys.update('completed', () => ({ version: 1, system_id: to.system_id }));
    const text = [`the cluster was upgraded from PostgreSQL ${from.major} to ${to.major}`, ...notes].join('. ');
    context.publish({ kind: 'upgrade.finished', text });
  }
  await attempt('listing the extensions to update', () => extensionNotes(local));
  if (from.major < KEEPS_LOGICAL_SINCE)
    await attempt('listing the disabled subscriptions', () => subscriptionNotes(local));
  return { outcome: 'upgraded', version: to.major, notes, failed_steps: failed };
}

/** PostgreSQL 18 keeps most statistics, and the first stages would replace them with worse ones. */
async function analyze(local: Instance): Promise<readonly string[]> {
  const mode = local.binaries.majorVersion >= KEEPS_STATISTICS_SINCE ? '--analyze-only' : '--analyze-in-stages';
  const args = ['--all', mode, `--jobs=${Math.ceil(JOBS / 2)}`, '--no-password'];
  await withMemberLogin(local, (env) => runTool(local, 'vacuumdb', { args, env }));
  // vacuumdb and autovacuum leave out partitioned tables.
  const tables = await inEachDatabase<{ name: string }>(
    local,
    "SELECT oid::regclass::text AS name FROM pg_class WHERE relkind = 'p' AND NOT relispartition AND relpersistence <> 't'",
  );
  for (const { database, name } of tables)
    await local.member.sql({ timeoutMs: BULK_MS, database, signal: local.signal }, (query) => query(`ANALYZE ${name}`));
  return [];
}

async function extensionNotes(local: UpgradingMember): Promise<readonly string[]> {
  const rows = await inEachDatabase<{ name: string }>(local, OUTDATED);
  return rows.map(({ database, name }) => `In database ${database}, run: ALTER EXTENSION ${name} UPDATE;`);
}

async function subscriptionNotes({ member }: UpgradingMember): Promise<readonly string[]> {
  const rows = await member.sql({ timeoutMs: WAIT_MS }, (query) => query(`${SUBSCRIPTIONS} WHERE NOT subenabled`));
  return rows.map(
    ({ name, database }) =>
      `Subscription ${String(name)} in database ${String(database)} is disabled, and its publisher retains WAL for it. To resynchronize it, ` +
      `empty its tables with TRUNCATE, and run: ALTER SUBSCRIPTION ${String(name)} ENABLE; ALTER SUBSCRIPTION ${String(name)} REFRESH PUBLICATION;`,
  );
}
