// A reserve is a file without meaningful content. Releasing truncates it, which works on a full disk. Its modification time says when.
import { randomFill } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { allEnded } from '../../system/all-ended.ts';
import type { SystemAccount } from '../../system/as-account.ts';
import { type Deadline, isOver } from '../../system/deadline.ts';
import { volumeOf } from '../../system/disk-space.ts';
import { runProgram } from '../../system/run-program.ts';
import type { Release } from './api.ts';
import { type Directories, reservePlaces } from './reserve-places.ts';

export interface ReserveFile {
  readonly bytes: number;
  readonly changedAtMs: number;
}

const FLAGS = constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const CHUNK_BYTES = 2 ** 20;
/** Where the space must be written, one call writes this much, so that commits do not wait for the disk. */
const STEP_BYTES = 64 * CHUNK_BYTES;

export async function readReserve(path: string): Promise<ReserveFile | undefined> {
  const stats = await lstat(path).catch(() => undefined);
  return stats?.isFile() === true ? { bytes: heldBytes(stats), changedAtMs: stats.mtimeMs } : undefined;
}

/** A copy of the file, as after a move to another disk, may be sparse. */
function heldBytes({ size, blocks }: Stats): number {
  return blocks * 512 < size / 2 ? 0 : size;
}

/** Creates, shrinks or grows the file. It may take several calls to reach the size. */
export function resizeReserve(
  path: string,
  bytes: number,
  { runAs, deadline }: { readonly runAs: SystemAccount | undefined; readonly deadline: Deadline },
): Promise<void> {
  return changeFile(path, constants.O_CREAT, async (file, size) => {
    await file.truncate(Math.min(size, bytes));
    if (size >= bytes) return;
    if (runAs !== undefined) await file.chown(runAs.uid, runAs.gid);
    // ZFS accepts fallocate, but reserves nothing.
    if (!(await volumeOf(path)).mayCompress) {
      const args = ['--length', String(bytes), path];
      if ((await runProgram({ program: 'fallocate', args, runAs, deadline })).code === 0) return;
    }
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const end = Math.min(bytes, size + STEP_BYTES);
    for (let at = size; at < end && !isOver(deadline); at += CHUNK_BYTES) {
      await promisify(randomFill)(chunk);
      await file.writeFile(chunk.subarray(0, end - at));
    }
  });
}

/** Empties the member's reserves. One that fails does not stop the others. */
export async function releaseReserves(directories: Directories, isDryRun: boolean): Promise<Release> {
  const reserves: Release['reserves'][number][] = [];
  await allEnded(
    (await reservePlaces(directories)).map(async ({ path }) => {
      const found = await readReserve(path);
      if (found === undefined) return;
      if (!isDryRun) await empty(path);
      reserves.push({ path, bytes: found.bytes, free_bytes: (await volumeOf(path)).freeBytes });
    }),
  );
  return { reserves: reserves.toSorted((a, b) => a.path.localeCompare(b.path)) };
}

async function empty(path: string): Promise<void> {
  await changeFile(path, 0, (file) => file.truncate(0)).catch((error: NodeJS.ErrnoException) => {
    // A full copy-on-write file system may allow only a deletion.
    if (error.code === 'ENOSPC' || error.code === 'EDQUOT') return rm(path);
    throw error;
  });
}

/** root may run this in a directory of postgres, so it follows no link. */
async function changeFile(
  path: string,
  flags: number,
  change: (file: FileHandle, size: number) => Promise<void>,
): Promise<void> {
  const file = await open(path, FLAGS | flags, 0o600);
  try {
    const stats = await file.stat();
    if (stats.nlink > 1) throw new Error(`${path} has another hard link`);
    await change(file, heldBytes(stats));
    // ext4 reuses blocks only after the journal has recorded that they are free.
    await file.sync();
  } finally {
    await file.close();
  }
}
