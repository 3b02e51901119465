import { reasonOf } from '../../../core/basics/thrown.ts';
import type { DivergenceRecord } from '../../../core/model/divergence-record.ts';
import type { FollowTarget, Job, JobFacts } from '../../../core/model/job.ts';
import { HA_ERRORS } from '../../../errors/ha.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { emptyTablespaces, forgetTablespaces } from './clone-tablespaces.ts';
import { killDataWriters } from '../context/copy-programs.ts';
import { isEmptyDirectory } from '../../access/data/data-directory.ts';
import { readRecords, writeRecord } from './divergence-archive.ts';
import { isExpendable } from './expendable.ts';
import { fileTime } from '../../../system/file-time.ts';
import { isDenied } from '../../../system/file-tree.ts';
import { realPath } from '../../access/processes/find-postmaster.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { filledLinks, keepAsLeftover, relink, targetOf } from '../../access/data/linked-directories.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withHint } from '../../access/base/problems.ts';
import { createDataDirectory } from '../../access/data/prepare-directory.ts';
import {
  assertDeletable,
  assertNoMountInside,
  beginRelocation,
  canResume,
  finishRelocation,
  planRelocation,
  type Relocation,
  type UndoLog,
} from '../../access/data/relocate.ts';
import {
  clearUnfinished,
  interruptedMove,
  isMarkOutdated,
  markMoving,
  type KeptData,
  keptData,
  markKept,
  markUnfinished,
  unfinishedWork,
} from '../../access/data/unfinished-mark.ts';
import { readUpgradeFile } from '../../../system/upgrade-file.ts';
import { ensureDirectory, exists } from '../../../system/write-file.ts';
import { assertStopped, type JobContext } from '../context/job-context.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { Shortage } from '../../../system/disk-space.ts';
import { doesSourceAnswer, shortageBeside } from './clone-space.ts';
import { assertBelowLimit, namesOf, noteLeftovers, removeInterruptedClones } from './earlier-copies.ts';
import { assertMarkedDirectory, keepUnknownFiles } from './unknown-files.ts';
import { keepBacklog } from '../archiving/backlog-archiver.ts';

