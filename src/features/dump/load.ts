// Loads a dump file into the scratch database, and copies a table from there to its destination.
import { readFile } from 'node:fs/promises';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import type { DumpFile } from './dump-file.ts';
import { newTableName, restoredName } from './names.ts';
import { LOOKUP_OBJECTS, withoutLookup } from './old-lookup.ts';
import { passesOf } from './passes.ts';
import { SCHEDULER_OBJECTS, scriptFilter, splitContents } from './scheduler.ts';
import { countRows, isIndex, partsOf, qualified, type Relation, renameTable } from './table.ts';
import type { Task, Tools } from './tools.ts';

/** Loads a part of a dump into a database. `args` are for pg_restore. */
type Load = (database: string, ...args: readonly string[]) => Promise<void>;

export interface OpenDump {
  readonly format: DumpFile['format'];
  /** Everything except pg_cron and PgBouncer's lookup function. */
  readonly load: Load;
  /** Fills the materialized views. Undefined if `load` does. */
  readonly refresh?: Load | undefined;
  /** Undefined if the dump has no pg_cron. The command prints its SQL. */
  readonly scheduler?: { readonly command: readonly string[]; readonly dependents: readonly string[] };
}

export interface TableWish {
  readonly scratch: string;
  readonly database: string;
  readonly table: string;
  readonly as: string | undefined;
  /** Settles the table's owner and grants in the scratch database. */
  readonly settle: (parts: readonly Relation[]) => Promise<unknown>;
}

export const PSQL = ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', '--output=/dev/null'];
/** Subscriptions would keep the scratch database from being dropped, and belong to the original. */
const PG_RESTORE = ['--exit-on-error', '--no-subscriptions'];
/** The dump's own event triggers must not see the restore, because they could change its tables. */
const NO_TRIGGERS = ['sh', '-c', 'PGOPTIONS="$PGOPTIONS -c session_replication_role=replica" exec "$@"', 'sh'];

async function run(tools: Tools, command: readonly string[], name?: string): Promise<void> {
  const detail = await tools.run(command, name);
  if (detail !== undefined) throw new Refusal(DUMP_ERRORS.restoreFailed({ detail }));
}

/** The `limited` roles may lack rights that they had when the dump was taken. */
export function openDump(tools: Tools, file: DumpFile, limited: readonly string[]): Promise<OpenDump> {
  return file.format === 'custom' ? openArchive(tools, file, limited) : Promise.resolve(openScript(tools, file));
}

async function openArchive(tools: Tools, { path, format }: DumpFile, limited: readonly string[]): Promise<OpenDump> {
  const list = async (option: string): Promise<string> => {
    const file = await tools.write('contents', '');
    await run(tools, [tools.program('pg_restore'), '--list', option, `--file=${file}`, path]);
    return readFile(file, 'utf8');
  };
  const loader =
    (...own: readonly string[]): Load =>
    (database, ...args) =>
      run(
        tools,
        [...NO_TRIGGERS, ...tools.command('pg_restore', database, ...PG_RESTORE, ...own, ...args, path)],
        'pg_restore',
      );
  const contents = await list('--verbose');
  const split = splitContents(contents, await list('--schema=cron'));
  const only = async (name: string, entries: string): Promise<string> =>
    `--use-list=${await tools.write(name, entries)}`;
  const rest = withoutLookup(split?.rest ?? contents, contents);
  const { passes, refresh: views } = passesOf(contents, rest, limited);
  const load: Load = async (database, ...args) => {
    for (const pass of passes) {
      const selection = pass.list === contents ? [] : [await only('rest', pass.list)];
      await loader(...selection, ...(pass.isOwnerless ? ['--no-owner'] : []))(database, ...args);
    }
  };
  const refresh = views === '' ? undefined : loader(await only('views', views));
  if (split === undefined) return { format, load, refresh };
  const command = [tools.program('pg_restore'), '--file=-', await only('scheduler', split.scheduler), path];
  return { format, load, refresh, scheduler: { command, dependents: split.dependents } };
}

