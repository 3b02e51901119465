import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FollowTarget } from '../../../core/model/job.ts';
import { isEmptyDirectory } from '../../access/data/data-directory.ts';
import { hasIdentity, identityOf } from '../../access/data/directory-identity.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import { isForeignEntry } from '../../disk/look.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { JobContext } from '../context/job-context.ts';
import { clearStaleDirectories } from './stale-directories.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { ensureDirectory, exists, readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { removeTree } from '../../../system/file-tree.ts';

const ASK_MS = 5_000;
const DIRECTORIES_FILE = 'clone-tablespaces';
const ENTRIES_FILE = 'clone-entries.json';
const ENTRIES = storedFile({
  version: 1,
  schema: z.object({ names: z.array(z.string()), identities: z.record(z.string(), z.string()).optional() }),
  ifUnreadable: 'ignore',
});

/**
 * Records which WAL and tablespace directories are empty before a clone fills them. An interrupted clone leaves files
 * there that no link in the data directory points to yet, and they would block every later clone. It also records the names at the
 * top of the source's data directory, because the clone copies all of them.
 */
export async function noteTablespaces(context: JobContext, from: FollowTarget, isByUserProgram = false): Promise<void> {
  const { options, deadline } = context;
  const { tablespaces, entries } = await layoutAt(options, from, deadline).catch((error: unknown) => {
    options.note?.(`could not list the tablespaces of ${from.member}: ${reasonOf(error)}`, 'WARNING');
    return { tablespaces: [], entries: [] };
  });
  const wal = walDirectory(options.basebackupOptions);
  await clearStaleDirectories(context, wal, tablespaces);
  const empty: string[] = [];
  for (const path of [...wal, ...tablespaces]) if (await isEmptyDirectory(path)) empty.push(path);
  const identities: Record<string, string> = {};
  for (const path of empty) identities[path] = await identityOf(path, isByUserProgram);
  await ensureDirectory(options.stateDir, options.runAs);
  await ENTRIES.write(join(options.stateDir, ENTRIES_FILE), { names: entries, identities }, options.runAs);
  await writeDirectories(options, empty);
}

/** Removes a directory from the list, because it turned out to hold files that the clone did not write. */
export async function untrackTablespace(options: PostgresOptions, path: string): Promise<void> {
  await writeDirectories(
    options,
    (await notedDirectories(options)).filter((each) => each !== path),
  );
}

/** Deletes what a failed or interrupted clone left in the recorded directories. Its source still has all of it. */
export async function emptyTablespaces(options: PostgresOptions): Promise<void> {
  for (const path of await notedDirectories(options)) if (!(await isEmptyDirectory(path))) await emptyDirectory(path);
}

export async function forgetTablespaces(options: Pick<PostgresOptions, 'stateDir'>): Promise<void> {
  for (const file of [DIRECTORIES_FILE, ENTRIES_FILE]) await removeFile(join(options.stateDir, file));
}

export async function emptyDirectory(path: string, isSpared = isForeignEntry): Promise<void> {
  if (!(await exists(path))) return;
  const names = (await readdir(path)).filter((name) => !isSpared(name));
  for (const name of names) await removeTree(join(path, name));
}

async function layoutAt(
  options: PostgresOptions,
  from: FollowTarget,
  deadline: Deadline,
): Promise<{ readonly tablespaces: readonly string[]; readonly entries: readonly string[] }> {
  const place = { ...from.upstream, database: options.database, login: options.superuser };
  const limit = atMost(deadline, ASK_MS);
  const { spaces, entries } = await withConnection(place, 'tablespaces', limit, async (connection) => ({
    spaces: await connection.query(
      "SELECT pg_tablespace_location(oid) AS path FROM pg_tablespace WHERE spcname !~ '^pg_'",
      limit,
    ),
    // Without these names, an interrupted clone only keeps more files.
    entries: await connection.query("SELECT pg_ls_dir('.') AS name", limit).catch((error: unknown) => {
      options.note?.(`could not list the data directory of ${from.member}: ${reasonOf(error)}`, 'WARNING');
      return [];
    }),
  }));
  const tablespaces = spaces
    .map((row) => String(row['path']))
    .filter((path) => path.startsWith('/'))
    .map((path) => mapped(options.basebackupOptions, path));
  return { tablespaces, entries: entries.map((row) => String(row['name'])) };
}

/** The WAL directory in the arguments of initdb or pg_basebackup, if any. */
export function walDirectory(args: readonly string[]): readonly string[] {
  return valuesOf(args, '--waldir').filter((path) => path.startsWith('/'));
}

/** Applies `--tablespace-mapping=OLD=NEW`. */
export function mapped(args: readonly string[], path: string): string {
  const all = [...valuesOf(args, '--tablespace-mapping'), ...valuesOf(args, '-T')];
  return all.find((value) => value.startsWith(`${path}=`))?.slice(path.length + 1) ?? path;
}

/** Accepts both `--name=value` and `--name value`. */
function valuesOf(args: readonly string[], name: string): readonly string[] {
  return args.flatMap((arg, index) => {
    if (arg.startsWith(`${name}=`)) return [arg.slice(name.length + 1)];
    return args[index - 1] === name ? [arg] : [];
  });
}

/** Leaves out a path at which there is another directory by now. */
export async function notedDirectories({ stateDir }: PostgresOptions): Promise<readonly string[]> {
  const text = await readIfPresent(join(stateDir, DIRECTORIES_FILE));
  const { identities = {} } = (await ENTRIES.read(join(stateDir, ENTRIES_FILE))) ?? {};
  const paths: string[] = [];
  for (const path of (text ?? '').split('\0').filter((each) => each.startsWith('/'))) {
    const identity = identities[path];
    if (identity === undefined || (await hasIdentity(path, identity))) paths.push(path);
  }
  return paths;
}

/** The names at the top of the source's data directory when the clone began. */
export async function notedEntries({ stateDir }: PostgresOptions): Promise<readonly string[]> {
  return (await ENTRIES.read(join(stateDir, ENTRIES_FILE)))?.names ?? [];
}

async function writeDirectories({ stateDir, runAs }: PostgresOptions, paths: readonly string[]): Promise<void> {
  const path = join(stateDir, DIRECTORIES_FILE);
  if (paths.length === 0) return void (await removeFile(path));
  await ensureDirectory(stateDir, runAs);
  await writeFileIfChanged({ path, mode: 0o600, owner: runAs }, paths.join('\0'));
}
