import { constants } from 'node:fs';
import { copyFile, rename, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import type { DivergenceRecord } from '../../../core/model/divergence-record.ts';
import type { FollowTarget, Job, JobFacts } from '../../../core/model/job.ts';
import type { ControlData } from '../../../core/model/local-postgres.ts';
import { LSN_ZERO, type Lsn, lsnToText, maxLsn } from '../../../core/model/lsn.ts';
import { type Divergence, judgeDivergence, type LeaderLine, localEndOf } from '../../../core/recovery/divergence.ts';
import { serversOf } from '../../../core/topology/upstream.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { requiredControl } from '../context/required-control.ts';
import {
  archiveDir,
  newId,
  readRecords,
  removePartialCopies,
  walDirOf,
  writeRecord,
} from '../directories/divergence-archive.ts';
import { atMost } from '../../../system/deadline.ts';
import { historyFileName, historyFromText, readHistory } from '../../access/formats/history-file.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { namesOf } from './relation-names.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { replicationPlace } from '../../access/sql/sql-places.ts';
import { segmentSize, segmentsOf, type WalRange } from '../../access/formats/wal-segments.ts';
import { leaderLineOf, type UpstreamLine as Upstream } from '../../access/wal/upstream-line.ts';
import { waldumpOf } from '../../access/wal/waldump.ts';
import { summarize, WalSummary } from './wal-summary.ts';
import { ensureDirectory, exists, syncAll, syncDirectory } from '../../../system/write-file.ts';
import { assertStopped, type JobContext } from '../context/job-context.ts';
import { whyAhead } from './ahead-of-leader.ts';
import { rewindPlace } from '../context/rewind-login.ts';
import { sharesEnd } from './shares-end.ts';

type RecordDivergence = Extract<Job, { kind: 'recordDivergence' }>;

/** Diverged WAL is saved up to this size, and up to this share of the free space. */
const KEPT_BYTES_MAX = 1024 ** 3;
const KEPT_SHARE_MAX = 0.1;
const SUMMARY_MS = 60_000;
const RELATIONS_MAX = 200;

interface Fork {
  readonly timeline: number;
  readonly lsn: Lsn;
}

/**
 * Records the WAL that is about to be discarded, and saves a copy if there is room, because it may hold acknowledged
 * commits. The fork point comes from the leader's own history. A repeated job reuses its record.
 */
export async function recordDivergence(context: JobContext, job: RecordDivergence): Promise<JobFacts> {
  const { options } = context;
  assertStopped(context);
  context.progress('recording the diverged WAL');
  const file = await requiredControl(context);
  const upstream = await upstreamHistory(context, job.from);
  if (upstream.systemId !== file.control.systemId)
    throw new JobFailure(
      POSTGRES_ERRORS.foreignUpstream({
        member: job.from.member,
        theirs: upstream.systemId,
        ours: file.control.systemId,
      }),
    );
  const local = await localHistory(options.dataDir, file.control);
  const isTwice = job.from.remote === undefined && isNumberTaken(file.control, upstream);
  const verdict = isTwice
    ? await verdictByWal(context, file.control, job.from)
    : sameNumbers(verdictOf(file.control, upstream), local, upstream);
  const fork = verdict.kind === 'none' ? undefined : isTwice ? beginOf(local) : forkOf(local, upstream);
  const end = { timeline: timelineOf(file.control), lsn: endOf(file.control) };
  const ahead = verdict.kind === 'none' ? await whyAhead(context, file.control, end, upstream) : undefined;
  const found = { control: file.control, upstream, verdict, local, fork, ahead };
  const record = (await earlierRecord(context, job, found)) ?? (await newRecord(context, job, found));
  return { recorded: resultOf(record, job) };
}

function resultOf(
  { id, verdict, state, isProtected }: DivergenceRecord,
  job: RecordDivergence,
): NonNullable<JobFacts['recorded']> {
  if (state === 'held' && isProtected === true) return { id, verdict, isHeld: true, isProtected };
  return { id, verdict, isHeld: state === 'held' && job.hold };
}

function protectionOf({ protect }: RecordDivergence, isDiverged: boolean): Partial<DivergenceRecord> {
  return protect === true && isDiverged ? { state: 'held', isProtected: true, mayBeAcknowledged: true } : {};
}

/** Whether this server was shut down as a primary on a timeline with the same number as the leader's. */
function isNumberTaken(control: ControlData, upstream: Upstream): boolean {
  return control.state === 'shut down' && control.checkpointTimeline === upstream.timeline;
}

async function verdictByWal(context: JobContext, control: ControlData, from: FollowTarget): Promise<Divergence> {
  if (await sharesEnd(context, control, from)) return { kind: 'none' };
  const why = `the local shutdown checkpoint is not in the leader's WAL, although both are on timeline ${control.checkpointTimeline}`;
  return { kind: 'diverged', why, forkLsn: undefined };
}

/**
 * Two timelines with the same number are assumed to differ from their start. Returns undefined for the first timeline.
 */
function beginOf(local: readonly HistoryEntry[]): Fork | undefined {
  const before = local.at(-2);
  return before === undefined ? undefined : { timeline: before.timeline, lsn: before.lsn };
}

function verdictOf(control: ControlData, upstream: Upstream): Divergence {
  const end = localEndOf(control);
  // On the same timeline, the history files reveal nothing more.
  if (end?.position.timeline === upstream.timeline) return { kind: 'none' };
  if (end !== undefined) return judgeDivergence(end, upstream);
  return control.checkpointTimeline === upstream.timeline
    ? { kind: 'none' }
    : { kind: 'diverged', why: 'PostgreSQL was not shut down cleanly', forkLsn: undefined };
}

/**
 * Two clusters may have used the same number for different timelines. Their histories then diverge although the numbers
 * match.
 */
function sameNumbers(verdict: Divergence, local: readonly HistoryEntry[], upstream: Upstream): Divergence {
  if (verdict.kind !== 'none') return verdict;
  const own = local.at(-1)?.timeline;
  const fork = forkOf(local, upstream);
  if (fork === undefined || fork.timeline === own) return verdict;
  const why = `timeline ${own} began at a different position here than on the upstream`;
  return { kind: 'diverged', why, forkLsn: fork.lsn };
}

async function upstreamHistory(context: JobContext, from: FollowTarget): Promise<Upstream> {
  const failures: string[] = [];
  for (const server of serversOf(from.upstream)) {
    try {
      return await historyAt(context, server);
    } catch (error) {
      failures.push(reasonOf(error));
    }
  }
  throw new JobFailure(POSTGRES_ERRORS.historyUnavailable({ member: from.member, detail: failures.join('; ') }));
}

async function historyAt({ options, deadline }: JobContext, upstream: FollowTarget['upstream']): Promise<Upstream> {
  const place = replicationPlace(options, upstream);
  return withConnection(place, 'divergence', deadline, (connection) => leaderLineOf(connection, deadline));
}

/** The local history, with the current timeline added as a last entry that ends where the WAL ends. */
async function localHistory(dataDir: string, control: ControlData): Promise<readonly HistoryEntry[]> {
  const timeline = timelineOf(control);
  const rows = historyFromText((await readHistory(dataDir, timeline)) ?? '');
  return [...rows, { timeline, lsn: endOf(control), reason: '' }];
}

function timelineOf(control: ControlData): number {
  return Math.max(control.checkpointTimeline, control.minRecoveryEndTimeline);
}

function endOf({ checkpointEndLsn, checkpointLsn, minRecoveryEndLsn }: ControlData): Lsn {
  return maxLsn(checkpointEndLsn ?? checkpointLsn, minRecoveryEndLsn);
}

/** Where two histories diverge: the earlier end of their last common timeline. */
export function forkOf(local: readonly HistoryEntry[], { timeline, history }: LeaderLine): Fork | undefined {
  let fork: Fork | undefined;
  for (const [index, mine] of local.entries()) {
    // The upstream's own timeline has not ended.
    const theirs = index === history.length ? { timeline, lsn: mine.lsn } : history[index];
    if (theirs?.timeline !== mine.timeline) return fork;
    fork = { timeline: mine.timeline, lsn: mine.lsn < theirs.lsn ? mine.lsn : theirs.lsn };
    if (mine.lsn !== theirs.lsn) return fork;
  }
  return fork;
}

async function earlierRecord(
  { options }: JobContext,
  job: RecordDivergence,
  { control, fork, ahead }: Found,
): Promise<DivergenceRecord | undefined> {
  const end = lsnToText(endOf(control));
  const forkText = fork === undefined ? undefined : lsnToText(fork.lsn);
  return (await readRecords(options)).findLast(
    (record) =>
      record.systemId === control.systemId &&
      record.end === end &&
      record.fork?.lsn === forkText &&
      record.cause === job.cause &&
      (record.mayBeAhead === true) === (ahead !== undefined) &&
      record.setAside === null,
  );
}

interface Found {
  readonly control: ControlData;
  readonly upstream: Upstream;
  readonly verdict: Divergence;
  readonly local: readonly HistoryEntry[];
  readonly fork: Fork | undefined;
  /** Why the member may be ahead of the leader without having diverged. */
  readonly ahead: string | undefined;
}

async function newRecord(context: JobContext, job: RecordDivergence, found: Found): Promise<DivergenceRecord> {
  const { options } = context;
  const { control, upstream, verdict, local, fork, ahead } = found;
  const isDiverged = verdict.kind !== 'none';
  const walDir = join(options.dataDir, 'pg_wal');
  const ranges = isDiverged ? rangesAfter(local, fork) : [];
  const id = await newId(options);
  await ensureDirectory(options.stateDir, options.runAs);
  const summary = await summaryOf(context, ranges, job.from);
  // Copied just before the record is written, because a copy without a record would never be found.
  const copy = await keepWal(context, walDir, ranges, id);
  const record: DivergenceRecord = {
    id,
    member: options.memberName,
    systemId: control.systemId,
    at: options.clock.wallAt(),
    cause: job.cause,
    reason: job.reason,
    verdict: isDiverged ? 'diverged' : 'none',
    ...(ahead === undefined ? {} : { mayBeAhead: true }),
    leader: { member: job.from.member, timeline: upstream.timeline },
    timeline: local.at(-1)?.timeline ?? control.checkpointTimeline,
    fork: fork === undefined ? null : { timeline: fork.timeline, lsn: lsnToText(fork.lsn) },
    end: lsnToText(endOf(control)),
    bytes: Number(ranges.reduce((sum, { begin, end }) => sum + (end - begin), 0n)),
    mayBeAcknowledged: (isDiverged || ahead !== undefined) && job.mayBeAcknowledged,
    ...summary,
    notes: [...summary.notes, ...copy.notes, ...(ahead === undefined ? [] : [ahead])],
    kept: copy.kept,
    setAside: null,
    state: copy.isTooLarge && job.hold ? 'held' : 'recorded',
    ...protectionOf(job, isDiverged),
  };
  await writeRecord(options, record);
  logRecord(context, id, found);
  return record;
}

function logRecord({ options }: JobContext, id: string, { verdict, fork, ahead }: Found): void {
  const where =
    fork === undefined ? 'with no common ancestor' : `at ${lsnToText(fork.lsn)} on timeline ${fork.timeline}`;
  if (verdict.kind !== 'none')
    options.note?.(`the local WAL diverged from the leader ${where}; recorded as divergence ${id}`, 'WARNING');
  if (ahead !== undefined)
    options.note?.(
      `this member may have commits that the leader lacks: ${ahead}; recorded as divergence ${id}`,
      'WARNING',
    );
}

/** The local WAL ranges after the fork. */
function rangesAfter(local: readonly HistoryEntry[], fork: Fork | undefined): readonly WalRange[] {
  const begins = local.map((_, index) => local[index - 1]?.lsn ?? LSN_ZERO);
  return local
    .map(({ timeline, lsn: end }, index) => ({
      timeline,
      begin: maxLsn(begins[index] ?? LSN_ZERO, fork?.lsn ?? end),
      end,
    }))
    .filter(({ timeline, begin, end }) => timeline >= (fork?.timeline ?? 0) && begin < end);
}

interface Copy {
  readonly kept: DivergenceRecord['kept'];
  readonly isTooLarge: boolean;
  readonly notes: readonly string[];
}

const NO_COPY: Copy = { kept: null, isTooLarge: false, notes: [] };

async function keepWal(
  { options }: JobContext,
  walDir: string,
  ranges: readonly WalRange[],
  id: string,
): Promise<Copy> {
  const segmentBytes = ranges.length === 0 ? undefined : await segmentSize(walDir);
  if (segmentBytes === undefined) return NO_COPY;
  const wanted = [...new Set(ranges.flatMap((range) => segmentsOf(range, segmentBytes)))];
  const there: string[] = [];
  for (const name of wanted) if (await exists(join(walDir, name))) there.push(name);
  const sizes = await Promise.all(there.map(async (name) => (await stat(join(walDir, name))).size));
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  await removePartialCopies(options);
  const { bavail, bsize } = await statfs(options.stateDir);
  const most = Math.min(KEPT_BYTES_MAX, bavail * bsize * KEPT_SHARE_MAX);
  const missing = wanted.length - there.length;
  const notes = missing === 0 ? [] : [`${missing} of ${wanted.length} WAL segments are no longer in pg_wal`];
  if (there.length === 0) return { ...NO_COPY, notes };
  if (bytes > most) {
    const text = `${there.length} WAL segments were not saved: they need ${bytes} bytes, and the limit is ${Math.floor(most)}`;
    return { kept: null, isTooLarge: true, notes: [...notes, text] };
  }
  const directory = walDirOf(options, id);
  await copyAtomically(options, walDir, [...there, ...(await historiesOf(walDir, ranges))], directory);
  return { kept: { directory, files: there, bytes }, isTooLarge: false, notes };
}

async function historiesOf(walDir: string, ranges: readonly WalRange[]): Promise<readonly string[]> {
  const names = ranges.map(({ timeline }) => historyFileName(timeline));
  const found: string[] = [];
  for (const name of names) if (await exists(join(walDir, name))) found.push(name);
  return found;
}

/** Uses a temporary name until everything is on disk, because the original is discarded next. */
async function copyAtomically(
  options: JobContext['options'],
  walDir: string,
  files: readonly string[],
  directory: string,
): Promise<void> {
  const partial = `${directory}.partial`;
  await ensureDirectory(archiveDir(options), options.runAs);
  await ensureDirectory(partial, options.runAs);
  for (const file of files) await copyFile(join(walDir, file), join(partial, file), constants.COPYFILE_FICLONE);
  await syncAll(partial);
  await rename(partial, directory);
  await syncDirectory(archiveDir(options));
}

type Summary = Pick<DivergenceRecord, 'transactions' | 'relations' | 'notes'>;

/** A failed summary must not keep the member down, so it only adds a note to the record. */
async function summaryOf(context: JobContext, ranges: readonly WalRange[], from: FollowTarget): Promise<Summary> {
  if (ranges.length === 0) return { transactions: null, relations: [], notes: [] };
  const { options, deadline } = context;
  const summary = new WalSummary();
  const waldump = waldumpOf({ ...context, deadline: atMost(deadline, SUMMARY_MS) });
  const notes: string[] = [];
  for (const range of ranges) {
    const note = await summarize(summary, range, options.dataDir, waldump);
    if (note !== undefined) notes.push(note);
  }
  const all = summary.relations();
  if (all.length > RELATIONS_MAX) notes.push(`${all.length - RELATIONS_MAX} more relations were modified`);
  const leader = await rewindPlace(context, from.upstream);
  return {
    transactions: summary.records === 0 ? null : { committed: summary.committed, aborted: summary.aborted },
    relations: await namesOf(all.slice(0, RELATIONS_MAX), leader, deadline),
    notes,
  };
}