function openScript(tools: Tools, { path, format, isDump, hasScheduler, hasLookup }: DumpFile): OpenDump {
  // A script that somebody wrote may rely on its triggers.
  const prefix = isDump === true ? NO_TRIGGERS : [];
  const loader =
    (writer: readonly string[]): Load =>
    (database) =>
      runScript(tools, database, shellCommand(...writer), prefix);
  const read = ['gzip', '--decompress', '--stdout', '--force', path];
  const filtered = (filter: readonly string[]): readonly string[] => [
    'bash',
    // Skip .bashrc, whose output would reach psql as SQL.
    '--norc',
    '-o',
    'pipefail',
    '-c',
    `${shellCommand(...read)} | ${shellCommand(...filter)}`,
  ];
  const omitted = [hasScheduler === true ? SCHEDULER_OBJECTS : [], hasLookup === true ? LOOKUP_OBJECTS : []].flat();
  const load = loader(omitted.length === 0 ? read : filtered(scriptFilter('except', omitted)));
  if (hasScheduler !== true) return { format, load };
  return { format, load, scheduler: { command: filtered(scriptFilter('only', [SCHEDULER_OBJECTS])), dependents: [] } };
}

/** `changes` run in the same transaction, so that pg_cron never sees the jobs without them. */
export function loadScheduler(
  tools: Tools,
  command: readonly string[],
  database: string,
  changes: readonly string[],
): Promise<void> {
  const end = shellCommand('printf', '%s;\\n', 'SET client_encoding = UTF8', ...changes, 'COMMIT');
  return runScript(tools, database, `echo 'BEGIN;' && ${shellCommand(...command)} && ${end}`, NO_TRIGGERS);
}

/** Runs the output of a shell command in psql. If that command fails, psql gets a statement that fails too. */
function runScript(tools: Tools, database: string, writer: string, prefix: readonly string[] = []): Promise<void> {
  const psql = shellCommand(...tools.command('psql', database, ...PSQL, '--file=-'));
  return run(
    tools,
    [...prefix, 'sh', '-c', `{ ${writer} || echo '; the dump could not be read;'; } | ${psql}`],
    'psql',
  );
}

/** Returns the qualified name of the new table, and its number of rows. */
export async function loadTable(
  tools: Tools,
  dump: OpenDump,
  { scratch, database, table, as, settle }: TableWish,
  task: Task,
): Promise<{ readonly table: string; readonly rows: number }> {
  await dump.load(scratch, '--schema-only');
  const parts = await tools.sql(scratch, (query) => partsOf(query, table));
  const [original] = parts;
  if (original === undefined) throw new Refusal(DUMP_ERRORS.noTable({ table }));
  const copy = {
    ...original,
    name: as === undefined ? restoredName(original.name, new Date()) : newTableName(as, original.schema),
  };
  const [{ taken, name } = {}] = await tools.sql(database, (query) =>
    query("SELECT to_regclass($1) IS NOT NULL AS taken, format('%I.%I', $2::text, $3::text) AS name", [
      qualified(copy),
      copy.schema,
      copy.name,
    ]),
  );
  if (taken === true) throw new Refusal(DUMP_ERRORS.nameTaken({ kind: 'table', name: copy.name }));
  await settle(parts);
  for (const schema of dump.format === 'custom' ? new Set(parts.map((part) => part.schema)) : []) {
    const names = withData(parts)
      .filter((part) => part.schema === schema)
      .map((part) => `--table=${part.name}`);
    await dump.load(scratch, '--data-only', '--disable-triggers', `--schema=${schema}`, ...names);
  }
  const final =
    copy.name === original.name ? parts : await tools.sql(scratch, (query) => renameTable(query, parts, copy.name));
  const tables = withData(final).map((part) => `--table=${qualified(part)}`);
  const rows = await tools.sql(scratch, (query) => countRows(query, final));
  const script = [
    ['echo', 'BEGIN;'],
    tools.command('pg_dump', scratch, '--no-publications', ...tables),
    // pg_dump silently skips a table of an extension. Without the COMMIT, a pg_dump that is killed leaves nothing behind.
    ['printf', '%s\\n', `SET client_encoding = UTF8;\nLOCK TABLE ONLY ${qualified(copy)}; COMMIT;`],
  ];
  await task.confirm();
  await runScript(tools, database, script.map((words) => shellCommand(...words)).join(' && '));
  return { table: String(name), rows };
}

function withData(parts: readonly Relation[]): readonly Relation[] {
  return parts.filter((part) => !isIndex(part));
}
