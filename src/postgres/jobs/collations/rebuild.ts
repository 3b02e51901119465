// Rebuilds the indexes of a closed primary in this host's sort order. The catalogs hold all progress, so any primary can continue.
import { reasonOf } from '../../../core/basics/thrown.ts';
import {
  type CollationVersion,
  isChanged,
  type Provider,
  providersOf,
  REBUILD_MARK,
  type SortLibraries,
} from '../../../core/model/collations.ts';
import { sizeText } from '../../../core/model/units.ts';
import { defaultCollations, usedCollations } from '../../observe/fitness/compatibility-queries.ts';
import { type Affected, affectedIn, type Boundary, type Query } from './affected.ts';
import { endClientSessions } from '../../access/conf/closed-primary.ts';
import {
  boundaryNow,
  DATABASES,
  objectText,
  rebuildOrder,
  type IndexFile,
  isPartitionKey,
  remedyLine,
  totalBytes,
  assertRoom,
} from './reindex.ts';
import { rebuildIndex, removalAdvice } from './one-index.ts';
import { isSessionLost, type RebuildCrashes } from './rebuild-crashes.ts';
import { inDatabase, PURPOSE, type Sessions } from './session.ts';
import { assertWalRoom } from './wal-room.ts';

export interface Rebuild extends Sessions {
  readonly major: number;
  readonly libraries: SortLibraries;
  readonly crashes: RebuildCrashes;
  /** First called when the hosts with the old libraries are about to stop matching. */
  readonly progress: (text: string) => void;
}

interface Failure {
  readonly object: Affected;
  readonly reason: string;
}

/** By database. */
type Changes = ReadonlyMap<string, readonly CollationVersion[]>;

