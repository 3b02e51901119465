// Restores one database or one table. Everything is loaded into a scratch database first, so a failure changes nothing.
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { identifier } from '../../postgres/bootstrap/create-roles.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Query, RunningTask } from '../feature.ts';
import { listDumps, ROLES } from './directory.ts';
import { checkedFormat } from './dump-file.ts';
import { type Input, loadAll, loadTable } from './load.ts';
import { restoredName } from './names.ts';
import type { DumpRestoreRequest } from './request.ts';
import { missingRoles } from './roles.ts';
import { createScratch, dropScratches, dropSubscriptions, newScratchName } from './scratch.ts';
import type { DumpedDatabase, DumpRestored } from './status.ts';
import { type Context, withTools } from './tools.ts';

interface Source extends Input {
  readonly database: string;
  /** Undefined for a file that Kornak did not write. */
  readonly dumped?: DumpedDatabase;
  readonly rolesFile?: string;
}

export async function restoreDump(
  context: Context,
  request: DumpRestoreRequest,
  task: RunningTask,
): Promise<DumpRestored> {
  const [{ signal }, { member }] = [task, context];
  task.progress({ phase: 'checking the dump' });
  const source = await sourceOf(context, request, signal);
  const { table, roles } = request;
  const database = table === undefined ? (request.as ?? restoredName(source.database, new Date())) : source.database;
  const scratch = newScratchName();
  // On a replica, the loaded data arrives through replication.
  const fills = member === undefined ? [] : [member.dataDir, join(member.dataDir, 'pg_wal')];
  return withTools(context, { activity: 'restore', signal, fills }, async (tools) => {
    try {
      const created = await tools.sql(undefined, async (query) => {
        await assertDestination(query, database, table === undefined);
        const names = roles === true ? await createRoles(query, source.rolesFile ?? '') : [];
        await createScratch(query, scratch, source.dumped);
        return names;
      });
      task.progress({ phase: 'loading the dump' });
      const result = { source: request.dump ?? source.path, database, created_roles: created };
      if (table !== undefined)
        return { ...result, table: await loadTable(tools, source, { scratch, database, table, as: request.as }) };
      await loadAll(tools, source, scratch);
      await tools.sql(scratch, dropSubscriptions);
      await tools.sql(undefined, (query) => query(`ALTER DATABASE ${scratch} RENAME TO ${identifier(database)}`));
      return { ...result, table: null };
    } catch (error) {
      throw error instanceof Refusal
        ? withRoleHint(error)
        : withRoleHint(new Refusal(DUMP_ERRORS.restoreFailed({ detail: reasonOf(error) })));
    } finally {
      await dropScratches(context, tools);
    }
  });
}

async function sourceOf(context: Context, request: DumpRestoreRequest, signal: AbortSignal): Promise<Source> {
  const { dump: id, file, database } = request;
  const formatOf = (path: string, bytes?: number): Promise<Source['format']> =>
    stat(path)
      .then(({ size }) => {
        if (size !== (bytes ?? size)) throw new Error(`it has ${size} bytes instead of ${bytes}`);
        return checkedFormat(path, signal);
      })
      .catch((error: unknown) => {
        throw new Refusal(DUMP_ERRORS.fileUnusable({ file: path, member: context.name, reason: reasonOf(error) }));
      });
  if (file !== undefined)
    return {
      path: file,
      format: await formatOf(file),
      database: database ?? basename(file).replace(/(\.\w+){1,2}$/, ''),
    };
  const { directory, dumps } = await listDumps(context);
  const dumped = dumps.find((dump) => dump.id === id)?.databases.find(({ name }) => name === database);
  if (dumped === undefined) throw new Refusal(DUMP_ERRORS.noDump({ what: `dump ${id} of database "${database}"` }));
  const [path = '', rolesFile = ''] = [dumped.file, ROLES].map((name) => join(directory, id ?? '', basename(name)));
  return { path, format: await formatOf(path, dumped.bytes), database: dumped.name, dumped, rolesFile };
}

async function assertDestination(query: Query, database: string, isNew: boolean): Promise<void> {
  const isPresent = (await query('SELECT FROM pg_database WHERE datname = $1', [database])).length > 0;
  if (isPresent && isNew) throw new Refusal(DUMP_ERRORS.nameTaken({ kind: 'database', name: database }));
  if (!isPresent && !isNew) throw new Refusal(DUMP_ERRORS.noDatabase({ database }));
}

async function createRoles(query: Query, file: string): Promise<readonly string[]> {
  const existing = new Set((await query('SELECT rolname FROM pg_roles')).map(({ rolname }) => String(rolname)));
  const { names, statements } = missingRoles(await readFile(file, 'utf8'), existing);
  // They contain password hashes. Sent together, they run in one transaction.
  await query("SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_error_statement = 'panic'");
  if (names.length > 0) await query(statements.join('\n'));
  return names;
}

function withRoleHint(error: Refusal): Refusal {
  const role = /role (".+?") does not exist/.exec(error.message)?.[1];
  return role === undefined ? error : new Refusal(DUMP_ERRORS.roleMissing({ role }));
}
