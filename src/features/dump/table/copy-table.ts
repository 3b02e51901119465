// Copies a table from the scratch database to the live one, in a single transaction.
import { rm } from 'node:fs/promises';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { identifier } from '../../../core/model/sql-quote.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { ifAny } from '../../import/lists.ts';
import { type Entries, isPlainIndex, readArchive, withDependents } from '../../import/load/archive.ts';
import { hiddenComparisons, OPERATOR_SCHEMA, readOperators } from '../../import/load/comparisons.ts';
import type { FixedPath } from '../../import/load/path-guesses.ts';
import { aboutFunctions, guessNotes } from '../../import/load/path-notes.ts';
import { EntryFailure } from '../../import/load/run.ts';
import { fixStatement, readGuesses, readLoadPaths, resetStatement } from '../../import/load/search-path.ts';
import { PipelineFailure, runPipeline } from '../../import/target.ts';
import { type Job, superuserClient } from '../as-dumped.ts';
import { committing } from '../commit.ts';
import type { Outcome } from '../load.ts';
import { NAME } from '../roles.ts';
import { runTransaction } from '../script.ts';
import { functionPath } from '../settings.ts';
import type { TableEntries } from './entries.ts';
import { buildScript, failedIndexes, plainIndexes } from './indexes.ts';
import { freeNames, namesAfter, type NewNames, RELATION_NAMES, STATISTICS_NAMES } from './new-names.ts';
import { cutTies, detachPartition, isIndex, qualified, type Relation, renameParts } from './parts.ts';

const DEFINED = new RegExp(`^CREATE (?:CONSTRAINT )?(TRIGGER|POLICY) ${NAME} (?:.*? )?ON ${NAME}\\.${NAME}`);
const STATISTICS = `SELECT s.oid, nspname AS schema, stxname AS name FROM pg_statistic_ext s
  JOIN pg_namespace n ON n.oid = stxnamespace WHERE stxrelid = ANY ($1)`;
/** PostgreSQL 12 has no stxstattarget. */
const STATISTICS_SQL = `SELECT format('%s; ALTER STATISTICS %2$s OWNER TO %3$s; %4$s COMMENT ON STATISTICS %2$s IS %5$L;',
    pg_get_statisticsobjdef(s.oid), name, stxowner::regrole, 'ALTER STATISTICS ' || name || ' SET STATISTICS ' || (to_jsonb(s) ->> 'stxstattarget') || ';',
    obj_description(s.oid, 'pg_statistic_ext')) AS create, 'DROP STATISTICS ' || name AS drop
  FROM pg_statistic_ext s, format('%s.%I', stxnamespace::regnamespace, stxname) name WHERE stxrelid = ANY ($1)`;

/** The superuser creates the table, and its default privileges would add to the dump's grants. They are off inside the transaction. */
const DEFAULT_PRIVILEGES = `SELECT format('%s REVOKE %s FROM %s;', prefix, privilege, role) AS revoke,
    format('%s GRANT %s TO %s %s;', prefix, privilege, role, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) AS grant
  FROM pg_default_acl, aclexplode(defaclacl),
    concat('ALTER DEFAULT PRIVILEGES', ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace) prefix,
    concat(privilege_type, ' ON ', CASE defaclobjtype WHEN 'r' THEN 'TABLES' ELSE 'SEQUENCES' END) privilege,
    coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') role
  WHERE pg_get_userbyid(defaclrole) = session_user AND defaclobjtype IN ('r', 'S') AND grantee <> defaclrole`;

/** The entries of the scratch database, or of the tables that `options` selects. */
export async function scratchDefinitions(job: Job, options: readonly string[]): Promise<Entries> {
  const { target, tools, scratch } = job;
  const path = await tools.write('schema.dump', '');
  try {
    const words = [target.program('pg_dump'), '--format=custom', '--schema-only', '--no-sync', `--file=${path}`];
    await runPipeline(target, 'pg_dump', { words: [...words, ...options], client: superuserClient(job, scratch) });
    return (await readArchive(target, path)).entries;
  } finally {
    await rm(path, { force: true });
  }
}

/**
 * The live functions that need a search path have one only inside the transaction. A lasting change would keep open sessions from
 * using the live tables' indexes on those functions.
 */
