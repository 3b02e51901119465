// Brings tables from an open copy of an earlier time into the live database.
import { namesText } from '../../../core/basics/first-few.ts';
import type { Query } from '../../feature.ts';
import { pathLiterals } from '../../import/adapt/settings-plan.ts';
import { ifAny } from '../../import/lists.ts';
import type { Entries } from '../../import/load/archive.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { asSuperuser } from '../../import/target.ts';
import type { TablesRequest, TablesRestored } from '../../restore/tables.ts';
import { evaluatedWith, tableEntries } from '../table/entries.ts';
import { bytesOf, countRows, qualified, type Relation } from '../table/parts.ts';
import { runTransfer, type Transfer } from '../table/transfer.ts';
import { insertMissing, prepareBeside, type PreparedCopy } from './beside.ts';
import { WATCH_CLIENT, withBriefLocks } from './brief-locks.ts';
import { type Chosen, chooseTables } from './choose.ts';
import { type Named, originalOf, readPublished, readTables, shownNames } from './destinations.ts';
import { readDropped, relationObject } from './dropped.ts';
import { type PreparedGone, prepareGone } from './gone.ts';
import { type CopyAccess, openDefinitions } from './origin.ts';
import { adjustRoles } from './roles.ts';

export interface BringBack extends CopyAccess {
  readonly request: TablesRequest;
  /** How long to keep trying for the locks on live tables. */
  readonly patienceMs: number;
  /** Throws Refusal if tables of this size do not fit. */
  readonly assertRoom: (bytes: number) => Promise<void>;
}

export interface BroughtBack extends Pick<TablesRestored, 'tables' | 'dependents' | 'notes'> {
  readonly unfinished: readonly Unfinished[];
  readonly doubts: readonly string[];
}

const UNLOGGED = `SELECT oid::regclass::text AS name FROM pg_class WHERE oid = ANY ($1) AND relkind = 'r' AND relpersistence = 'u'`;

export async function bringBack(job: BringBack): Promise<BroughtBack> {
  const { tools, origin, database, task, request, patienceMs } = job;
  task.progress({ phase: 'reading the definitions' });
  const { chosen, notes: choiceNotes } = await chooseTables(job, request);
  const allParts = chosen.flatMap(({ parts }) => parts);
  await job.assertRoom(await origin.sql((query) => bytesOf(query, allParts)));
  const unlogged = await origin.sql((query) => unloggedNotes(query, allParts));
  const gone = chosen.filter(({ as }) => as === undefined);
  const dropped = await origin.sql((query) => readDropped(query, gone));
  const ownerless = chosen.flatMap((it) => (originalOf(it) === it.table ? relationObject(it.table) : []));
  const roleNotes = await adjustRoles(job, job.roles, [...ownerless, ...dropped.objects.map(({ object }) => object)]);
  const transfer = await openDefinitions(job);
  const { entries } = transfer.dump;
  const tables = await describe(transfer, chosen);
  const isPublished = await tools.sql(database, readPublished);

  // The tables that are gone are prepared first, because their definitions may name a table whose copy gets another name.
  const returning = await prepareGone(transfer, {
    tables: gone.map(({ parts }) => parts),
    dropped,
    own: ownEntries(entries, gone),
    excluded: request.exclude_objects ?? [],
    isPublished,
  });
  const copies = await prepareCopies(transfer, chosen, isPublished);

  task.progress({ phase: 'loading the tables' });
  const created = [...ownEntries(entries, chosen), ...returning.entries];
  const { notes, doubts } = await runTransfer(transfer, {
    what: `table ${namesText(tables.map(({ table, as }) => as ?? table))}`,
    entries: created,
    evaluated: evaluatedWith(entries, created),
    steps: [
      WATCH_CLIENT,
      ...copies.flatMap(({ steps }) => steps),
      ...returning.steps,
      ...chosen.map(({ table, as = table.name }) => `ANALYZE ${qualified({ schema: table.schema, name: as })};`),
      ...returning.lateSteps,
      withBriefLocks(returning.locking, patienceMs),
    ],
  });
  return {
    tables,
    dependents: returning.dependents,
    unfinished: await complete(transfer, returning, patienceMs),
    doubts,
    notes: [choiceNotes, unlogged, roleNotes, returning.notes, ...copies.map((copy) => copy.notes), notes].flat(),
  };
}

async function unloggedNotes(query: Query, parts: readonly Relation[]): Promise<readonly string[]> {
  return ifAny(
    (await query(UNLOGGED, [parts.map(({ oid }) => oid)])).map(({ name }) => String(name)),
    (names) => `these tables were unlogged, so no backup has their rows: ${names}`,
  );
}

/** The owners in the copy may have changed since the tables were chosen. */
async function prepareCopies(
  transfer: Transfer,
  chosen: readonly Chosen[],
  isPublished: (table: Named) => boolean,
): Promise<readonly PreparedCopy[]> {
  const adjusted = await transfer.origin.sql(readTables);
  const copies: PreparedCopy[] = [];
  for (const { table, as, ...rest } of chosen) {
    const current = adjusted.find(({ oid }) => oid === table.oid) ?? table;
    if (as !== undefined) copies.push(await prepareBeside(transfer, { ...rest, table: current, as }, isPublished));
  }
  return copies;
}

/** pg_dump leaves out the tables of extensions. */
function ownEntries(entries: Entries, chosen: readonly Chosen[]): Entries {
  return chosen.flatMap(({ table, as }) => {
    const root = entries.find(({ object, type }) => type === 'TABLE' && object === relationObject(table));
    if (root === undefined) throw new Error(`table ${table.name} belongs to an extension`);
    return tableEntries(entries, root, as !== undefined).own;
  });
}

async function describe(transfer: Transfer, chosen: readonly Chosen[]): Promise<TablesRestored['tables']> {
  const tables: TablesRestored['tables'][number][] = [];
  for (const it of chosen) {
    const shown = await transfer.origin.sql(async (query) => ({
      ...(await shownNames(query, it)),
      rows: await countRows(query, it.parts),
    }));
    const sql = shown.as === null ? undefined : await insertMissing(transfer, it, shown.as);
    tables.push({ ...shown, ...(sql !== undefined && { insert_missing: sql }) });
  }
  return tables;
}

async function complete(
  transfer: Transfer,
  returning: PreparedGone,
  patienceMs: number,
): Promise<readonly Unfinished[]> {
  const { task, target, database, dump } = transfer;
  task.progress({ phase: 'the tables are restored; validating their foreign keys' });
  // A cancellation could no longer take the tables back. If etcd does not answer, the keys are validated all the same.
  await task.passPointOfNoReturn().catch(() => undefined);
  const settings = `SET lock_timeout = ${patienceMs}; SET search_path TO ${pathLiterals(dump.settings.searchPath.join(', '))}`;
  return returning.complete({
    sql: (work) => asSuperuser(target, (query) => query(settings).then(() => work(query)), database),
    version: dump.server.version,
    patienceMs,
  });
}
