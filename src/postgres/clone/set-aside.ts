import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { DivergenceRecord } from '../../core/model/divergence-record.ts';
import type { Job, JobFacts } from '../../core/model/job.ts';
import { HA_ERRORS } from '../../errors/ha.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import { emptyTablespaces, forgetTablespaces } from './clone-tablespaces.ts';
import { killDataWriters } from './copy-programs.ts';
import { isEmptyDirectory } from '../data/data-directory.ts';
import { isOurs, readRecords, writeRecord } from '../rewind/divergence-archive.ts';
import { isExpendable } from '../rewind/expendable.ts';
import { fileTime } from '../../system/file-time.ts';
import { realPath } from '../control/find-postmaster.ts';
import { JobFailure, reasonOf } from '../job-failure.ts';
import { filledLinks, relink, removeAside, targetOf } from '../data/linked-directories.ts';
import type { PostgresOptions } from '../options.ts';
import { withHint } from '../problems.ts';
import { createDataDirectory } from '../data/prepare-directory.ts';
import {
  assertNoMountInside,
  beginRelocation,
  canResume,
  finishRelocation,
  nameInStateDir,
  planRelocation,
  type Relocation,
  type UndoLog,
} from '../data/relocate.ts';
import {
  clearUnfinished,
  interruptedMove,
  isMarkOutdated,
  markMoving,
  type KeptData,
  keptData,
  markKept,
  markUnfinished,
} from '../data/unfinished-mark.ts';
import { readUpgradeFile } from '../../system/upgrade-file.ts';
import { ensureDirectory, exists } from '../../system/write-file.ts';
import { assertStopped, type JobContext } from '../jobs/job-context.ts';

type SetAside = Extract<Job, { kind: 'setAside' }>;

/** How many old data directories are kept before an operator has to discard some. */
const SET_ASIDE_MAX = 3;

interface Plan {
  readonly suffix: string;
  readonly data: Relocation;
  /** The WAL directory and tablespaces outside the data directory, which would obstruct the next clone. */
  readonly links: readonly (Relocation & { readonly link: string })[];
}

/** Frees the data directory for a new copy. If a replica method has keep_data, the files stay until the clone decides. */
export async function setAside(context: JobContext, job: SetAside): Promise<JobFacts> {
  const { options } = context;
  assertStopped(context);
  await killDataWriters(context);
  if (job.work !== 'bootstrap' && (await isMarkOutdated(options))) await keepUnknownData(context);
  else if ((await interruptedMove(options)) !== undefined) await clearDataDirectory(context, job);
  else if (await staysForMethod(options, job)) await markKept(options, job);
  else {
    if (job.remove === true) await removeIfSaved(context, job);
    await clearDataDirectory(context, job);
  }
  return {};
}

/** Neither the marker nor any record describes these files, so they are moved aside or stay, but are never deleted. */
async function keepUnknownData(context: JobContext): Promise<void> {
  const { dataDir, stateDir } = context.options;
  context.options.note?.(withHint(POSTGRES_ERRORS.markerOutdated({ dataDir, stateDir })), 'WARNING');
  await clearDataDirectory(context, { work: 'diverged' });
}

/** Whether a keep_data method may overwrite the files. */
async function staysForMethod(options: PostgresOptions, job: SetAside): Promise<boolean> {
  if (job.work === 'bootstrap' || !hasKeepDataMethod(options)) return false;
  const record = await recordFor(options, job);
  return record?.mayBeAhead !== true || isExpendable(record);
}

/**
 * Deletes the data without keeping a copy, as `remove_data_directory_on_*` asks, but only if the diverged WAL is saved.
 */
async function removeIfSaved(context: JobContext, job: SetAside): Promise<void> {
  const { options } = context;
  const dataDir = realPath(options.dataDir);
  const record = await recordFor(options, job);
  // An older record describes other data.
  const isLatest = record?.id === (await readRecords(options)).at(-1)?.id;
  if (!isLatest || !isExpendable(record)) {
    options.note?.(`not deleting ${dataDir}: its diverged WAL has not been saved in full`, 'WARNING');
    return;
  }
  context.progress(`deleting the contents of ${dataDir}`);
  const { suffix, data, links } = await planFor(options, dataDir, job.work);
  const how = 'delete';
  await finish(options, { suffix, data: { ...data, how }, links: links.map((link) => ({ ...link, how })) });
  options.note?.(`deleted the contents of ${dataDir}, as remove_data_directory_on_* allows`, 'WARNING');
}

