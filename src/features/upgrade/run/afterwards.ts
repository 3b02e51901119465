// What follows the start of the new version. Clients are served again, so a failure here is a note and fails nothing.
import { followsLeader, isRunningPrimary } from '../../../client/members/roles.ts';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { unfinishedRestore } from '../../../core/model/restore.ts';
import { holdFor } from '../../../core/operations/holds.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { reasonOf } from '../../../postgres/job-failure.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../../backup/api.ts';
import type { BackupListing } from '../../repository/status.ts';
import { BULK_MS, type Host, readView } from '../../copies/host.ts';
import { inEachDatabase, SUBSCRIPTIONS } from '../check/facts.ts';
import { hasBackups } from '../check/survey.ts';
import { JOBS } from '../data/pg-upgrade.ts';
import { setLookupHidden } from '../data/pooler-lookup.ts';
import { runTool, withMemberLogin } from '../data/programs.ts';
import { KEEPS_LOGICAL_SINCE } from '../data/replication.ts';
import { closeWorkshop } from '../data/workshop.ts';
import { readJournal, type Site } from '../journal.ts';
import { stopOf } from '../participant.ts';
import { callOn } from '../peers.ts';
import type { UpgradeOutcome } from '../protocol.ts';

const POLL_MS = 25;
const RETRY_MS = 1_000;
const WAIT_MS = 60_000;
const OUTDATED = `SELECT quote_ident(name) AS name FROM pg_available_extensions WHERE installed_version <> default_version ORDER BY 1`;

/** False while the cluster is being stopped. */
export function hasPrimary(view: ClusterView | undefined): boolean {
  return view !== undefined && unfinishedRestore(view) === undefined && isRunningPrimary(leaderMember(view)?.data);
}

export async function awaitPrimary(site: Site, version: number): Promise<void> {
  const { context, signal } = site;
  const look = async (): Promise<true | undefined> =>
    (hasPrimary(context.cluster().view) && hasPrimary(await readView(site))) || undefined;
  if ((await poll(look, POLL_MS, deadlineIn(context.clock, WAIT_MS, signal))) === undefined)
    throw new Refusal(UPGRADE_ERRORS.notStarted({ version }));
}

/** Whether `afterStart` has run to its end for this data, on any member. */
export function isComplete({ context }: Site, systemId: string): boolean {
  return context.keys.get('completed')?.value['system_id'] === systemId;
}

/** On the primary. It can be repeated. */
export async function afterStart(
  host: Host,
  operation: RunningOperation,
  linked: readonly string[],
): Promise<UpgradeOutcome> {
  const { context } = host;
  const journal = await readJournal(host);
  if (journal?.stage !== 'switched' || (await readView(host)).initialize.value !== journal.to.system_id) {
    const reason = `the cluster runs PostgreSQL ${host.binaries.majorVersion}, and any upgrade was rolled back or is finished`;
    throw new Refusal(UPGRADE_ERRORS.nothingTo({ action: 'resume', reason }));
  }
  const { from, to } = journal;
  const notes: string[] = [];
  const attempt = async (phase: string, work: () => Promise<readonly string[]>): Promise<void> => {
    operation.progress({ phase });
    context.log.log('INFO', `upgrade: ${phase}`);
    notes.push(
      ...(await work().catch((error: unknown) => [`The step "${phase}" failed, so do it by hand: ${reasonOf(error)}`])),
    );
    host.signal.throwIfAborted();
  };
  if (!isComplete(host, to.system_id)) {
    const hold = holdFor('replica rebuild');
    // The new version has no backup until the last of these steps starts one.
    await operation.save({ hold: { ...hold, alerts: [...hold.alerts, 'backup_too_old'] } });
    await attempt('waiting for the replicas', () => awaitReplicas(host, linked));
    await stopOf(host, journal.id).release();
    await closeWorkshop(host);
    await attempt("hiding PgBouncer's lookup function from dumps", () => setLookupHidden(host, true).then(() => []));
    await attempt('rebuilding the statistics', () => analyze(host));
    await attempt('starting a full backup', () => startBackup(host));
    await context.keys.update('completed', () => ({ version: 1, system_id: to.system_id }));
    const text = [`the cluster was upgraded from PostgreSQL ${from.major} to ${to.major}`, ...notes].join('. ');
    context.publish({ kind: 'upgrade.finished', text });
  }
  await attempt('listing the extensions to update', () => extensionNotes(host));
  if (from.major < KEEPS_LOGICAL_SINCE)
    await attempt('listing the disabled subscriptions', () => subscriptionNotes(host));
  return { outcome: 'upgraded', version: to.major, notes };
}

