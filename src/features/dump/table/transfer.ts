// Copies tables to the live database in a single transaction. They come from a scratch database, or from a copy of an earlier time.
import { rm } from 'node:fs/promises';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { type Entries, readArchive } from '../../import/load/archive.ts';
import { type BorrowedOperators, OPERATOR_SCHEMA } from '../../import/load/comparisons.ts';
import { aboutFunctions, guessNotes } from '../../import/load/path-notes.ts';
import { EntryFailure } from '../../import/load/run.ts';
import { fixStatement, readGuesses, readLoadPaths, resetStatement } from '../../import/load/search-path.ts';
import { type Client, type Command, PipelineFailure, runPipeline, type SqlWork } from '../../import/target.ts';
import { type Job, superuserClient } from '../as-dumped.ts';
import { committing } from '../commit.ts';
import { runTransaction } from '../script.ts';
import { functionPath } from '../settings.ts';

/** The database that the tables come from. Nothing else uses it, so it may be changed. */
export interface Origin {
  readonly sql: <T>(work: SqlWork<T>) => Promise<T>;
  readonly client: Client;
}

export interface Transfer extends Pick<Job, 'tools' | 'target' | 'task' | 'dump' | 'database'> {
  readonly origin: Origin;
}

/** Statements that end with a semicolon, or a program that prints them. */
export type Step = string | Pick<Command, 'words'>;

interface Script {
  /** For a message, such as `table "orders"`. */
  readonly what: string;
  /** What the steps create. */
  readonly entries: Entries;
  /** The entries that calculate or check values, with all that they need. */
  readonly evaluated: Entries;
  readonly steps: readonly Step[];
}

interface Transferred {
  /** What psql has echoed. */
  readonly output: string;
  readonly notes: readonly string[];
  readonly doubts: readonly string[];
}

const SETTINGS = "SET client_encoding = UTF8; SET search_path = ''; SET default_tablespace = '';";

/** The superuser creates the table, and its default privileges would add to the dump's grants. They are off inside the transaction. */
const DEFAULT_PRIVILEGES = `SELECT format('%s REVOKE %s FROM %s;', prefix, privilege, role) AS revoke,
    format('%s GRANT %s TO %s %s;', prefix, privilege, role, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) AS grant
  FROM pg_default_acl, aclexplode(defaclacl),
    concat('ALTER DEFAULT PRIVILEGES', ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace) prefix,
    concat(privilege_type, ' ON ', CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' ELSE 'FUNCTIONS' END) privilege,
    coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') role
  WHERE pg_get_userbyid(defaclrole) = session_user AND grantee <> defaclrole
    AND (defaclobjtype IN ('r', 'S') OR defaclobjtype = 'f' AND (grantee, defaclnamespace) <> (0, 0))`;

/** pg_dump with these options. They are in a file, because thousands of partitions would not fit into one argument of a shell. */
export async function dumpCommand(
  { tools, target, origin }: Pick<Transfer, 'tools' | 'target' | 'origin'>,
  key: string,
  options: readonly string[],
): Promise<Required<Command>> {
  const { args, env } = origin.client;
  const script = await tools.write(
    `${key}.sh`,
    `exec ${shellCommand(target.program('pg_dump'), ...args, ...options)} "$@"\n`,
  );
  return { words: ['bash', '--norc', script], client: { args: [], env } };
}

/** Passes `read` an archive of the origin's definitions, or of those that `options` selects. */
export async function withDefinitions<T>(
  transfer: Pick<Transfer, 'tools' | 'target' | 'origin'>,
  options: readonly string[],
  read: (path: string) => Promise<T>,
): Promise<T> {
  const path = await transfer.tools.write('schema.dump', '');
  try {
    const format = ['--format=custom', '--schema-only', '--no-sync', `--file=${path}`];
    await runPipeline(transfer.target, 'pg_dump', await dumpCommand(transfer, 'schema', [...format, ...options]));
    return await read(path);
  } finally {
    await rm(path, { force: true });
  }
}

export function originDefinitions(transfer: Transfer, options: readonly string[]): Promise<Entries> {
  return withDefinitions(transfer, options, async (path) => (await readArchive(transfer.target, path)).entries);
}

/**
 * The live functions that need a search path have one only inside the transaction. A lasting change would keep open sessions from
 * using the live tables' indexes on those functions.
 */
export async function runTransfer(
  transfer: Transfer,
  { what, entries, evaluated, steps }: Script,
): Promise<Transferred> {
  const { tools, target, database } = transfer;
  const path = functionPath(transfer.dump.settings);
  const functions = await tools.sql(database, (query) => readLoadPaths(query, path, evaluated));
  const guesses = await tools.sql(database, (query) =>
    readGuesses(query, path, { loading: functions, lasting: [] }, evaluated),
  );
  const defaults = await tools.sql(database, (query) => query(DEFAULT_PRIVILEGES));
  const changing = (column: string): readonly string[] =>
    defaults.map((row) => withoutEventTriggers(String(row[column])));
  const writers = await writersOf(transfer, [
    ...functions.map((each) => `${fixStatement(each)};`),
    ...changing('revoke'),
    ...steps,
    ...changing('grant'),
    ...functions.map((each) => `${resetStatement(each)};`),
  ]);
  await transfer.task.confirm();
  const output = await committing(what, () =>
    runTransaction(target, superuserClient(transfer, database), writers),
  ).catch((error: unknown) => Promise.reject(withEntry(error, entries)));
  const notes = aboutFunctions(
    functions,
    (list) =>
      `these live functions were given a search_path only for the restore; autovacuum may need one too: ${list}`,
  );
  return { output, notes, doubts: guessNotes(guesses) };
}

/** Shell commands that print the steps. Statements follow the settings that they rely on. */
async function writersOf({ tools }: Transfer, steps: readonly Step[]): Promise<readonly string[]> {
  const writers: string[] = [];
  let statements: string[] = [];
  const flush = async (): Promise<void> => {
    if (statements.length === 0) return;
    const text = [SETTINGS, ...statements, ''].join('\n');
    writers.push(shellCommand('cat', await tools.write(`statements-${writers.length}`, text)));
    statements = [];
  };
  for (const step of steps)
    if (typeof step === 'string') statements.push(step);
    else {
      await flush();
      writers.push(shellCommand(...step.words));
    }
  await flush();
  return writers;
}

/** The SQL of the entries, at a time when their comparisons find the operators of extensions. */
export function withOperators(operators: BorrowedOperators, entries: Entries): string {
  return [
    withoutEventTriggers(operators.borrow),
    `SET search_path = ${OPERATOR_SCHEMA};`,
    ...entries.map(({ sql }) => operators.adjust(sql)),
    "SET search_path = '';",
    withoutEventTriggers(operators.giveBack),
  ].join('\n');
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