/** Sets aside files that were left in place for a keep_data method, because another method needs an empty directory. */
export async function releaseKeptData(context: JobContext): Promise<void> {
  const kept = await keptData(context.options);
  if (kept === undefined) return;
  await ((await isMarkOutdated(context.options)) ? keepUnknownData(context) : clearDataDirectory(context, kept));
}

/** Throws if the data directory could not be set aside. Changes nothing, so the server may be running. */
export async function assertCanSetAside(options: PostgresOptions): Promise<void> {
  const dataDir = realPath(options.dataDir);
  if ((await readUpgradeFile(dataDir))?.hold === 'kept') throw new JobFailure(HA_ERRORS.keptForUndo());
  if (hasKeepDataMethod(options) || (await isEmptyDirectory(dataDir))) return;
  await assertBelowLimit(options, dataDir);
  for (const path of [dataDir, ...(await filledLinks(dataDir))]) await assertNoMountInside(realPath(path));
}

function hasKeepDataMethod({ replicaMethods = [], namedMethods = {} }: PostgresOptions): boolean {
  return [...replicaMethods, ...Object.values(namedMethods)].some(
    (method) => method !== 'basebackup' && method.keepsData === true,
  );
}

async function clearDataDirectory(context: JobContext, what: KeptData): Promise<void> {
  const { options } = context;
  // If the data directory is a link, its target moves, so that the new directory is on the same disk.
  const dataDir = realPath(options.dataDir);
  if (!(await isEmptyDirectory(dataDir))) await moveAside(context, what, dataDir);
  if (what.work === 'clone') await emptyTablespaces(options);
  await forgetTablespaces(options);
  await createDataDirectory({ ...options, dataDir });
  await clearUnfinished(options);
}

async function moveAside(context: JobContext, what: KeptData, dataDir: string): Promise<void> {
  const { options } = context;
  await ensureDirectory(options.stateDir, options.runAs);
  const resumed = await resumedPlan(options, dataDir);
  // The source of an interrupted clone still has everything, so only the latest one is kept.
  if (what.work === 'clone') for (const path of (await earlierCopies(options, dataDir)).clones) await removeAside(path);
  else if (resumed === undefined) await assertBelowLimit(options, dataDir);
  const plan = resumed ?? (await planFor(options, dataDir, what.work));
  const record = await recordFor(options, what);
  const deleted = [plan.data, ...plan.links].filter(({ how }) => how === 'delete').map(({ from }) => from);
  if (deleted.length > 0 && what.work !== 'clone' && !isExpendable(record)) throw noRoom(options, deleted, record);
  context.progress(`setting ${dataDir} aside`);
  await moveAll(context, plan, record);
  await finish(options, plan);
  if (deleted.length > 0)
    options.note?.(`deleted the contents of ${deleted.join(', ')}: they could not be moved aside`, 'WARNING');
}

async function finish(options: PostgresOptions, plan: Plan): Promise<void> {
  // From here on, what remains in the data directory may be deleted, also after a crash.
  if (plan.data.how !== 'rename') await markUnfinished(options, 'clone');
  for (const part of [...plan.links, plan.data]) await finishRelocation(part);
  for (const { from } of plan.links) await ensureDirectory(from, options.runAs);
  if (plan.data.how !== 'delete')
    options.note?.(`${plan.data.from} was moved to ${plan.data.to}; remove it when it is no longer needed`);
}

/** Continues an interrupted move into the same directories, so that the data is not split. */
async function resumedPlan(options: PostgresOptions, dataDir: string): Promise<Plan | undefined> {
  const suffix = await interruptedMove(options);
  if (suffix === undefined || (await isMarkOutdated(options))) return undefined;
  const plan = await planWith(options, dataDir, 'rewind', suffix);
  const usable = await Promise.all([plan.data, ...plan.links].map((part) => canResume(part)));
  return usable.includes(false) ? undefined : plan;
}

