// The directory of a copy's Unix socket. Only the PostgreSQL account can enter it.
import { chown, mkdtemp, readlink, rm, rmdir, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Host } from './host.ts';

const SOCKET_PATH_BYTES_MAX = 107;

/** The feature's directory, unless it is too long or has a comma, which separates directories for PostgreSQL and psql. */
export async function createSocketDirectory(host: Host, copyDir: string): Promise<string> {
  const { context, member } = host;
  const isShort = Buffer.byteLength(join(context.dir, '.s.PGSQL.65535')) <= SOCKET_PATH_BYTES_MAX;
  if (isShort && !context.dir.includes(',')) return context.dir;
  await removeSocketDirectory(host, copyDir);
  // Always a new one, because another user could have taken a known name.
  const dir = await mkdtemp(join(tmpdir(), 'kornak-copy-'));
  await symlink(dir, linkOf(host, copyDir));
  if (member.runAs !== undefined) await chown(dir, member.runAs.uid, member.runAs.gid);
  return dir;
}

/** Removes a temporary directory, also one from an earlier feature host, if the server has left it empty. */
export async function removeSocketDirectory(host: Pick<Host, 'context'>, copyDir: string): Promise<void> {
  const link = linkOf(host, copyDir);
  const dir = await readlink(link).catch(() => undefined);
  if (dir === undefined) return;
  await rmdir(dir).catch(() => undefined);
  await rm(link, { force: true });
}

function linkOf({ context }: Pick<Host, 'context'>, copyDir: string): string {
  return join(context.dir, `${basename(copyDir)}.socket`);
}
