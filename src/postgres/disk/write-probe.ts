import { constants } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';
import type { FileCalls } from './file-calls.ts';
import type { WriteProbe } from './protocol.ts';

const PAGE = Buffer.alloc(4096);
/**
 * Node.js does not export this flag. An unnamed file leaves nothing behind, and is invisible to backups, rewinds and
 * emptiness checks.
 */
export const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;
/** Error codes of file systems that do not support O_TMPFILE. */
const UNNAMED_REFUSED = new Set(['EOPNOTSUPP', 'ENOTSUP', 'EISDIR', 'EINVAL']);

/** Writes and flushes one page on the directory's disk. Waits for as long as the disk does. */
export async function probeByWriting(dir: string, calls: FileCalls): Promise<WriteProbe> {
  let freeBytes: number | undefined;
  try {
    const { bavail, bsize } = await calls.statfs(dir);
    freeBytes = bavail * bsize;
    await writePage(calls, dir);
    return { freeBytes };
  } catch (error) {
    return { ...(freeBytes === undefined ? {} : { freeBytes }), code: codeOf(error) ?? 'unknown', why: String(error) };
  }
}

async function writePage(calls: FileCalls, dir: string): Promise<void> {
  try {
    await writeTo(calls, dir, O_TMPFILE | constants.O_WRONLY);
  } catch (error) {
    if (!UNNAMED_REFUSED.has(codeOf(error) ?? '')) throw error;
    await writeNamed(calls, dir);
  }
}

/** The file must belong to the directory's owner, or a base backup could not read it. */
async function writeNamed(calls: FileCalls, dir: string): Promise<void> {
  const path = join(dir, `.kornak-probe-${process.pid}-${threadId}.tmp`);
  await rm(path, { force: true });
  const { uid, gid } = await calls.stat(dir);
  try {
    await writeTo(calls, path, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW, {
      uid,
      gid,
    });
  } finally {
    await rm(path, { force: true });
  }
}

async function writeTo(
  calls: FileCalls,
  path: string,
  flags: number,
  owner?: { uid: number; gid: number },
): Promise<void> {
  // With O_DSYNC, the write includes the fdatasync.
  const file = await calls.open(path, flags | constants.O_DSYNC, 0o600);
  try {
    if (owner !== undefined && process.getuid?.() === 0) await calls.fchown(file, owner.uid, owner.gid);
    await calls.write(file, PAGE);
  } finally {
    await calls.close(file);
  }
}

function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}
