// Streams rows from pg_dump into pg_restore, so that the copy needs no room for a dump.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import type { Adaptations } from '../adapt/adaptations.ts';
import type { ImportRequest } from '../api.ts';
import { chunksOf } from '../lists.ts';
import type { Entries } from '../load/archive.ts';
import { inLevels } from '../load/named-objects.ts';
import { OWN_SCHEMAS } from '../source/providers.ts';
import { LOCK_WAIT_MS } from '../source/session.ts';
import type { Survey, Table } from '../source/survey.ts';
import { sourcePlace } from '../source/url.ts';
import { restoreOptions } from '../staging/selection.ts';
import type { Loader } from '../staging/staging.ts';
import { clientOf, type Command, inParallel, runPipeline, type Target } from '../target.ts';

/** One import while a command works on it. */
export interface Copy extends Target {
  readonly request: ImportRequest;
  readonly survey: Survey;
  readonly loader: Loader;
  /** Only the command that creates the database has them. */
  readonly adaptations?: Adaptations;
}

/** Keeps a command line within the kernel's limit. */
export const TABLES_PER_DUMP = 400;
export const BEGIN_SNAPSHOT = 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY';

export function jobsOf({ request }: Copy): number {
  return request.jobs ?? 4;
}

export async function joinSnapshot(source: Query, snapshot: string | undefined): Promise<void> {
  await source(BEGIN_SNAPSHOT);
  if (snapshot !== undefined) await source(`SET TRANSACTION SNAPSHOT ${literal(snapshot)}`);
}

/** Starts a transaction and exports its snapshot. Without the locks, a table that is rewritten would look empty in it. */
export async function holdSnapshot(source: Query, tables: readonly Table[], from?: string): Promise<string> {
  await joinSnapshot(source, from);
  if (tables.length > 0)
    await source(`LOCK ${tables.map(({ name }) => `ONLY ${name}`).join(', ')} IN ACCESS SHARE MODE`);
  return (await selectRow<{ id: string }>(source, 'select pg_export_snapshot() as id')).id;
}

/** pg_dump turns row security off, so it fails instead of leaving out rows. */
function dumpCommand(copy: Copy, snapshot: string | undefined, args: readonly string[]): Command {
  const options = ['--format=custom', '--compress=0', '--no-sync', '--no-publications', '--no-subscriptions'];
  const encoding = copy.survey.locale['ENCODING'] === 'SQL_ASCII' ? [] : ['--encoding=UTF8'];
  const words = [
    copy.program('pg_dump'),
    ...options,
    ...encoding,
    ...(snapshot === undefined ? [] : [`--snapshot=${snapshot}`]),
    `--lock-wait-timeout=${LOCK_WAIT_MS}`,
    ...args,
  ];
  return { words, client: clientOf(sourcePlace(copy.request)) };
}

export async function dumpSchema(copy: Copy, snapshot: string | undefined, path: string): Promise<void> {
  const excluded = [OWN_SCHEMAS, ...copy.survey.signature.omittedSchemas.map(identifier)].map(
    (name) => `--exclude-schema=${name}`,
  );
  // pg_dump locks the tables that it describes, which needs the right to read them.
  for (const { relation, isUnreadable } of copy.survey.exclusions.objects)
    if (isUnreadable) excluded.push(`--exclude-table=${relation}`);
  await runPipeline(copy, 'pg_dump', dumpCommand(copy, snapshot, ['--schema-only', `--file=${path}`, ...excluded]));
}

/** The definitions of some tables, with their indexes, constraints and triggers. */
export async function dumpTables(copy: Copy, names: readonly string[], path: string): Promise<void> {
  const args = ['--schema-only', `--file=${path}`, '--strict-names', ...names.map((name) => `--table=${name}`)];
  await runPipeline(copy, 'pg_dump', dumpCommand(copy, undefined, args));
}

/** Splits tables, largest first, into groups of similar size. Each pg_dump reads the catalogs, so there are few groups. */
function groupsOf(tables: readonly Table[], jobs: number): readonly (readonly Table[])[] {
  const groups = Array.from({ length: jobs }, () => ({ bytes: 0, tables: [] as Table[] }));
  for (const table of tables) {
    const smallest = groups.reduce((a, b) => (b.bytes < a.bytes ? b : a));
    smallest.tables.push(table);
    smallest.bytes += table.bytes + 1;
  }
  return groups
    .flatMap((group) => chunksOf(group.tables, TABLES_PER_DUMP))
    .toSorted((a, b) => (b[0]?.bytes ?? 0) - (a[0]?.bytes ?? 0));
}

/** Copies the rows of the tables, and any large objects. With the schema's `entries`, a table follows those that its checks may read. */
export async function copyRows(
  copy: Copy,
  tables: readonly Table[],
  snapshot: string,
  entries: Entries = [],
): Promise<void> {
  const ids = new Map(
    entries.flatMap(({ id, type, schema, name }) =>
      type === 'TABLE' ? [[`${schema}.${name}`.replaceAll('"', ''), [id]]] : [],
    ),
  );
  const rows = tables.map((table) => ({ ...table, needs: ids.get(table.name.replaceAll('"', '')) ?? [] }));
  const [first = [], ...later] = inLevels(entries, rows);
  await copyPart(copy, first, snapshot, copy.survey.largeObjects > 0);
  for (const part of later) await copyPart(copy, part, snapshot, false);
}

function copyPart(copy: Copy, tables: readonly Table[], snapshot: string, hasLargeObjects: boolean): Promise<void> {
  const jobs = jobsOf(copy);
  const items = [
    ...(hasLargeObjects ? [['--blobs', '--exclude-schema=*']] : []),
    ...groupsOf(tables, jobs).map((group) => ['--strict-names', ...group.map(({ name }) => `--table=${name}`)]),
  ];
  return inParallel(copy, { items, jobs }, async (worker, queue) => {
    for (const args of queue)
      await runPipeline(worker, 'copying rows', dumpCommand(copy, snapshot, ['--data-only', ...args]), {
        words: [copy.program('pg_restore'), '--exit-on-error', ...restoreOptions(copy.loader)],
        client: clientOf(copy.loader.place),
      });
  });
}
