import { access, constants, lstat, readdir, readFile, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { sizeUpTo } from '../../access/data/relocate.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { JobContext } from '../context/job-context.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, replaceFile, syncAll, syncDirectory } from '../../../system/write-file.ts';

/** Top-level entries of a data directory that PostgreSQL or the agent creates. */
const NOT_OWN =
  /^(PG_VERSION|base|global|log|lost\+found|pg_(?!hba|ident|hosts|.*\.conf$).*|postmaster\..*|postgresql\.auto\.conf|current_logfiles|backup_(label|manifest).*|tablespace_map.*|(standby|recovery)\.signal|promote|\.kornak.*)$/;
/** Settings, certificates and keys are small. Anything larger is not treated as configuration. */
const BYTES_MAX = 16 * 1024 * 1024;
/** Preserves owners, modes and links. */
const COPY = ['--archive', '--remove-destination'];

/**
 * Saves the operator's files, such as postgresql.base.conf, pg_hba.conf or a server key, to the state directory.
 * pg_rewind replaces them with the source's, and removes those that the source does not have.
 */
export async function saveOwnFiles(context: JobContext): Promise<void> {
  const { dataDir, runAs, note } = context.options;
  await forgetOwnFiles(context);
  // Uses a temporary name until complete. Otherwise files truncated by a full disk would be restored over good ones.
  const partial = partialOf(context);
  await ensureDirectory(partial, runAs);
  const { paths, kept } = await ownFilesIn(dataDir);
  const unreadable = await moveUnreadable(context, kept);
  const isLeft = (path: string): boolean => !unreadable.includes(path);
  for (const path of paths.filter((each) => !kept.includes(each)))
    note?.(`${path} is too large to preserve; pg_rewind will replace or remove it`, 'WARNING');
  for (const path of kept.filter(isLeft)) await makeWritable(context, path);
  await copy(context, kept.filter(isLeft), partial);
  await rename(partial, placeOf(context));
  await syncDirectory(context.options.stateDir);
  // A file that belongs to root would make pg_rewind fail halfway.
  if (runAs !== undefined)
    await run(context, 'chown', ['--recursive', '--no-dereference', `${runAs.uid}:${runAs.gid}`], paths.filter(isLeft));
}

/**
 * Moves the files that the agent may not read, such as a copy made with sudo, to the state directory, and returns their old paths.
 * PostgreSQL cannot be using them. They are not put back, because they would fail every backup.
 */
async function moveUnreadable({ options }: JobContext, paths: readonly string[]): Promise<readonly string[]> {
  const unreadable: string[] = [];
  for (const path of paths) {
    const found = await lstat(path);
    if (!found.isFile() || (await allows(path, constants.R_OK))) continue;
    const target = join(options.stateDir, `unreadable-${found.ino}-${basename(path)}`);
    await rename(path, target).catch((error: unknown) => {
      const detail = `${path} is not readable, and cannot be moved: ${reasonOf(error)}`;
      throw new JobFailure(POSTGRES_ERRORS.copyFailed({ detail }));
    });
    options.note?.(`${path} is not readable; moved it to ${target}`, 'WARNING');
    unreadable.push(path);
  }
  return unreadable;
}

/** Replaces each file that the agent may not write with its own copy, because pg_rewind would fail halfway. Throws for such a directory. */
async function makeWritable(context: JobContext, path: string): Promise<void> {
  const found = await lstat(path);
  const isWritable = await allows(path, constants.W_OK);
  if (found.isDirectory()) {
    if (!isWritable) throw new JobFailure(POSTGRES_ERRORS.copyFailed({ detail: `directory ${path} is not writable` }));
    for (const name of await readdir(path)) await makeWritable(context, join(path, name));
  } else if (found.isFile() && !isWritable) {
    // PostgreSQL refuses a key of its own account that the group can read.
    const mask = (found.mode & 0o004) === 0 ? 0o700 : 0o755;
    await replaceFile({ path, mode: (found.mode & mask) | 0o600, owner: undefined }, await readFile(path));
    context.options.note?.(`${path} is not writable; replaced it with a copy that pg_rewind can write`, 'WARNING');
  }
}

function allows(path: string, mode: number): Promise<boolean> {
  return access(path, mode).then(
    () => true,
    () => false,
  );
}

/** The operator's files in a data directory, and those of them that are small enough to preserve. */
export async function ownFilesIn(dataDir: string): Promise<{ paths: readonly string[]; kept: readonly string[] }> {
  const paths = (await readdir(dataDir)).filter((name) => !NOT_OWN.test(name)).map((name) => join(dataDir, name));
  const kept: string[] = [];
  for (const path of paths) if ((await sizeUpTo([path], BYTES_MAX)) <= BYTES_MAX) kept.push(path);
  return { paths, kept };
}

/** Restores the saved files, if any. Additional files from the source stay. */
export async function restoreOwnFiles(context: JobContext): Promise<void> {
  const place = placeOf(context);
  // Never follows a link: as root, that could expose files that the PostgreSQL user may not read.
  if ((await lstat(place).catch(() => undefined))?.isDirectory() !== true) return;
  const kept = (await readdir(place)).map((name) => join(place, name));
  await copy(context, kept, context.options.dataDir);
}

/** Flushes the copies to disk, because the originals are overwritten next. */
async function copy(context: JobContext, paths: readonly string[], dir: string): Promise<void> {
  await run(context, 'cp', [...COPY, `--target-directory=${dir}`], paths);
  for (const path of paths) await syncAll(join(dir, basename(path)));
  await syncDirectory(dir);
}

export async function forgetOwnFiles(context: JobContext): Promise<void> {
  for (const path of [partialOf(context), placeOf(context)]) await rm(path, { recursive: true, force: true });
}

function partialOf(context: JobContext): string {
  return `${placeOf(context)}.partial`;
}

function placeOf({ options }: JobContext): string {
  return join(options.stateDir, 'before-rewind');
}

async function run(
  { deadline }: JobContext,
  program: string,
  args: readonly string[],
  paths: readonly string[],
): Promise<void> {
  if (paths.length === 0) return;
  const result = await runProgram({ program, args: [...args, '--', ...paths], runAs: undefined, deadline });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new JobFailure(POSTGRES_ERRORS.copyFailed({ detail: programFailure(program, result) }));
}