async function awaitReplicas({ context, signal }: Site, linked: readonly string[]): Promise<readonly string[]> {
  const late = (): readonly string[] =>
    (context.cluster().view?.members ?? [])
      .filter(({ name, data }) => linked.includes(name) && !followsLeader(data))
      .map(({ name }) => name);
  await poll(() => late().length === 0 || undefined, POLL_MS, deadlineIn(context.clock, WAIT_MS, signal));
  return late().map((name) => `${name} does not stream yet. See "kornakctl explain".`);
}

/** PostgreSQL 18 keeps most statistics, and the first stages would replace them with worse ones. */
async function analyze(host: Host): Promise<readonly string[]> {
  const mode = host.binaries.majorVersion >= 18 ? '--analyze-only' : '--analyze-in-stages';
  const args = ['--all', mode, `--jobs=${Math.ceil(JOBS / 2)}`, '--no-password'];
  await withMemberLogin(host, (env) => runTool(host, 'vacuumdb', { args, env }));
  // vacuumdb and autovacuum leave out partitioned tables.
  const tables = await inEachDatabase<{ name: string }>(
    host,
    "SELECT oid::regclass::text AS name FROM pg_class WHERE relkind = 'p' AND NOT relispartition AND relpersistence <> 't'",
  );
  for (const { database, name } of tables)
    await host.member.sql({ timeoutMs: BULK_MS, database, signal: host.signal }, (query) => query(`ANALYZE ${name}`));
  return [];
}

/** Reading the repository makes the backup feature run `stanza-upgrade`, which has to wait for the archiver's lock. */
export async function startBackup(site: Site): Promise<readonly string[]> {
  const { context, signal } = site;
  if (!hasBackups(site)) return [];
  const read = (): Promise<BackupListing> => callOn(site, context.name, BACKUP_API.list);
  const { backups } =
    (await poll(() => read().catch(() => undefined), RETRY_MS, deadlineIn(context.clock, WAIT_MS, signal))) ??
    (await read());
  // The backup feature may have been quicker. Another full backup would expire those from before the upgrade.
  if (backups.some(({ state }) => state === 'ok')) return [];
  const running = context.operations.list().find(({ kind, state }) => kind === 'backup' && state === 'running');
  const { id } = running ?? (await callOn(site, context.name, { ...BACKUP_API.create, body: { type: 'full' } }));
  return [`A full backup has started as operation ${id}. New commits can be restored only once it has finished.`];
}

async function extensionNotes(site: Site): Promise<readonly string[]> {
  const rows = await inEachDatabase<{ name: string }>(site, OUTDATED);
  return rows.map(({ database, name }) => `In database ${database}, run: ALTER EXTENSION ${name} UPDATE;`);
}

async function subscriptionNotes({ member }: Site): Promise<readonly string[]> {
  const rows = await member.sql({ timeoutMs: WAIT_MS }, (query) => query(`${SUBSCRIPTIONS} WHERE NOT subenabled`));
  return rows.map(
    ({ name, database }) =>
      `Subscription ${String(name)} in database ${String(database)} is disabled, and its publisher retains WAL for it. To resynchronize it, ` +
      `empty its tables with TRUNCATE, and run: ALTER SUBSCRIPTION ${String(name)} ENABLE; ALTER SUBSCRIPTION ${String(name)} REFRESH PUBLICATION;`,
  );
}
