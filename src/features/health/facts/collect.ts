import { reasonOf } from '../../../core/basics/thrown.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Clock } from '../../../ports/clock.ts';
import { reasonWithHint } from '../../../postgres/access/base/problems.ts';
import { readCrashes } from '../../../postgres/observe/health/crash-record.ts';
import type { RecordPlace } from '../../../postgres/observe/health/checksum-failures.ts';
import { isTooManyConnections } from '../../../postgres/access/sql/sql-connection.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { CrashBreaker } from '../../background-work.ts';
import { isDropping, lastDroppedWal } from '../../disk/wal-backlog.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { isUp } from '../snapshot.ts';
import { fromDisk } from './from-disk.ts';
import { certificateFacts } from './certificates.ts';
import { collationFacts } from './collations.ts';
import { brokenFiles } from './config-files.ts';
import { withUsage } from './disk-usage.ts';
import { diskFacts } from './disks.ts';
import { readSubscriptions, type SubscriptionReading, SubscriptionWatch } from './failing-subscriptions.ts';
import { holderFacts } from './holders.ts';
import { libraryErrors } from './libraries.ts';
import type { MemberFacts, PostgresFacts } from './member-facts.ts';
import { postgresFacts } from './postgres-facts.ts';
import { outdatedPrograms } from './programs.ts';
import { type Pace, SchemaScan } from './schema-scan.ts';
import { subscriptionErrors } from './subscription-errors.ts';
import { unsafeSubscriptions } from './subscriptions.ts';
import { CURRENT_TRENDS } from './trends.ts';
import { updateFacts } from './updates.ts';
import { workloadFacts } from './workload.ts';
import { backlogFacts } from './archive-backlog.ts';

const SQL_MS = 2_500;
/** Applications can lock even the system catalogs, as with VACUUM FULL. */
const LOCK_MS = 100;
const LOCK_NOT_AVAILABLE = '55P03';

type ServerFacts = Pick<
  MemberFacts,
  | 'postgres'
  | 'postgres_error'
  | 'postgres_timeout_ms'
  | 'is_full'
  | 'was_down'
  | 'workload'
  | 'collations'
  | 'holders'
  | 'unsafe_subscriptions'
  | 'query_errors'
> & { readonly subscriptions?: readonly SubscriptionReading[] | undefined };

/** Costs one connection, a few queries and a few file system calls, so it can run every few seconds. Never rejects. */
export async function collectMemberFacts(
  member: LocalMember,
  clock: Clock,
  pace: Pace = 'routine',
): Promise<MemberFacts> {
  const config = member.config();
  const unreadable = { disks: [] as string[], certificates: [] as string[] };
  const backlog = fromDisk('archive backlog', () => backlogFacts(member.stateDir, member.dataDir));
  const broken = brokenFiles(member, clock, pace === 'fresh');
  const [dropped, disks, programs, updates, crashes, { subscriptions, ...server }] = await Promise.all([
    fromDisk('dropped WAL', () => lastDroppedWal(member.stateDir)),
    diskFacts(config, (path) => unreadable.disks.push(path)).then((found) =>
      unreadable.disks.length === 0 ? withUsage(member, found) : found,
    ),
    programFacts(member),
    fromDisk('updates', updateFacts),
    fromDisk('crashes', () => readCrashes(member.stateDir)),
    askServer(member),
  ]);
  const certificates = await certificateFacts(config, server.postgres?.tls_files ?? {}, (path) =>
    unreadable.certificates.push(path),
  );
  const imports = server.postgres?.has_imports === true ? await importFacts(member, server) : {};
  const schema = await schemaFacts(member, server, pace);
  return {
    member: config.name,
    clock_ms: Date.now(),
    disks,
    dropped_wal: dropped,
    archive_backlog: await backlog,
    certificates,
    unreadable,
    ...programs,
    updates,
    broken_files: await broken,
    crashes,
    suspended_work: member.breaker.list(),
    schema,
    ...server,
    postgres: server.postgres && (await withDropping(member, server.postgres)),
    failing_subscriptions: await failingSubscriptions(member, server.postgres, subscriptions),
    ...imports,
    trends: CURRENT_TRENDS.get(member),
  };
}

/** PostgreSQL takes a dropped file for a success, which would resolve the alert. */
async function withDropping({ stateDir }: LocalMember, postgres: PostgresFacts): Promise<PostgresFacts> {
  const { archiver } = postgres;
  const drops =
    archiver.is_enabled && (await fromDisk('skipped WAL', () => isDropping(stateDir, archiver.last_archived_wal)));
  return drops === true ? { ...postgres, archiver: { ...archiver, is_failing: true } } : postgres;
}

const watches = new WeakMap<LocalMember, SubscriptionWatch>();

