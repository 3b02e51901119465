// Empties a directory while keeping its contents, wherever the layout of the disks allows.
import { access, constants, lstat, readdir, rename, rmdir, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { mountInTheWay, mountOf, mountPoints } from '../../../system/mount-points.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, exists, syncAll, syncDirectory } from '../../../system/write-file.ts';
import { realPath } from '../processes/find-postmaster.ts';
import { JobFailure } from '../base/job-failure.ts';
import type { PostgresOptions } from '../base/options.ts';
import { removeEntries, removeTree, type TreeEntry, walkTree } from '../../../system/file-tree.ts';

/** A copy must finish within the job's deadline, and must not fill the disk of the state directory. */
const COPY_BYTES_MAX = 512 * 1024 ** 2;
const COPY_SHARE_MAX = 0.5;

export interface Relocation {
  readonly from: string;
  readonly to: string;
  /**
   * rename: the directory itself gets a new name. move, copy: it is a mount point or its parent is not writable, so its
   * entries go to the state directory. delete: the same, but they do not fit there.
   */
  readonly how: 'rename' | 'move' | 'copy' | 'delete';
  /** Only these entries leave the directory, which is then never renamed. */
  readonly names?: readonly string[] | undefined;
}

/** Reverts the steps taken so far when run in reverse order. */
export type UndoLog = (() => Promise<void>)[];

/** The name, without suffix, under which the contents of `path` are kept in the state directory. */
export function nameInStateDir({ stateDir }: Pick<PostgresOptions, 'stateDir'>, path: string): string {
  return join(stateDir, 'set-aside', path.slice(1).replaceAll('/', '_'));
}

/** Changes nothing. Throws if the directory cannot be emptied at all. */
export async function planRelocation(
  options: PostgresOptions,
  from: string,
  suffix: string,
  names?: readonly string[],
): Promise<Relocation> {
  const mounts = await mountPoints();
  await assertNoMountInside(from);
  if (mountInTheWay(mounts, from) === undefined && (await isWritable(dirname(from))))
    return { from, to: `${from}${suffix}`, how: names === undefined ? 'rename' : 'move', names };
  const to = `${nameInStateDir(options, from)}${suffix}`;
  if (mountOf(mounts, from) === mountOf(mounts, realPath(options.stateDir))) return { from, to, how: 'move', names };
  await assertDeletable(from);
  const { bavail, bsize } = await statfs(options.stateDir);
  const limit = Math.min(COPY_BYTES_MAX, bavail * bsize * COPY_SHARE_MAX);
  return { from, to, names, how: (await sizeUpTo(await entriesOf(from, names), limit)) <= limit ? 'copy' : 'delete' };
}

export async function assertNoMountInside(path: string): Promise<void> {
  const inside = (await mountPoints()).find((mount) => mount.startsWith(`${path}/`));
  if (inside === undefined) return;
  throw new JobFailure(POSTGRES_ERRORS.mountInside({ path, mount: inside }));
}

/**
 * Throws if the agent may not delete the files in some directory below `path`, such as one that root has created. A
 * directory that cannot be renamed would otherwise be left half deleted, and fit for neither a rewind nor a clone.
 */
export async function assertDeletable(path: string): Promise<void> {
  // The directories of the databases may hold millions of files, and PostgreSQL has created them.
  const skips = ({ dirent }: TreeEntry): boolean => !dirent.isDirectory() || /^(\d+|lost\+found)$/.test(dirent.name);
  for await (const { path: dir } of walkTree(path, { skips }))
    if (!(await isWritable(dir)) && (await readdir(dir)).length > 0)
      throw new JobFailure(POSTGRES_ERRORS.undeletableInside({ path, dir }));
}

/** Whether the relocation can use its destination without overwriting what an interrupted attempt put there. */
export async function canResume({ from, to, how }: Relocation): Promise<boolean> {
  if (!(await exists(to))) return true;
  if (how !== 'move') return false;
  const moved = new Set(await readdir(to));
  return (await readdir(from)).every((name) => !moved.has(name));
}

/** The step that can be undone: afterwards the contents are at `to`, unless they are to be deleted. */
export async function beginRelocation(
  { options, deadline }: { readonly options: Pick<PostgresOptions, 'runAs'>; readonly deadline: Deadline },
  { from, to, how, names }: Relocation,
  undo: UndoLog,
): Promise<void> {
  if (how === 'delete') return;
  if (how === 'rename') return renameUndoably(from, to, undo);
  const isResumed = await exists(to);
  if (isResumed && !(await canResume({ from, to, how })))
    throw new JobFailure(POSTGRES_ERRORS.destinationExists({ path: to }));
  await ensureDirectory(to, options.runAs);
  const entries = await entriesOf(from, names);
  if (how === 'move') {
    if (!isResumed) undo.push(() => rmdir(to));
    for (const path of entries) await renameUndoably(path, to + path.slice(from.length), undo);
    return;
  }
  undo.push(() => removeTree(to));
  const args = ['--archive', `--target-directory=${to}`, '--', ...entries];
  const result = await runProgram({ program: 'cp', args, runAs: undefined, deadline });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new JobFailure(POSTGRES_ERRORS.copyFailed({ detail: programFailure('cp', result) }));
  await syncAll(to);
  await syncDirectory(dirname(to));
}

/** The step that cannot be undone: deletes what is still in the directory. */
export async function finishRelocation({ from, how, names }: Relocation): Promise<void> {
  if (how === 'rename') return;
  if (names === undefined) await removeEntries(from, ['lost+found']);
  else for (const path of await entriesOf(from, names)) await removeTree(path);
  await syncDirectory(from);
}

async function renameUndoably(from: string, to: string, undo: UndoLog): Promise<void> {
  await rename(from, to);
  undo.push(() => rename(to, from));
  await syncDirectory(dirname(to));
}

/** lost+found belongs to the file system. */
async function entriesOf(path: string, names?: readonly string[]): Promise<readonly string[]> {
  return (names ?? (await readdir(path))).filter((name) => name !== 'lost+found').map((name) => join(path, name));
}

/** Stops counting once the total exceeds `limit`. Follows no links. */
export async function sizeUpTo(paths: readonly string[], limit: number): Promise<number> {
  let bytes = 0;
  for (const path of paths) {
    const found = await lstat(path);
    bytes += found.isDirectory() ? await sizeUpTo(await entriesOf(path), limit - bytes) : found.size;
    if (bytes > limit) break;
  }
  return bytes;
}

export function isWritable(path: string): Promise<boolean> {
  return access(path, constants.W_OK).then(
    () => true,
    () => false,
  );
}