async function planFor(options: PostgresOptions, dataDir: string, work: KeptData['work']): Promise<Plan> {
  // Patroni's name for a failed bootstrap. An existing directory of that name is never deleted to free it.
  const failed = await Promise.all(namesOf(options, dataDir).map((name) => exists(`${name}.failed`)));
  const isFirstFailure = work === 'bootstrap' && !failed.includes(true);
  const suffix = isFirstFailure ? '.failed' : `.${work}-${fileTime(options.clock.wallAt())}`;
  return planWith(options, dataDir, work, suffix);
}

async function planWith(
  options: PostgresOptions,
  dataDir: string,
  work: KeptData['work'],
  suffix: string,
): Promise<Plan> {
  const planned = await planRelocation(options, dataDir, suffix);
  const data = work === 'clone' && planned.how !== 'rename' ? { ...planned, how: 'delete' as const } : planned;
  const links: Plan['links'][number][] = [];
  for (const link of await filledLinks(dataDir)) {
    const part = await planRelocation(options, realPath(link), suffix);
    // WAL and tablespaces are of no use without their data directory.
    links.push({ ...part, link, how: data.how === 'delete' ? 'delete' : part.how });
  }
  return { suffix, data, links };
}

/** The data directory moves last, so that it stays complete until everything else has succeeded. */
async function moveAll(
  context: JobContext,
  { suffix, data, links }: Plan,
  record: DivergenceRecord | undefined,
): Promise<void> {
  const { options } = context;
  if (data.how === 'delete') return;
  const undo: UndoLog = [];
  try {
    if (record !== undefined) {
      await writeRecord(options, { ...record, setAside: data.to });
      undo.push(() => writeRecord(options, record));
    }
    // A half-moved cluster must be neither started nor deleted.
    if ([data, ...links].some(({ how }) => how === 'move')) undo.push(await markMoving(options, suffix));
    for (const part of links) {
      const target = await targetOf(part.link);
      await beginRelocation(context, part, undo);
      await relink(part.link, part.to);
      undo.push(() => relink(part.link, target));
    }
    await beginRelocation(context, data, undo);
  } catch (error) {
    for (const revert of undo.toReversed()) await revert();
    throw new JobFailure(POSTGRES_ERRORS.moveFailed({ from: data.from, to: data.to, detail: reasonOf(error) }));
  }
}

function noRoom(options: PostgresOptions, paths: readonly string[], record: DivergenceRecord | undefined): JobFailure {
  const values = { path: paths[0] ?? options.dataDir, stateDir: options.stateDir };
  return new JobFailure(
    record === undefined
      ? POSTGRES_ERRORS.noRoomToKeep(values)
      : POSTGRES_ERRORS.noRoomToKeepDiverged({ ...values, id: record.id }),
  );
}

/** The paths, without suffix, at which old data directories are kept. */
function namesOf(options: PostgresOptions, dataDir: string): readonly string[] {
  return [dataDir, nameInStateDir(options, dataDir)];
}

async function earlierCopies(options: PostgresOptions, dataDir: string) {
  const all: string[] = [];
  for (const parent of namesOf(options, dataDir).map((name) => dirname(name))) {
    const names = await readdir(parent).catch(() => []);
    all.push(...names.map((name) => join(parent, name)).filter((path) => isOurs(options, path)));
  }
  const clones = all.filter((path) => /\.clone-[0-9T-]+$/.test(path));
  return { clones, others: all.filter((path) => !clones.includes(path)) };
}

async function assertBelowLimit(options: PostgresOptions, dataDir: string): Promise<void> {
  const { others } = await earlierCopies(options, dataDir);
  if (others.length < SET_ASIDE_MAX) return;
  throw new JobFailure(POSTGRES_ERRORS.tooManySetAside({ count: others.length, paths: others.join(', ') }));
}

/**
 * The divergence record that describes this data. Discarding a record deletes the data that it names, so no other
 * record may be used.
 */
async function recordFor(options: PostgresOptions, { work, record }: KeptData): Promise<DivergenceRecord | undefined> {
  if (work === 'clone' || work === 'bootstrap') return undefined;
  // If half-moved data has a record, that record already names the destination.
  if ((await interruptedMove(options)) !== undefined) return undefined;
  const records = await readRecords(options);
  // An interrupted rewind is known only by its marker.
  return work === 'rewind'
    ? records.findLast(({ setAside: where, cause }) => where === null && cause === 'rewind')
    : records.find(({ id }) => id === record);
}