async function failingSubscriptions(
  member: LocalMember,
  postgres: PostgresFacts | null,
  readings: ServerFacts['subscriptions'],
): Promise<MemberFacts['failing_subscriptions']> {
  if (postgres?.is_in_recovery === true) watches.delete(member);
  if (readings === undefined) return undefined;
  const watch = watches.get(member) ?? new SubscriptionWatch();
  watches.set(member, watch);
  const findErrors = async () =>
    (await fromDisk('subscription errors', () => subscriptionErrors(member, readings))) ?? new Map<number, string>();
  return watch.note(readings, performance.now(), findErrors);
}

const scans = new WeakMap<LocalMember, SchemaScan>();

/** Undefined unless this member's facts were last collected on a primary. */
export function schemaScanOf(member: LocalMember): SchemaScan | undefined {
  return scans.get(member);
}

/** The alerts and doctor share one scan. It takes none of the connections that are reserved for superusers. */
async function schemaFacts(
  member: LocalMember,
  { postgres, workload }: ServerFacts,
  pace: Pace,
): Promise<MemberFacts['schema']> {
  if (postgres?.is_in_recovery === true) scans.delete(member);
  if (postgres?.is_in_recovery !== false) return undefined;
  const scan = scans.get(member) ?? new SchemaScan(member);
  scans.set(member, scan);
  if (workload !== undefined && workload.connections.used < workload.connections.limit) await scan.refresh(pace);
  return scan.facts;
}

/** Few clusters have an import, so its code is loaded only here. */
async function importFacts(
  member: LocalMember,
  { query_errors: errors = [] }: ServerFacts,
): Promise<Pick<MemberFacts, 'imports' | 'query_errors'>> {
  try {
    return { imports: await (await import('../../import/watch.ts')).recentImports(member) };
  } catch (error) {
    return { query_errors: [...errors, `imports: ${reasonOf(error)}`] };
  }
}

async function programFacts(member: LocalMember): Promise<Pick<MemberFacts, 'outdated_programs' | 'library_errors'>> {
  const programs = await fromDisk('outdated programs', () => outdatedPrograms(member.dataDir));
  if (programs === undefined) return {};
  const isOutdated = programs.some(({ program }) => program === 'postgres');
  return { outdated_programs: programs, library_errors: await libraryErrors(member, isOutdated) };
}

/** If even the reserved connections are used, a WAL sender runs the queries. */
async function askServer(member: LocalMember): Promise<ServerFacts> {
  const startMs = performance.now();
  const ask = (query: Query): Promise<ServerFacts> => serverFacts(query, member, member.breaker);
  const wasUp = isUp(member.status()?.state);
  let isFull = false;
  try {
    return await member.sql({ timeoutMs: SQL_MS }, ask).catch((error: unknown) => {
      isFull = isTooManyConnections(error);
      if (!isFull) throw error;
      return member.sql({ timeoutMs: SQL_MS, asWalSender: true }, ask);
    });
  } catch (error) {
    const down = wasUp && isUp(member.status()?.state) ? {} : ({ was_down: true } as const);
    const failure = { postgres: null, postgres_error: reasonOf(error), is_full: isFull, ...down };
    if (error instanceof SqlFailure && error.code === LOCK_NOT_AVAILABLE)
      return { ...failure, postgres_timeout_ms: LOCK_MS };
    // A timer may fire a little early.
    return performance.now() - startMs > 0.9 * SQL_MS ? { ...failure, postgres_timeout_ms: SQL_MS } : failure;
  }
}

/** A query that fails does not discard the results of the earlier ones. */
export async function serverFacts(query: Query, place: RecordPlace, breaker?: CrashBreaker): Promise<ServerFacts> {
  const errors: string[] = [];
  const failed = (what: string) => (error: unknown) => void errors.push(`${what}: ${reasonWithHint(error)}`);
  // Suspended work has an alert of its own.
  const read = <T>(what: string, action: () => Promise<T>): Promise<T | undefined> =>
    (breaker?.run({ task: `the check of ${what}` }, action) ?? action()).catch((error: unknown) =>
      error instanceof KornakError ? undefined : failed(what)(error),
    );
  await query(`set lock_timeout = ${LOCK_MS}`);
  const postgres = await postgresFacts(query);
  const workload = await read('sessions', () => workloadFacts(query, place, failed('checksum failures')));
  const holders = await read('oldest snapshots', () => holderFacts(query, place));
  const collations = await read('collations', () => collationFacts(query, postgres.version));
  const unsafe = postgres.is_in_recovery ? undefined : await read('subscriptions', () => unsafeSubscriptions(query));
  const subscriptions = postgres.is_in_recovery
    ? undefined
    : await read('subscriptions', () => readSubscriptions(query, postgres.version));
  return {
    subscriptions,
    postgres,
    postgres_error: null,
    workload,
    holders,
    collations,
    unsafe_subscriptions: unsafe,
    query_errors: errors,
  };
}