type SetAside = Extract<Job, { kind: 'setAside' }>;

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
  if (job.isConfirmed !== true) await keepUnknownFiles(context);
  if (job.work === 'diverged') await keepBacklog(context, 'replaced');
  if (job.work !== 'bootstrap' && (await isMarkOutdated(options))) await keepUnknownData(context);
  else if ((await interruptedMove(options)) !== undefined) await clearDataDirectory(context, job);
  else if (job.isConfirmed !== true && (await staysForMethod(options, job))) await markKept(options, job);
  else {
    if (job.remove === true) await removeIfSaved(context, job);
    await makeRoom(context, job, job.removeIfFull === true);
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

/** Deletes the data without keeping a copy, unless it has diverged WAL that is not saved. */
async function removeIfSaved(context: JobContext, job: SetAside): Promise<void> {
  const { options } = context;
  const dataDir = realPath(options.dataDir);
  const record = await currentRecord(options, job);
  // Nothing is known about data without a record, so only an operator can give it up.
  if (record === undefined ? job.isConfirmed === true : isExpendable(record))
    await remove(context, job, job.isConfirmed ? 'as an operator requested' : 'as remove_data_directory_on_* allows');
  else options.note?.(`not deleting ${dataDir}: its diverged WAL has not been saved in full`, 'WARNING');
}

/** If a new copy does not fit beside the data, deletes that with consent, or throws and leaves it in place. */
async function makeRoom(context: JobContext, what: KeptData, hasConsent: boolean): Promise<void> {
  const { options, deadline } = context;
  const dataDir = realPath(options.dataDir);
  if (what.work === 'clone' || what.work === 'bootstrap' || (await isEmptyDirectory(dataDir))) return;
  const { data, links } = await planFor(options, dataDir, what.work);
  const shortage = await shortageBeside(options, [data, ...links], deadline);
  if (shortage === undefined) return;
  const record = await currentRecord(options, what);
  if (record?.state !== 'discarded' && !(hasConsent && isExpendable(record))) throw noSpace(options, shortage, record);
  await remove(context, what, 'because a new copy does not fit beside them');
}

async function remove(context: JobContext, { work }: KeptData, reason: string): Promise<void> {
  const { options } = context;
  const dataDir = realPath(options.dataDir);
  context.progress(`deleting the contents of ${dataDir}`);
  const { data, links } = await planFor(options, dataDir, work);
  for (const { from, how } of [...links, data]) if (how === 'move') await assertDeletable(from);
  // From here on, what remains in the data directory may be deleted, also after a crash.
  await markUnfinished(options, 'clone');
  const leftovers: string[] = [];
  for (const part of [...links, data]) leftovers.push(...(await deleteContents(options, part)));
  const extent = leftovers.length === 0 ? 'the contents' : 'part of the contents';
  options.note?.(`deleted ${extent} of ${dataDir}, ${reason}`, 'WARNING');
  noteLeftovers(options, leftovers);
}

/** Files that the agent may not delete must not block the clone, so their directory makes way. Returns its new path, if any. */
async function deleteContents({ runAs }: PostgresOptions, { from, to, how }: Relocation): Promise<readonly string[]> {
  try {
    await finishRelocation({ from, to, how: 'delete' });
    return [];
  } catch (error) {
    if (how !== 'rename' || !isDenied(error)) throw error;
  }
  const leftover = await keepAsLeftover(from, to);
  await ensureDirectory(from, runAs);
  return [leftover];
}

function noSpace({ scope, memberName }: PostgresOptions, shortage: Shortage, record?: DivergenceRecord): JobFailure {
  const values = { ...shortage, cluster: scope, member: memberName };
  return new JobFailure(
    record === undefined || isExpendable(record)
      ? POSTGRES_ERRORS.noSpaceBeside(values)
      : POSTGRES_ERRORS.noSpaceBesideDiverged({ ...values, id: record.id }),
  );
}

/**
 * Sets aside files that were left in place for a keep_data method, because another method needs an empty directory.
 * Without room for that, they are deleted only if the source of the new copy answers.
 */
export async function releaseKeptData(context: JobContext, from?: FollowTarget): Promise<void> {
  const kept = await keptData(context.options);
  if (kept === undefined) return;
  await assertMarkedDirectory(context.options);
  if (await isMarkOutdated(context.options)) return keepUnknownData(context);
  await makeRoom(context, kept, await doesSourceAnswer(context, from));
  await clearDataDirectory(context, kept);
}

/** Throws if the data directory could not be replaced. Changes nothing, so the server may be running. */
export async function assertCanSetAside(
  options: PostgresOptions,
  removesData: boolean,
  deadline: Deadline,
): Promise<void> {
  const dataDir = realPath(options.dataDir);
  if ((await readUpgradeFile(dataDir))?.hold === 'kept') throw new JobFailure(HA_ERRORS.keptForUndo());
  if (hasKeepDataMethod(options) || (await isEmptyDirectory(dataDir))) return;
  for (const path of [dataDir, ...(await filledLinks(dataDir))]) await assertNoMountInside(realPath(path));
  if (removesData) return;
  await assertBelowLimit(options, dataDir);
  if ((await unfinishedWork(options)) === 'clone') return;
  // A running server may delete a file while it is counted. The job checks again.
  const plan = await planFor(options, dataDir, 'diverged').catch(() => undefined);
  const shortage = plan && (await shortageBeside(options, [plan.data, ...plan.links], deadline));
  if (shortage !== undefined) throw noSpace(options, shortage);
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
  if (what.work === 'clone') await removeInterruptedClones(options, dataDir);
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

/** Like `recordFor`. An older record describes other data, unless the job names it. */
async function currentRecord(options: PostgresOptions, what: KeptData): Promise<DivergenceRecord | undefined> {
  const record = await recordFor(options, what);
  const isLatest = record?.id === (await readRecords(options)).at(-1)?.id;
  return isLatest || record?.id === what.record ? record : undefined;
}
