// Loads a dump file into the scratch database, and copies a table from there to its destination.
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import type { DumpFormat } from './dump-file.ts';
import { newTableName, restoredName } from './names.ts';
import { isIndex, partsOf, qualified, type Relation, renameTable } from './table.ts';
import { commandText, type Tools } from './tools.ts';

export interface Input {
  readonly path: string;
  readonly format: DumpFormat;
}

export interface TableWish {
  readonly scratch: string;
  readonly database: string;
  readonly table: string;
  readonly as: string | undefined;
}

const PSQL = ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', '--output=/dev/null'];
/** Subscriptions would keep the scratch database from being dropped, and belong to the original. */
const PG_RESTORE = ['--exit-on-error', '--no-subscriptions'];

async function run(tools: Tools, command: readonly string[], name?: string): Promise<void> {
  const detail = await tools.run(command, name);
  if (detail !== undefined) throw new Refusal(DUMP_ERRORS.restoreFailed({ detail }));
}

export function loadAll(tools: Tools, { path, format }: Input, scratch: string): Promise<void> {
  if (format === 'custom') return run(tools, tools.command('pg_restore', scratch, ...PG_RESTORE, '--jobs=2', path));
  const read = commandText(['gzip', '--decompress', '--stdout', '--force', path]);
  return runScript(tools, scratch, read);
}

/** Runs the output of a shell command in psql. If that command fails, psql gets a statement that fails too. */
function runScript(tools: Tools, database: string, writer: string): Promise<void> {
  const psql = commandText(tools.command('psql', database, ...PSQL, '--file=-'));
  return run(tools, ['sh', '-c', `{ ${writer} || echo '; the dump could not be read;'; } | ${psql}`], 'psql');
}

/** Returns the qualified name of the new table. */
export async function loadTable(
  tools: Tools,
  input: Input,
  { scratch, database, table, as }: TableWish,
): Promise<string> {
  const pgRestore = (...args: readonly string[]): Promise<void> =>
    run(tools, tools.command('pg_restore', scratch, ...PG_RESTORE, ...args, input.path));
  await (input.format === 'custom' ? pgRestore('--schema-only') : loadAll(tools, input, scratch));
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
  for (const schema of input.format === 'custom' ? new Set(parts.map((part) => part.schema)) : []) {
    const names = withData(parts)
      .filter((part) => part.schema === schema)
      .map((part) => `--table=${part.name}`);
    await pgRestore('--data-only', '--disable-triggers', `--schema=${schema}`, ...names);
  }
  const final =
    copy.name === original.name ? parts : await tools.sql(scratch, (query) => renameTable(query, parts, copy.name));
  const tables = withData(final).map((part) => `--table=${qualified(part)}`);
  const dump = commandText(tools.command('pg_dump', scratch, '--no-publications', ...tables));
  // Without the COMMIT, a pg_dump that is killed leaves nothing behind.
  await runScript(tools, database, `echo 'BEGIN;' && ${dump} && echo 'COMMIT;'`);
  return String(name);
}

function withData(parts: readonly Relation[]): readonly Relation[] {
  return parts.filter((part) => !isIndex(part));
}