export async function copyTable(
  job: Job,
  chosen: TableEntries,
  parts: readonly Relation[],
  name: string,
): Promise<Outcome> {
  const { tools, target, scratch, database, source } = job;
  const isRenamed = name !== parts[0]?.name;
  const own = source.format === 'custom' ? chosen.own : [];
  const attach = isRenamed ? [] : await tools.sql(scratch, (query) => detachPartition(query, parts));
  if (isRenamed) await tools.sql(scratch, (query) => cutTies(query, parts));
  const plain = own.filter(isPlainIndex);
  const names = isRenamed
    ? namesAfter(name, parts, plain)
    : await tools.sql(database, (query) => freeNames(query, RELATION_NAMES, [...parts, ...plain], job.dump.entries));
  const final = await tools.sql(scratch, (query) => renameParts(query, parts, names));
  const indexes = plainIndexes(own, names);
  const path = functionPath(job.dump.settings);
  const functions = await tools.sql(database, (query) => readLoadPaths(query, path, chosen.evaluated));
  const guesses = await tools.sql(database, (query) =>
    readGuesses(query, path, { loading: functions, lasting: [] }, chosen.evaluated),
  );
  const tables = final.filter((part) => !isIndex(part)).map((part) => `--table=${qualified(part)}`);
  // pg_dump reads the names in the encoding in which it writes.
  const encoding = /\P{ASCII}/u.test(tables.join('')) ? ['--encoding=UTF8'] : [];
  const selection = ['--no-publications', '--strict-names', ...encoding, ...tables];
  const statistics = await takeStatistics(job, parts);
  const comparisons = hiddenComparisons(chosen.own).length === 0 ? [] : await takeComparisons(job, selection);
  const defaults = await tools.sql(database, (query) => query(DEFAULT_PRIVILEGES));
  const changing = (column: string): readonly string[] =>
    defaults.map((row) => withoutEventTriggers(String(row[column])));
  const writers = [
    await printing(job, 'before-table', [...functions.map((each) => `${fixStatement(each)};`), ...changing('revoke')]),
    shellCommand(...tools.command('pg_dump', scratch, ...selection)),
    await printing(job, 'after-table', [
      ...changing('grant'),
      ...buildScript(indexes),
      ...statistics.statements,
      ...comparisons,
      ...[...attach, ...functions.map(resetStatement)].map((text) => `${text};`),
    ]),
  ];
  await job.task.confirm();
  const output = await committing(`table "${name}"`, () =>
    runTransaction(target, superuserClient(job, database), writers),
  ).catch((error: unknown) => Promise.reject(withEntry(error, own)));
  const notes = notesOn(isRenamed ? [] : [...names, ...statistics.names], functions);
  return { notes, doubts: guessNotes(guesses), unfinished: failedIndexes(indexes, output) };
}

function notesOn(renamed: readonly (readonly [string, string])[], functions: readonly FixedPath[]): readonly string[] {
  return [
    ...ifAny(
      renamed.map(([before, after]) => `${before} as ${identifier(after)}`),
      (list) => `other objects have their names, so these were restored under new ones: ${list}`,
    ),
    ...aboutFunctions(
      functions,
      (list) =>
        `these live functions were given a search_path only for the restore; autovacuum may need one too: ${list}`,
    ),
  ];
}

/** A shell command that prints the lines, after the settings that they rely on. */
async function printing({ tools }: Job, file: string, lines: readonly string[]): Promise<string> {
  const settings = "SET client_encoding = UTF8; SET search_path = ''; SET default_tablespace = '';";
  return shellCommand('cat', await tools.write(file, [settings, ...lines, ''].join('\n')));
}

/** Drops the table's extended statistics in the scratch database, and returns their SQL. Only newer versions of pg_dump would copy them. */
function takeStatistics(
  { tools, scratch, database, dump }: Job,
  parts: readonly Relation[],
): Promise<{ statements: readonly string[]; names: NewNames }> {
  const oids = parts.map(({ oid }) => oid);
  return tools.sql(scratch, async (query) => {
    const objects = (await query(STATISTICS, [oids])) as unknown as readonly Relation[];
    if (objects.length === 0) return { statements: [], names: new Map() };
    const names = await tools.sql(database, (live) => freeNames(live, STATISTICS_NAMES, objects, dump.entries));
    await query('SET session_replication_role = replica; SET datestyle = ISO; SET extra_float_digits = 3');
    for (const [before, after] of names) await query(`ALTER STATISTICS ${before} RENAME TO ${identifier(after)}`);
    const rows = await query(STATISTICS_SQL, [oids]);
    for (const { drop } of rows) await query(String(drop));
    return { statements: rows.map(({ create }) => String(create)), names };
  });
}

/** Does the same for the triggers and policies that need the operators of extensions, which move only inside the transaction. */
async function takeComparisons(job: Job, selection: readonly string[]): Promise<readonly string[]> {
  const { tools, scratch, database } = job;
  const operators = await tools.sql(database, readOperators);
  if (operators === undefined) return [];
  const entries = await scratchDefinitions(job, selection);
  const taken = hiddenComparisons(entries).filter(({ sql }) => operators.suits(sql));
  await tools.sql(scratch, async (query) => {
    await query('SET session_replication_role = replica');
    for (const [, kind, name, schema, table] of taken.map(({ sql }) => DEFINED.exec(sql) ?? []))
      await query(`DROP ${kind} ${name} ON ${schema}.${table}`);
  });
  return [
    withoutEventTriggers(operators.borrow),
    `SET search_path = ${OPERATOR_SCHEMA};`,
    ...withDependents(entries, taken).map(({ sql }) => operators.adjust(sql)),
    "SET search_path = '';",
    withoutEventTriggers(operators.giveBack),
  ];
}

/** An event trigger of the live database may forbid DROP, or pass each change on to another server. */
function withoutEventTriggers(statements: string): string {
  return `SET session_replication_role = replica;\n${statements}\nRESET session_replication_role;`;
}

/** Finds the entry whose statement psql has echoed after its error. */
function withEntry(error: unknown, own: Entries): unknown {
  const statement = error instanceof PipelineFailure ? error.statement : undefined;
  const entry = own.find(({ sql }) => statement !== undefined && sql.includes(statement));
  return entry === undefined ? error : new EntryFailure(entry, reasonOf(error));
}
