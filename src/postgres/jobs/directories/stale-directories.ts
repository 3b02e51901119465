// WAL and tablespace directories that outlived their data directory, and would make initdb or pg_basebackup fail.
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isServerProgram } from '../../../core/model/server-program.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { fileTime } from '../../../system/file-time.ts';
import { allProcesses, executable, workingDirectory } from '../../../system/process-table.ts';
import { ensureDirectory, readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { realPath } from '../../access/processes/find-postmaster.ts';
import { isEmptyDirectory } from '../../access/data/data-directory.ts';
import { linksOf } from '../../access/data/linked-directories.ts';
import { prepareEmptyDirectory } from '../../access/data/prepare-directory.ts';
import { beginRelocation, finishRelocation, planRelocation } from '../../access/data/relocate.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { JobContext } from '../context/job-context.ts';
import type { PostgresOptions } from '../../access/base/options.ts';

const WAL_SUBDIRECTORIES = new Set(['archive_status', 'summaries', 'lost+found']);
const FORMAT = 'v1';

/** Records the targets of this member's links, which cannot be found once the data directory is lost. */
export async function rememberLinkedDirectories(options: PostgresOptions): Promise<void> {
  const targets = (await linksOf(options.dataDir)).map((link) => realPath(link));
  const file = { path: listPath(options), mode: 0o600, owner: options.runAs };
  if (targets.length === 0) await removeFile(file.path);
  else await writeFileIfChanged(file, [FORMAT, ...targets].join('\0'));
}

/** Moves old contents out of the configured WAL directories, and out of tablespaces that were this member's. Deletes nothing. */
export async function clearStaleDirectories(
  context: JobContext,
  walDirectories: readonly string[],
  tablespaces: readonly string[] = [],
): Promise<void> {
  const { options } = context;
  const [format, ...listed] = ((await readIfPresent(listPath(options))) ?? '').split('\0');
  const wasOurs = (path: string): boolean => format === FORMAT && listed.includes(path);
  for (const given of [...walDirectories, ...tablespaces]) {
    const path = realPath(given);
    if (!(await isEmptyDirectory(path))) {
      const isStale = walDirectories.includes(given)
        ? await looksLikeWal(path)
        : wasOurs(path) && (await looksLikeTablespace(path));
      if (isStale) await moveAway(context, path);
    }
    await prepareEmptyDirectory(options, path);
  }
}

async function looksLikeWal(path: string): Promise<boolean> {
  const entries = await readdir(path, { withFileTypes: true });
  return entries.every((entry) => entry.isFile() || WAL_SUBDIRECTORIES.has(entry.name));
}

async function looksLikeTablespace(path: string): Promise<boolean> {
  return (await readdir(path)).every((name) => /^PG_\d+_\d+$/.test(name) || name === 'lost+found');
}

async function moveAway(context: JobContext, path: string): Promise<void> {
  const { options } = context;
  const user = await runningClusterUsing(path);
  if (user !== undefined) throw new JobFailure(POSTGRES_ERRORS.directoryInUse({ path, dataDir: user }));
  const plan = await planRelocation(options, path, `.stale-${fileTime(options.clock.wallAt())}`);
  if (plan.how === 'delete')
    throw new JobFailure(POSTGRES_ERRORS.staleFilesTooLarge({ path, stateDir: options.stateDir }));
  await beginRelocation(context, plan, []);
  await finishRelocation(plan);
  await ensureDirectory(path, options.runAs);
  options.note?.(`moved the old contents of ${path} to ${plan.to}; delete them when they are no longer needed`);
}

async function runningClusterUsing(path: string): Promise<string | undefined> {
  const servers = allProcesses().filter(({ pid }) => isServerProgram(basename(executable(pid) ?? '')));
  for (const dataDir of new Set(servers.map(({ pid }) => workingDirectory(pid)))) {
    if (dataDir === undefined) continue;
    const used = [dataDir, join(dataDir, 'pg_wal'), ...(await linksOf(dataDir))];
    if (used.some((each) => realPath(each) === path)) return dataDir;
  }
  return undefined;
}

function listPath({ stateDir }: PostgresOptions): string {
  return join(stateDir, 'linked-directories');
}
