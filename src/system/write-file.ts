import { constants, readFile, stat as statWithCallback } from 'node:fs';
import { type FileHandle, lstat, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode } from '../core/basics/thrown.ts';
import { withReserve } from './disk-reserve.ts';

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface FileTarget {
  readonly path: string;
  readonly mode: number;
  /** If undefined, the agent's user owns the file. */
  readonly owner: FileOwner | undefined;
  /** The write may be lost in a power failure, so it is not synced. */
  readonly isVolatile?: boolean;
}

let count = 0;

/**
 * Writes the file atomically and durably. Returns false, without writing, if it already has this content. The temporary
 * file is created exclusively, so a link planted in its place is never followed.
 */
export async function writeFileIfChanged(target: FileTarget, text: string): Promise<boolean> {
  return replaceIfChanged(target, await readIfPresent(target.path), text);
}

/** The same, for a caller that has just read the file. `before` is undefined if the file is missing. */
export async function replaceIfChanged(target: FileTarget, before: string | undefined, text: string): Promise<boolean> {
  if (before === text && (await hasMode(target))) return false;
  await replaceFile(target, text);
  return true;
}

/** Writes the file atomically and durably, whatever it contains. Replaces a link instead of following it. */
export function replaceFile(target: FileTarget, content: string | Uint8Array): Promise<void> {
  return withReserve(dirname(target.path), () => putOnce(target, content));
}

async function putOnce(target: FileTarget, content: string | Uint8Array): Promise<void> {
  count += 1;
  const temporary = `${dirname(target.path)}/.kornak-${process.pid}-${count}.tmp`;
  const create = (): Promise<FileHandle> => open(temporary, 'wx', target.mode);
  try {
    // An agent that died may have left this file, and in a container the next agent has the same pid.
    const file = await create().catch(() => rm(temporary, { force: true }).then(create));
    try {
      if (target.owner !== undefined) await file.chown(target.owner.uid, target.owner.gid);
      await file.chmod(target.mode);
      await file.writeFile(content);
      if (target.isVolatile !== true) await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, target.path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  if (target.isVolatile !== true) await syncDirectory(dirname(target.path));
}

/**
 * Copies a file and sets its owner. Throws if `from` is a link: as root, that could expose a file that nobody else may
 * read.
 */
export async function copyOwned(from: string, to: string, owner: FileOwner | undefined): Promise<void> {
  const file = await open(from, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    const { mode } = await file.stat();
    await replaceFile({ path: to, mode: mode & 0o777, owner }, await file.readFile());
  } finally {
    await file.close();
  }
}

/** Creates a marker file that need not survive a crash of the machine. Does not follow links. */
export async function touch(path: string): Promise<void> {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW, 0o644);
  await file.close();
}

/** This and `exists` poll for files that are usually missing. The promise API builds a second stack trace for each of them. */
export function readIfPresent(path: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    readFile(path, 'utf8', (error, text) => {
      if (error === null) resolve(text);
      else if (isAbsent(error)) resolve(undefined);
      else reject(error);
    });
  });
}

/** Returns false if the file did not exist. */
export async function removeFile(path: string): Promise<boolean> {
  if (!(await exists(path))) return false;
  await rm(path, { force: true });
  await syncDirectory(dirname(path));
  return true;
}

export function exists(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    statWithCallback(path, (error) => (error === null || isAbsent(error) ? resolve(error === null) : reject(error)));
  });
}

/** Creates a missing directory, private to its owner by default. Missing parents are created with mode 0755. */
export async function ensureDirectory(path: string, owner: FileOwner | undefined, mode = 0o700): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  const made = await mkdir(path, { recursive: true, mode });
  if (made === undefined || owner === undefined) return;
  const dir = await open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    await dir.chown(owner.uid, owner.gid);
  } finally {
    await dir.close();
  }
}

/** Makes the creation, renaming or removal of its entries survive a power failure. */
export async function syncDirectory(path: string): Promise<void> {
  const dir = await open(path, 'r');
  try {
    await dir.sync();
  } finally {
    await dir.close();
  }
}

/** Flushes a file, or a directory with all of its contents. Does not follow links. */
export async function syncAll(path: string): Promise<void> {
  const found = await lstat(path);
  if (found.isDirectory()) for (const name of await readdir(path)) await syncAll(join(path, name));
  if (found.isDirectory() || found.isFile()) await syncDirectory(path);
}

async function hasMode(target: FileTarget): Promise<boolean> {
  const found = await stat(target.path);
  const isOwned = target.owner === undefined || (found.uid === target.owner.uid && found.gid === target.owner.gid);
  return isOwned && (found.mode & 0o777) === target.mode;
}

function isAbsent(error: unknown): boolean {
  return hasCode(error, 'ENOENT', 'ENOTDIR');
}