/** A statement outlives the agent that sent it, and a vacuum against wraparound does not give way to a lock. */
const END_RIVALS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE pid <> pg_backend_pid() AND (application_name = 'Kornak ${PURPOSE}' OR backend_type = 'autovacuum worker')`;

/** With NULL for $2, these do what REFRESH VERSION does. No command can record another text. */
const RECORD_COLLATIONS = `UPDATE pg_collation SET collversion = coalesce($2, pg_collation_actual_version(oid))
  WHERE CASE WHEN collprovider::text = ANY ($1) THEN collversion <> pg_collation_actual_version(oid) END`;
const RECORD_DATABASES = `UPDATE pg_database SET datcollversion = coalesce($2, pg_database_collation_actual_version(oid))
  WHERE CASE WHEN datname = current_database() AND datlocprovider::text = ANY ($1)
    THEN datcollversion <> pg_database_collation_actual_version(oid) END`;

const PARTITIONS = `SELECT relid::text AS name, pg_get_partition_constraintdef(relid) AS bounds
  FROM pg_partition_tree($1::regclass) JOIN pg_class ON oid = relid WHERE relkind = 'r'`;

/** Records the new versions only if every index was rebuilt. Otherwise it throws the first failure, after trying the rest. */
export async function rebuildIndexes(run: Rebuild): Promise<void> {
  const { options, libraries } = run;
  await inDatabase(run, options.database, async (query, sql, deadline) => {
    await endClientSessions(sql, options, deadline);
    await query(END_RIVALS);
  });
  const changes = await findChanges(run);
  const prefix = `${REBUILD_MARK}${libraries.c ?? '-'} and ${libraries.i ?? '-'} since `;
  const since = markedBoundary([...changes.values()].flat(), prefix);
  const { xid, oid } = since ?? (await inDatabase(run, options.database, boundaryNow));
  const affected = await findAffected(run, changes, since);
  await assertPossible(run, affected);
  const work = rebuildOrder(affected, true);
  run.progress(`about ${sizeText(totalBytes(work))} to rebuild`);
  if (work.length > 0) await recordVersions(run, changes, `${prefix}${xid}/${oid}`);
  const [failure, ...others] = await repairAll(run, work);
  if (failure !== undefined) throw await described(run, failure, others.length);
  await finish(run, changes, affected);
}

/** For an open primary that had nothing to rebuild at its promotion. Any index since then has this host's order. */
export async function acceptVersions(run: Rebuild): Promise<void> {
  const changes = await findChanges(run);
  await finish(run, changes, await findAffected(run, changes));
}

async function finish(run: Rebuild, changes: Changes, affected: readonly Affected[]): Promise<void> {
  const indexes = new Set(rebuildOrder(affected, true));
  for (const object of affected.filter((each) => !indexes.has(each) && !isPartitionKey(each)))
    run.options.note?.(`not rebuilt: ${remedyLine(object)}`, 'WARNING');
  await recordVersions(run, changes, null);
}

async function described(run: Rebuild, { object, reason }: Failure, others: number): Promise<Error> {
  const advice = await inDatabase(run, object.database, (query) => removalAdvice(query, object)).catch(
    (error: unknown) => `Its definition could not be read: ${reasonOf(error)}`,
  );
  return new Error(`${objectText(object)}${others === 0 ? '' : ` (and ${others} more)`}: ${reason}. ${advice}`);
}

async function findChanges(run: Rebuild): Promise<Changes> {
  const { options, major } = run;
  const { defaults, databases } = await inDatabase(run, options.database, async (query, sql, deadline) => {
    return { defaults: await defaultCollations(sql, major, deadline), databases: await query(DATABASES) };
  });
  const changes = new Map<string, readonly CollationVersion[]>();
  for (const name of databases.map(({ datname }) => String(datname))) {
    const used = await inDatabase(run, name, (_, sql, deadline) => usedCollations(sql, name, deadline));
    changes.set(name, [...defaults.filter(({ database }) => database === name), ...used].filter(isChanged));
  }
  return changes;
}

/** Where an earlier attempt with the same libraries began. */
function markedBoundary(changed: readonly CollationVersion[], prefix: string): Boundary | undefined {
  const [mark = '', ...others] = new Set(changed.map(({ recorded }) => recorded));
  const [xid, oid] = mark.startsWith(prefix) && others.length === 0 ? mark.slice(prefix.length).split('/') : [];
  return xid === undefined || oid === undefined ? undefined : { xid, oid };
}

async function findAffected(run: Rebuild, changes: Changes, since?: Boundary): Promise<readonly Affected[]> {
  const where = (provider: Provider): string[] =>
    [...changes].filter(([, changed]) => providersOf(changed).includes(provider)).map(([name]) => name);
  const text = { from: run.major, to: run.major, libc: where('c'), icu: where('i'), dictionaries: [], unaccent: [] };
  const found: (readonly Affected[])[] = [];
  for (const name of new Set([...text.libc, ...text.icu]))
    found.push(await inDatabase(run, name, (query) => affectedIn(query, name, text, since)));
  return found.flat();
}

/** Includes the unused collations, so that they match when an application starts to use one. */
async function recordVersions(run: Rebuild, changes: Changes, version: string | null): Promise<void> {
  const values = [providersOf([...changes.values()].flat()), version];
  for (const name of changes.keys())
    await inDatabase(run, name, async (query) => {
      await query(RECORD_COLLATIONS, values);
      if (run.major >= 15) await query(RECORD_DATABASES, values);
    });
}

/** Throws what would stop the rebuild halfway, while a host with the old libraries can still take over. */
async function assertPossible(run: Rebuild, affected: readonly Affected[]): Promise<void> {
  const files: IndexFile[] = [];
  for (const database of new Set(affected.map((each) => each.database)))
    await inDatabase(run, database, async (query) => {
      const objects = affected.filter((each) => each.database === database);
      const [prepared] = await query('SELECT gid FROM pg_prepared_xacts WHERE database = current_database()');
      if (prepared !== undefined)
        throw new Error(`prepared transaction ${String(prepared['gid'])} holds locks in database ${database}`);
      for (const object of [...rebuildOrder(objects, true), ...objects.filter(isPartitionKey)])
        try {
          if (isPartitionKey(object))
            await run.crashes.run(objectText(object), () => checkPartitions(query, object.name));
          else files.push(await assertRoom(query, object.name));
        } catch (error) {
          throw new Error(`${objectText(object)}: ${reasonOf(error)}`, { cause: error });
        }
    });
  await inDatabase(run, run.options.database, (query) => assertWalRoom(query, files));
}

async function repairAll(run: Rebuild, work: readonly Affected[]): Promise<readonly Failure[]> {
  const failures: Failure[] = [];
  let leftBytes = totalBytes(work);
  for (const [done, object] of work.entries()) {
    const { database, bytes } = object;
    run.progress(`${done} of ${work.length} done, about ${sizeText(leftBytes)} left`);
    try {
      await run.crashes.run(objectText(object), () =>
        inDatabase(run, database, (query) => rebuildIndex(query, object)),
      );
      run.options.note?.(`rebuilt ${objectText(object)}`);
    } catch (error) {
      run.signal.throwIfAborted();
      failures.push({ object, reason: reasonOf(error) });
      // The next index could be blamed for the same crash.
      if (isSessionLost(error)) break;
    }
    leftBytes -= bytes;
  }
  return failures;
}

/** A row that now belongs to another partition would be missed there, also by a unique index. */
async function checkPartitions(query: Query, table: string): Promise<void> {
  await query('SET constraint_exclusion = off');
  for (const { name, bounds } of await query(PARTITIONS, [table])) {
    if (typeof bounds !== 'string') continue;
    const misplaced = await query(`SELECT FROM ONLY ${String(name)} WHERE NOT (${bounds}) LIMIT 1`);
    if (misplaced.length > 0) throw new Error(`${String(name)} has rows that now belong to another partition`);
  }
}
