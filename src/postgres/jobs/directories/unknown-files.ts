// Saves the files that someone else has put beside an interrupted copy, because the copy itself may be deleted.
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { fileTime } from '../../../system/file-time.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withHint } from '../../access/base/problems.ts';
import { isEmptyDirectory } from '../../access/data/data-directory.ts';
import { beginRelocation, finishRelocation, planRelocation } from '../../access/data/relocate.ts';
import { type CopyMark, copyMark, otherMarkedDirectory } from '../../access/data/unfinished-mark.ts';
import { realPath } from '../../access/processes/find-postmaster.ts';
import { isForeignEntry } from '../../disk/look.ts';
import type { JobContext } from '../context/job-context.ts';
import { notedDirectories, notedEntries } from './clone-tablespaces.ts';

/** The entries that PostgreSQL, pgBackRest or an agent creates at the top of a data directory. */
const IN_DATA_DIRECTORY = [
  /^(PG_VERSION|base|global|logs?|current_logfiles|postmaster\.(pid|opts)|(standby|recovery)\.signal)$/,
  /^pg_(commit_ts|dynshmem|log|logical|multixact|notify|replslot|serial|snapshots|stat|stat_tmp|subtrans|tblspc|twophase|wal|xact)$/,
  /^(postgresql(\.base|\.auto)?|pg_hba|pg_ident|pg_hosts)\.conf(\.backup)?$/,
  /^(backup_label|backup_manifest|tablespace_map)(\.old|\.tmp)?$/,
  /^(\.kornak.*|patroni\.dynamic\.json|backup\.manifest|.*\.pgbackrest\.tmp)$/,
];
/** The same for a tablespace, and for a WAL directory. */
const IN_LINKED_DIRECTORY = [/^PG_\d+_\d+$/, /^([0-9A-F]{8,24}(\..+)?|archive_status|summaries)$/];
const NAMES_SHOWN = 5;

/** Throws if the data directory has files, and is not the one that the marker was written for. */
export async function assertMarkedDirectory(options: PostgresOptions): Promise<void> {
  const { dataDir, stateDir } = options;
  if ((await otherMarkedDirectory(options)) !== undefined && !(await isEmptyDirectory(dataDir)))
    throw new JobFailure(POSTGRES_ERRORS.otherDirectory({ dataDir, stateDir }));
}

/** Moves everything that the marked copy cannot have written out of its directories. Throws if there is no room to keep that. */
export async function keepUnknownFiles(context: JobContext): Promise<void> {
  const { options } = context;
  await assertMarkedDirectory(options);
  const mark = await copyMark(options);
  if (mark === undefined) return;
  const dataDir = realPath(options.dataDir);
  // Only a copy that has begun can have written the source's own files, such as certificates or logs.
  const ofSource = new Set(mark.kind === 'begun' ? await notedEntries(options) : []);
  const isOfCopy = (name: string): boolean =>
    mark.kind !== 'elsewhere' && (matches(IN_DATA_DIRECTORY, name) || ofSource.has(name));
  await keepOthers(context, mark, dataDir, (name) => name === 'lost+found' || isOfCopy(name));
  for (const dir of await notedDirectories(options))
    await keepOthers(
      context,
      mark,
      realPath(dir),
      (name) => isForeignEntry(name) || matches(IN_LINKED_DIRECTORY, name),
    );
}

function matches(patterns: readonly RegExp[], name: string): boolean {
  return patterns.some((pattern) => pattern.test(name));
}

async function keepOthers(
  context: JobContext,
  mark: CopyMark,
  dir: string,
  stays: (name: string) => boolean,
): Promise<void> {
  if (await isEmptyDirectory(dir)) return;
  const unknown: string[] = [];
  for (const name of (await readdir(dir)).filter((each) => !stays(each))) {
    const isGivenUp = mark.kind === 'covered' && (await lstat(join(dir, name))).ctimeMs <= mark.atMs;
    if (!isGivenUp) unknown.push(name);
  }
  if (unknown.length > 0) await moveOut(context, dir, unknown.toSorted());
}

async function moveOut(context: JobContext, dir: string, names: readonly string[]): Promise<void> {
  const { options } = context;
  const plan = await planRelocation(options, dir, `.unknown-files-${fileTime(options.clock.wallAt())}`, names);
  const shown = [...names.slice(0, NAMES_SHOWN), ...(names.length > NAMES_SHOWN ? ['and others'] : [])].join(', ');
  if (plan.how === 'delete')
    throw new JobFailure(POSTGRES_ERRORS.unknownFilesTooLarge({ dir, names: shown, stateDir: options.stateDir }));
  await beginRelocation(context, plan, []);
  await finishRelocation(plan);
  options.note?.(withHint(POSTGRES_ERRORS.unknownFilesKept({ dir, names: shown, to: plan.to })), 'WARNING');
}
