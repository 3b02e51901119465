// Walks and removes directory trees in bounded memory. A data directory can have a million files, and the recursive
// `readdir` and `rm` of Node.js keep a name or a pending request for each of them.
import type { Dirent } from 'node:fs';
import { lstat, opendir, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../core/basics/thrown.ts';
import { allEnded } from './all-ended.ts';

export interface TreeEntry {
  readonly path: string;
  /** The path below the root. */
  readonly relative: string;
  readonly dirent: Dirent;
}

interface WalkOptions {
  /** Leaves out an entry, and everything below it. */
  readonly skips?: (entry: TreeEntry) => boolean;
  readonly signal?: AbortSignal | undefined;
}

const NAMES_PER_READ = 256;
/** Other file operations of the process wait behind at most this many. */
const UNLINKS_AT_ONCE = 32;

function ignoreMissing(error: unknown): undefined {
  if (hasCode(error, 'ENOENT')) return undefined;
  throw error;
}

/**
 * Yields everything below `root`, unsorted, each directory before its contents. It follows no link below the root.
 * A subdirectory that disappears meanwhile counts as empty, but a missing root is an error.
 */
export function walkTree(root: string, options: WalkOptions = {}): AsyncGenerator<TreeEntry> {
  return walk(root, '', options);
}

async function* walk(dir: string, prefix: string, options: WalkOptions): AsyncGenerator<TreeEntry> {
  const opening = opendir(dir, { bufferSize: NAMES_PER_READ });
  const entries = await (prefix === '' ? opening : opening.catch(ignoreMissing));
  for await (const dirent of entries ?? []) {
    options.signal?.throwIfAborted();
    const entry = { path: join(dir, dirent.name), relative: prefix + dirent.name, dirent };
    if (options.skips?.(entry) === true) continue;
    yield entry;
    if (dirent.isDirectory()) yield* walk(entry.path, `${entry.relative}/`, options);
  }
}

/** Whether the process lacks the permission for a file operation. */
export function isDenied(error: unknown): error is Error & { readonly code: string } {
  return hasCode(error, 'EACCES', 'EPERM');
}

/**
 * Like `rm -rf`: it follows no link, and a missing path is not an error. If it may not remove some entries, it removes
 * all others before it throws.
 */
export async function removeTree(path: string): Promise<void> {
  const stats = await lstat(path).catch(ignoreMissing);
  if (stats?.isDirectory() === true) await removeEntries(path);
  // This also takes files that appeared meanwhile, and those whose names are not UTF-8.
  await rm(path, { recursive: true, force: true, maxRetries: 5 });
}

/** Like `removeTree`, but it keeps the directory itself, and the entries in it with the names in `kept`. */
export async function removeEntries(dir: string, kept: readonly string[] = []): Promise<void> {
  const files: string[] = [];
  let denied: Error | undefined;
  const noteDenied = (error: unknown): void => {
    if (isDenied(error)) denied ??= error;
    else ignoreMissing(error);
  };
  const unlinkFiles = () => allEnded(files.splice(0).map((file) => unlink(file).catch(noteDenied)));
  const entries = await opendir(dir, { bufferSize: NAMES_PER_READ }).catch(ignoreMissing);
  for await (const dirent of entries ?? []) {
    if (kept.includes(dirent.name)) continue;
    const path = join(dir, dirent.name);
    if (dirent.isDirectory()) await removeTree(path).catch(noteDenied);
    else files.push(path);
    if (files.length === UNLINKS_AT_ONCE) await unlinkFiles();
  }
  await unlinkFiles();
  if (denied !== undefined) throw denied;
}
