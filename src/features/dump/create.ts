// Takes a dump. It gets its final name only when every file is complete, and only then do older dumps expire.
import { readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { runProgram } from '../../system/run-program.ts';
import { exists, syncDirectory } from '../../system/write-file.ts';
import { checkSpace } from '../../system/disk-space.ts';
import { RESERVE_BYTES } from '../copies/disk-watch.ts';
import { HAS_IMPORTS, RECORD_SCHEMA } from '../import/record-table.ts';
import { LOCALE_OPTIONS } from '../import/source/survey.ts';
import { selectRow } from '../query.ts';
import { DATABASE_GRANTS, SYSTEM_ID } from './access.ts';
import { directoryOf, listDumps, MANIFEST, MANIFEST_FILE, PARTIAL, ROLES, unusable } from './directory.ts';
import { compactTime, dumpFileName } from './names.ts';
import { expiredDumps } from './retention.ts';
import type { Dump, DumpedDatabase } from './status.ts';
import { type Context, type Task, type Tools, withTools } from './tools.ts';

type Database = Omit<DumpedDatabase, 'file' | 'bytes'>;

const REMOVE_MS = 60_000;
/** A restore or an import that is in progress, and a database whose DROP was interrupted, are left out. */
const DATABASES = `SELECT datname AS name, pg_get_userbyid(datdba) AS owner, datistemplate AS template,
    ${LOCALE_OPTIONS} AS options, oid::text, ${DATABASE_GRANTS} AS grants
  FROM pg_database d
  WHERE datallowconn AND datconnlimit <> -2 AND datname !~ '^kornak_(dump_restore_|import_[0-9a-f]{8}$)' ORDER BY 1`;

export function createDump(context: Context, named: readonly string[], task: Task): Promise<Dump> {
  const directory = directoryOf(context);
  return withTools(context, { activity: 'creation', signal: task.signal, fills: [directory] }, async (tools) => {
    const { databases: configured = [], retention } = context.settings();
    const all = (await tools.sql(undefined, (query) => query(DATABASES))) as unknown as readonly (Database & {
      template: boolean;
    })[];
    const usual =
      configured.length > 0
        ? configured
        : all.filter(({ template, name }) => !template && name !== PROBE_NAME).map(({ name }) => name);
    const chosen = [...new Set(named.length > 0 ? named : usual)].map((database) => {
      const found = all.find((each) => each.name === database);
      if (found === undefined) throw new Refusal(DUMP_ERRORS.noDatabase({ database }));
      const { template: _, ...recorded } = found;
      return recorded;
    });
    await task.confirm();
    await removeAll(
      context,
      (await readdir(directory).catch(() => [])).filter((name) => PARTIAL.test(name)),
    );
    const existing = await tools.sql(undefined, (query) => query('SELECT datname FROM pg_database'));
    const dump = await writeDump(context, tools, chosen, task);
    const expired = expiredDumps(
      (await listDumps(context)).dumps,
      retention,
      usual,
      existing.map(({ datname }) => String(datname)),
    );
    await removeAll(
      context,
      expired.map(({ id }) => id).filter((id) => id !== dump.id),
    );
    return dump;
  });
}

async function writeDump(context: Context, tools: Tools, chosen: readonly Database[], task: Task): Promise<Dump> {
  const directory = directoryOf(context);
  const system = await tools.sql(undefined, (query) => selectRow<{ id: string }>(query, SYSTEM_ID));
  // Ids have whole seconds.
  if (await exists(join(directory, compactTime(new Date())))) await pause(1000, tools.deadline);
  const startedAt = new Date();
  const id = compactTime(startedAt);
  const dir = join(directory, `${id}.partial`);
  const failure = await tools.run(['mkdir', '--parents', '--mode=0700', dir]);
  if (failure !== undefined) throw unusable(context, failure);
  try {
    await assertRoom(context, chosen);
    const databases = await dumpFiles(tools, dir, chosen, task);
    const times = { started_at: startedAt.toISOString(), finished_at: new Date().toISOString() };
    const dump = { id, member: context.name, system_id: system.id, ...times, databases };
    await MANIFEST_FILE.write(join(dir, MANIFEST), dump, context.member?.runAs);
    await task.passPointOfNoReturn();
    await rename(dir, join(directory, id));
    await syncDirectory(directory);
    return dump;
  } catch (error) {
    await removeAll(context, [`${id}.partial`]);
    throw error instanceof Refusal ? error : unusable(context, reasonOf(error));
  }
}

/** Only an earlier dump shows how well a database compresses. The disk is also watched while pg_dump runs. */
async function assertRoom(context: Context, chosen: readonly Database[]): Promise<void> {
  const { directory: dir, dumps } = await listDumps(context);
  const lastBytes = new Map(
    dumps.flatMap(({ databases }) => databases.map(({ name, bytes }) => [name, bytes] as const)),
  );
  const bytes = chosen.reduce((sum, { name }) => sum + (lastBytes.get(name) ?? 0), 0);
  const verdict = await checkSpace([{ dir, bytes, minReserveBytes: RESERVE_BYTES }]);
  if (verdict.kind === 'short') throw new Refusal(DUMP_ERRORS.noSpace(verdict.shortage));
  if (verdict.kind === 'unknown') context.log.log('WARNING', verdict.warning);
}

async function dumpFiles(
  tools: Tools,
  dir: string,
  chosen: readonly Database[],
  task: Task,
): Promise<readonly DumpedDatabase[]> {
  const run = async (what: string, command: readonly string[]): Promise<void> => {
    const detail = await tools.run(command);
    if (detail !== undefined) throw new Refusal(DUMP_ERRORS.dumpFailed({ what, detail }));
  };
  await run('the roles', tools.command('pg_dumpall', undefined, '--roles-only', `--file=${join(dir, ROLES)}`));
  const dumped: DumpedDatabase[] = [];
  for (const [index, database] of chosen.entries()) {
    const file = dumpFileName(database.name, index);
    task.progress({ phase: `dumping ${database.name}`, fraction: index / chosen.length });
    const what = `database "${database.name}"`;
    const imports = await tools
      .sql(database.name, (query) => query(`select where ${HAS_IMPORTS}`))
      .catch((error: unknown) => {
        throw new Refusal(DUMP_ERRORS.dumpFailed({ what, detail: reasonOf(error) }));
      });
    const excluded = imports.length > 0 ? [`--exclude-schema=${RECORD_SCHEMA}`] : [];
    await run(
      what,
      tools.command('pg_dump', database.name, '--format=custom', ...excluded, `--file=${join(dir, file)}`),
    );
    dumped.push({ ...database, file, bytes: (await stat(join(dir, file))).size });
  }
  return dumped;
}

/** As the PostgreSQL account, because /config names the directory. What cannot be removed now is removed by a later dump. */
async function removeAll(context: Context, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  const args = ['--recursive', '--force', ...names.map((name) => join(directoryOf(context), name))];
  await runProgram({
    program: 'rm',
    args,
    runAs: context.member?.runAs,
    deadline: deadlineIn(context.clock, REMOVE_MS),
  });
}
