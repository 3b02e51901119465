// Finds the largest tables and indexes by their files. That takes no lock, and works while a full disk keeps PostgreSQL down.
import { databaseRoots } from '../../../postgres/observe/storage/temporary-files.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { runProgram } from '../../../system/run-program.ts';
import type { LocalMember } from '../../feature.ts';
import { selectRows } from '../../query.ts';

export interface LargeTable {
  readonly device: number;
  readonly name: string;
  readonly bytes: number;
}

type Server = Pick<LocalMember, 'dataDir' | 'sql'>;

const TASK = 'the naming of large tables';
const NAMED_MAX = 3;
const SQL_MS = 2_000;
const LINE = /^(\d+) (\d+) .*\/((?:base|pg_tblspc\/\d+\/\w+)\/\d+\/(?:t\d+_)?\d+)(?:[._]\w+)*$/;
/** A TOAST table is shown as the table that it belongs to. */
const NAME = `
  select case when c.relkind = 'i' then 'index ' else 'table ' end || coalesce(owner.oid, c.oid)::regclass as name
  from pg_class c left join pg_class owner on owner.reltoastrelid = c.oid where c.relfilenode = $1`;

/** By file. They are still needed when PostgreSQL has stopped. */
let knownNames = new Map<string, string>();

/** The first few on each file system. */
export async function largestTables(server: Server, deadline: Deadline): Promise<readonly LargeTable[]> {
  const names = new Map<string, string>();
  const tables = new Map<string, LargeTable>();
  const counts = new Map<number, number>();
  for (const { device, name: file, bytes } of await relationFiles(server.dataDir, deadline)) {
    const count = counts.get(device) ?? 0;
    if (count === NAMED_MAX) continue;
    counts.set(device, count + 1);
    const name = (await nameOf(server, file).catch(() => undefined)) ?? knownNames.get(file) ?? `the table in ${file}`;
    names.set(file, name);
    tables.set(name, { device, name, bytes: bytes + (tables.get(name)?.bytes ?? 0) });
  }
  knownNames = names;
  return [...tables.values()];
}

/** Adds up the segments of each relation, and sorts the largest first. Whatever find cannot read is left out. */
async function relationFiles(dataDir: string, deadline: Deadline): Promise<readonly LargeTable[]> {
  const files = new Map<string, LargeTable>();
  let rest = '';
  const onStdout = (chunk: string): void => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const [, device, blocks, name] = LINE.exec(line) ?? [];
      if (name === undefined) continue;
      files.set(name, { device: Number(device), name, bytes: 512 * Number(blocks) + (files.get(name)?.bytes ?? 0) });
    }
  };
  const tests = ['-maxdepth', '2', '-type', 'f', '-size', '+8M', '-printf', String.raw`%D %b %p\n`];
  const args = ['-H', ...(await databaseRoots(dataDir)), ...tests];
  await runProgram({ program: 'find', args, runAs: undefined, deadline, onStdout });
  return [...files.values()].toSorted((a, b) => b.bytes - a.bytes);
}

async function nameOf(server: Server, file: string): Promise<string | undefined> {
  const [, databaseId, node] = /(\d+)\/(?:t\d+_)?(\d+)$/.exec(file) ?? [];
  const [database] = await server.sql({ timeoutMs: SQL_MS }, (query) =>
    selectRows<{ name: string }>(query, 'select datname as name from pg_database where oid = $1', [databaseId]),
  );
  if (database === undefined) return undefined;
  const [relation] = await server.sql({ timeoutMs: SQL_MS, database: database.name, task: TASK }, (query) =>
    selectRows<{ name: string }>(query, NAME, [node]),
  );
  return `${relation?.name ?? `the file ${file}`} in database ${database.name}`;
}
