// The directory of a copy's Unix socket. Only the PostgreSQL account can enter it.
import { chown, mkdtemp, readlink, rm, rmdir, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Instance } from './instance.ts';

const SOCKET_PATH_BYTES_MAX = 107;

/** The feature's directory, unless it is too long or has a comma, which separates directories for PostgreSQL and psql. */
export async function createSocketDirectory(local: Instance, copyDir: string): Promise<string> {
  const { context, member } = local;
  const isShort = Buffer.byteLength(join(context.dir, '.s.PGSQL.65535')) <= SOCKET_PATH_BYTES_MAX;
  if (isShort && !context.dir.includes(',')) return context.dir;
  await removeSocketDirectory(local, copyDir);
  // Always a new one, because another user could have taken a known name.
  const dir = await mkdtemp(join(tmpdir(), 'kornak-copy-'));
  await symlink(dir, linkOf(local, copyDir));
  if (member.runAs !== undefined) await chown(dir, member.runAs.uid, member.runAs.gid);
  return dir;
}

/** Removes a temporary directory, also one from an earlier feature host, if the server has left it empty. */
export async function removeSocketDirectory(local: Pick<Instance, 'context'>, copyDir: string): Promise<void> {
  const link = linkOf(local, copyDir);
  const dir = await readlink(link).catch(() => undefined);
  if (dir === undefined) return;
  await rmdir(dir).catch(() => undefined);
  await rm(link, { force: true });
}

function linkOf({ context }: Pick<Instance, 'context'>, copyDir: string): string {
  return join(context.dir, `${basename(copyDir)}.socket`);
}
