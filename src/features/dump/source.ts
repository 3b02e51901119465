// Finds and checks the file that a restore reads.
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { listDumps, ROLES } from './directory.ts';
import { checkedFile, type DumpFile } from './dump-file.ts';
import type { DumpRestoreRequest } from './request.ts';
import type { Dump, DumpedDatabase } from './status.ts';
import type { Context } from './tools.ts';

export interface Source extends DumpFile {
  readonly database: string;
  /** Undefined for a file that Kornak did not write. `roles` is a script with password verifiers. */
  readonly stored?: { readonly dump: Dump; readonly dumped: DumpedDatabase; readonly roles: string };
}

export async function sourceOf(context: Context, request: DumpRestoreRequest, signal: AbortSignal): Promise<Source> {
  const { dump: id, file, database } = request;
  const refuse = (path: string, error: unknown): never => {
    throw new Refusal(DUMP_ERRORS.fileUnusable({ file: path, member: context.name, reason: reasonOf(error) }));
  };
  const checked = (path: string, bytes?: number): Promise<DumpFile> =>
    stat(path)
      .then(({ size }) => {
        if (size !== (bytes ?? size)) throw new Error(`it has ${size} bytes instead of ${bytes}`);
        return checkedFile(path, signal);
      })
      .catch((error: unknown) => refuse(path, error));
  if (file !== undefined)
    return { ...(await checked(file)), database: database ?? basename(file).replace(/(\.\w+){1,2}$/, '') };
  const { directory, dumps } = await listDumps(context);
  const dump = dumps.find((each) => each.id === id);
  const dumped = dump?.databases.find(({ name }) => name === database);
  if (dump === undefined || dumped === undefined)
    throw new Refusal(DUMP_ERRORS.noDump({ what: `dump ${id} of database "${database}"` }));
  const [path = '', rolesFile = ''] = [dumped.file, ROLES].map((name) => join(directory, dump.id, basename(name)));
  // Somebody may have removed the file because of its passwords. That must not cost the data.
  const roles = await readFile(rolesFile, 'utf8').catch((error: unknown) => {
    if (request.roles === true) refuse(rolesFile, error);
    context.log.log('WARNING', `restoring without the dump's list of roles: ${reasonOf(error)}`);
    return '';
  });
  return { ...(await checked(path, dumped.bytes)), database: dumped.name, stored: { dump, dumped, roles } };
}
