// Makes directories acceptable to initdb, pg_basebackup, pg_rewind and the server.
import { chmod, chown, lstat, rmdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { modeAllows } from '../../../system/as-account.ts';
import { ensureDirectory, exists, removeFile, touch } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../base/options.ts';
import { isEmptyDirectory } from './data-directory.ts';
import { linksOf } from './linked-directories.ts';

const FORBIDDEN_MODE_BITS = 0o027;
const WRITE_AND_SEARCH = 0o3;

/** Creates the data directory if it is missing, and remembers that the agent did so. */
export async function createDataDirectory(options: PostgresOptions): Promise<void> {
  if (await exists(options.dataDir)) return prepareEmptyDirectory(options, options.dataDir);
  await ensureDirectory(options.dataDir, options.runAs);
  await ensureDirectory(options.stateDir, options.runAs);
  await touch(createdMarker(options));
}

/**
 * Prepares for a user's program that fills the data directory. Programs that copy a tree need the directory to be
 * missing, so an empty one that the agent created is removed. One that the operator created stays, as under Patroni.
 */
export async function leaveDataDirectoryToProgram(options: PostgresOptions): Promise<void> {
  const { dataDir, runAs } = options;
  if (runAs !== undefined && !modeAllows(runAs, dirname(dataDir), WRITE_AND_SEARCH))
    return createDataDirectory(options);
  // rmdir fails on a directory that has entries, on a mount point and on a link, all of which must stay.
  if (await exists(createdMarker(options))) await rmdir(dataDir).catch(() => undefined);
  await forgetCreatedDirectory(options);
  await prepareEmptyDirectory(options, dataDir);
}

export async function forgetCreatedDirectory(options: PostgresOptions): Promise<void> {
  await removeFile(createdMarker(options));
}

function createdMarker({ stateDir }: PostgresOptions): string {
  return join(stateDir, 'data-directory-created');
}

/** A new volume holds lost+found and belongs to root. PostgreSQL's tools accept neither. */
export async function prepareEmptyDirectory({ runAs }: PostgresOptions, path: string): Promise<void> {
  if (!(await exists(path)) || !(await isEmptyDirectory(path))) return;
  await removeEmptyLostAndFound(path);
  const found = await lstat(path);
  if (runAs !== undefined && found.isDirectory() && found.uid === 0) await chown(path, runAs.uid, runAs.gid);
}

/** The server refuses a data directory that others can access, and pg_basebackup and pg_rewind fail on root's lost+found. */
export async function prepareFilledDirectory({ dataDir, note }: PostgresOptions): Promise<void> {
  for (const path of [dataDir, ...(await linksOf(dataDir))]) await removeEmptyLostAndFound(path);
  const { mode } = await stat(dataDir);
  if ((mode & FORBIDDEN_MODE_BITS) === 0) return;
  await chmod(dataDir, 0o700);
  note?.(`changed the mode of ${dataDir} from 0${(mode & 0o777).toString(8)} to 0700, as PostgreSQL requires`);
}

/** fsck creates it again when needed. If it holds recovered files, rmdir fails and they stay. */
async function removeEmptyLostAndFound(path: string): Promise<void> {
  await rmdir(join(path, 'lost+found')).catch(() => undefined);
}
