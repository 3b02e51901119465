// Disk space that this process sets aside, and gives back piece by piece when one of its own writes finds the disk full.
import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open, stat } from 'node:fs/promises';
import { hasCode } from '../core/basics/thrown.ts';

/** Whatever filled the disk may take the rest of a piece at once, so each later write needs another. */
const PIECE_BYTES = 512 * 1024;
const RESERVE_BYTES = 8 * PIECE_BYTES;
const FLAGS = constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK;

const reserves = new Set<string>();

/** Lets `withReserve` use this file, which an earlier process may have filled. Returns a function that undoes that. */
export function registerReserve(path: string): () => void {
  reserves.add(path);
  return () => void reserves.delete(path);
}

/** Creates the file, or brings it back to its full size. */
export async function fillReserve(
  path: string,
  owner: { readonly uid: number; readonly gid: number } | undefined,
): Promise<void> {
  const file = await open(path, FLAGS | constants.O_CREAT, 0o600);
  try {
    const { size, nlink } = await file.stat();
    if (size >= RESERVE_BYTES || nlink > 1) return;
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    // Zeros would take no space on a file system that compresses.
    await file.writeFile(randomBytes(RESERVE_BYTES - size));
  } finally {
    await file.close();
  }
}

/** Runs a write in `dir`, and repeats it for as long as the disk is full and a reserve on that disk has space to give. */
export async function withReserve(dir: string, write: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      return await write();
    } catch (error) {
      if (!hasCode(error, 'ENOSPC', 'EDQUOT') || !(await releasePiece(dir))) throw error;
    }
  }
}

async function releasePiece(dir: string): Promise<boolean> {
  for (const path of reserves) {
    let file: FileHandle | undefined;
    try {
      file = await open(path, FLAGS);
      const { size, dev, nlink } = await file.stat();
      if (size === 0 || nlink > 1 || dev !== (await stat(dir)).dev) continue;
      await file.truncate(Math.max(0, size - PIECE_BYTES));
      // ext4 reuses the blocks only after the journal has recorded that they are free.
      await file.sync();
      return true;
    } catch {
      // The reserve is missing or unusable. The caller reports the full disk.
    } finally {
      await file?.close();
    }
  }
  return false;
}
