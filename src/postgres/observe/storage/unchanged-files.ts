// Checks that only the server has changed the files that it had lost. It reads the status of each file, and no contents: the kernel
// sets a file's ctime at every change, and no copying tool can set it back.
import type { Stats } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Deadline } from '../../../system/deadline.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { CONTROL_FILE, type Originals } from './original-files.ts';

/** The directories that hold data. PostgreSQL rebuilds the others, or they hold no commits. */
const TREES = ['global', 'pg_xact', 'pg_multixact', 'pg_commit_ts', 'pg_twophase', 'base', 'pg_tblspc'];
/** About half a million names. */
const RECENT_CHARS_MAX = 16 * 1024 * 1024;
/** The server renames some files just after writing them, which changes only their ctime. */
const RENAME_MS = 1_000;
/** Temporary files are deleted at the next start. Only root can read lost+found. */
const SKIPPED = ['(', '-name', 'pgsql_tmp', '-o', '-name', 'lost+found', ')', '-prune'];
const SEGMENT = /^[0-9A-F]{24}$/;
const NEIGHBORS_MAX = 1_000;

interface Walk {
  readonly dataDir: string;
  readonly originals: Originals;
  readonly stoppedMs: number;
  readonly deadline: Deadline;
}

/** A time in which the server could not reach a tree by its name, and so could not add or remove a file there. */
type Absence = readonly [fromMs: number, toMs: number];

/** Describes the first file that someone else has changed. Throws if a file cannot be examined, and at the deadline. */
export async function findChange(
  dataDir: string,
  originals: Originals,
  deadline: Deadline,
): Promise<string | undefined> {
  if (Date.now() < (originals.stoppedMs ?? originals.completeMs)) return 'the clock was set back';
  const walk = { dataDir, originals, stoppedMs: originals.stoppedMs ?? Infinity, deadline };
  for (const name of TREES) {
    const found = await stat(join(dataDir, name));
    const absence = [originals.goneMs[name] ?? Infinity, found.ctimeMs] as const;
    const changed = (await isTopChanged(walk, name, found, absence)) ? name : await changeBelow(walk, name, absence);
    if (changed !== undefined) return `${changed} was changed`;
  }
  const segment = await changedSegment(walk);
  return segment && `${segment} was changed`;
}

/** A rename sets the ctime of the renamed entry, so only its mtime counts. */
function isRenamedEntryChanged({ originals, stoppedMs }: Walk, path: string, { mtimeMs }: Stats): boolean {
  return mtimeMs > stoppedMs || mtimeMs < (originals.entries[path]?.modifiedMs ?? 0);
}

async function isTopChanged(walk: Walk, name: string, found: Stats, absence: Absence): Promise<boolean> {
  const { catalogs } = walk.originals;
  if (name !== 'global' || catalogs === undefined)
    return isRenamedEntryChanged(walk, name, found) || isWithin(found.mtimeMs, absence);
  // The return of pg_control has set the mtime.
  const names = new Set(await readdir(join(walk.dataDir, name)));
  return !catalogs.every((each) => names.has(each));
}

function isWithin(atMs: number, [fromMs, toMs]: Absence): boolean {
  return atMs > fromMs && atMs < toMs;
}

/** A write of the server sets both times. tar, rsync and `cp -a` set the mtime of the copy's source instead. */
function isChanged(walk: Walk, path: string, found: Stats, absence: Absence): boolean {
  const { ctimeMs, mtimeMs } = found;
  if (path === CONTROL_FILE && path in walk.originals.goneMs) return isRenamedEntryChanged(walk, path, found);
  if (ctimeMs > walk.stoppedMs || (found.isDirectory() && isWithin(ctimeMs, absence))) return true;
  return ctimeMs > walk.originals.completeMs && Math.abs(ctimeMs - mtimeMs) > RENAME_MS;
}

async function changeBelow(walk: Walk, tree: string, absence: Absence): Promise<string | undefined> {
  for (const path of await recentEntries(walk, tree)) {
    const found = await unlessDropped(walk, stat(join(walk.dataDir, path)));
    if (found !== undefined && isChanged(walk, path, found, absence)) return path;
  }
  return undefined;
}

/**
 * The entries that have changed since the last complete look, and broken links. `find` needs a fifteenth of the processor time that
 * the agent would, and a hung disk blocks only that program.
 */
async function recentEntries({ dataDir, originals, deadline }: Walk, tree: string): Promise<readonly string[]> {
  const since = `@${(originals.completeMs / 1_000).toFixed(3)}`;
  const recent = ['(', '-newerct', since, '-o', '-type', 'l', ')', '-printf', `${tree}/%P\\0`];
  const args = ['-L', join(dataDir, tree), '-mindepth', '1', ...SKIPPED, '-o', ...recent];
  let output = '';
  const onStdout = (chunk: string): void => void (output += output.length > RECENT_CHARS_MAX ? '' : chunk);
  const result = await runProgram({ program: 'find', args, runAs: undefined, deadline, onStdout });
  const hasOnlyDropped =
    originals.stoppedMs === undefined && /^(.*: No such file or directory\n)+$/.test(result.stderr);
  if (result.kind !== 'exited' || (result.code !== 0 && !hasOnlyDropped))
    throw new Error(programFailure('find', { ...result, stdout: '' }));
  if (output.length > RECENT_CHARS_MAX) throw new Error(`too many files in ${tree} were changed`);
  return output.split('\0').slice(0, -1);
}

/** The agent itself adds and removes files in pg_wal, and links segments for the archive. Missing WAL is found as after any crash. */
async function changedSegment(walk: Walk): Promise<string | undefined> {
  const names = await readdir(join(walk.dataDir, 'pg_wal'));
  for (const path of names.filter((name) => SEGMENT.test(name)).map((name) => `pg_wal/${name}`)) {
    const found = await unlessDropped(walk, stat(join(walk.dataDir, path)));
    if (found !== undefined && (found.nlink > 1 ? found.mtimeMs : found.ctimeMs) > walk.stoppedMs) return path;
  }
  return undefined;
}

/** A running server deletes files at any time. */
function unlessDropped<T>({ originals }: Walk, call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' && originals.stoppedMs === undefined) return undefined;
    throw error;
  });
}

/** Whether a missing entry is nearby under another name. If not, it was probably deleted, and is not worth waiting for. */
export async function wasRenamed(dataDir: string, missing: readonly number[]): Promise<boolean> {
  for (const dir of [dataDir, dirname(dataDir), join(dataDir, 'global')]) {
    // What cannot be read here only ends the wait early.
    const names = await readdir(dir).catch(() => []);
    for (const name of names.slice(0, NEIGHBORS_MAX)) {
      const found = await stat(join(dir, name)).catch(() => undefined);
      if (found !== undefined && missing.includes(found.ino)) return true;
    }
  }
  return false;
}
