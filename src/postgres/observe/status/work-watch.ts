// Follows the progress of long jobs, and of a recovery that runs without a job (docs/adr/0027).
import type { Job, JobProgress } from '../../../core/model/job.ts';
import { JOB_KINDS, jobHas } from '../../../core/model/job-kinds.ts';
import type { LocalPostgres, PostmasterId, SqlStatus } from '../../../core/model/local-postgres.ts';
import { ADVANCING_MS, isWorkAdvancing, type LongWork } from '../../../core/model/long-work.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { known } from '../../../core/model/seen.ts';
import { durationText } from '../../../core/model/units.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isAlive, readProcess } from '../../../system/process-table.ts';
import { type ProcessSample, sampleProcesses, type Usage } from '../../access/processes/process-activity.ts';
import { segmentStart } from '../../access/formats/wal-segments.ts';

const SAMPLE_MS = 1_000;
const STALLED_MS = 600_000;
/** More than a server uses between two samples while it only polls for WAL. */
const SERVER_USAGE: Usage = { ticks: 3, bytes: 512 * 1024 };
const ANY_USAGE: Usage = { ticks: 1, bytes: 1 };

interface WatchedJob {
  readonly job: Job;
  readonly onStall: (problem: Problem) => void;
  programs: readonly PostmasterId[];
  progress?: JobProgress;
}

/** The WAL that crash recovery has to replay. */
interface Replay {
  readonly redoLsn: Lsn;
  readonly endLsn: Lsn;
  readonly segmentBytes: bigint;
}

type ServerState = Pick<LocalPostgres, 'postmaster' | 'starting' | 'sql'>;

export class WorkWatch {
  readonly #clock: Clock;
  readonly #sample: typeof sampleProcesses;
  #job: WatchedJob | undefined;
  #postmaster: PostmasterId | undefined;
  #isRecovering = false;
  #replayedLsn: Lsn | undefined;
  #replay: Replay | undefined;
  #samples: readonly ProcessSample[] = [];
  #segment: { readonly name: string; readonly sinceMs: number } | undefined;
  #advancedMs = -Infinity;
  /** When the current series of steps began. */
  #sinceMs = 0;
  #finished: LongWork | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock, sample: typeof sampleProcesses = sampleProcesses) {
    this.#clock = clock;
    this.#sample = sample;
  }

  /** `onStall` is called if a job that is limited by its progress has made none for too long. */
  beginJob(job: Job, onStall: WatchedJob['onStall']): void {
    if (!jobHas(job, 'serverDown')) return;
    if (jobHas(job, 'replacesData')) this.#replay = undefined;
    this.#job = { job, onStall, programs: [] };
    this.#beginStep();
  }

  noteProgram(pid: number): void {
    const program = this.#job && readProcess(pid);
    if (this.#job && program) this.#job.programs = [...this.#job.programs.filter(isAlive), program];
  }

  noteProgress(progress: JobProgress): void {
    if (this.#job === undefined) return;
    const before = this.#job.progress;
    if (before?.text !== progress.text || before.percent !== progress.percent) this.#advance();
    this.#job.progress = progress;
  }

  expectReplay(replay: Replay): void {
    this.#replay = replay;
  }

  endJob(hasSucceeded: boolean): void {
    if (this.#job === undefined) return;
    this.#endStep(hasSucceeded);
    this.#job = undefined;
  }

  /** Takes each observation, and returns the work in progress. It reads nothing, so it delays no decision. */
  consider({ postmaster, starting, sql }: ServerState): LongWork | undefined {
    const status = known(sql);
    const isRecovering =
      status === undefined ? postmaster !== undefined && (starting || this.#isRecovering) : this.#noteStatus(status);
    if (this.#job === undefined && isRecovering !== this.#isRecovering) {
      if (isRecovering) this.#beginStep();
      else this.#endStep(status !== undefined);
    }
    this.#postmaster = postmaster;
    this.#isRecovering = isRecovering;
    if (this.#job !== undefined || isRecovering) return this.#current();
    return isWorkAdvancing(this.#finished, this.#clock.bootMs()) ? this.#finished : undefined;
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** Returns whether the server is still replaying the WAL that it had at its start. */
  #noteStatus(status: SqlStatus): boolean {
    this.#replay = undefined;
    if (status.kind !== 'standby' || status.replayedAll || status.replayStall !== undefined) return false;
    if (status.replayedLsn !== this.#replayedLsn) this.#advance();
    this.#replayedLsn = status.replayedLsn;
    return true;
  }

  #current(): LongWork {
    const { job, progress } = this.#job ?? {};
    const segment = this.#segment?.name;
    const activity = job === undefined ? 'waiting for PostgreSQL' : JOB_KINDS[job.kind].activity;
    return {
      activity: segment === undefined ? (progress?.text ?? activity) : 'replaying WAL',
      percent: segment === undefined ? progress?.percent : this.#replay && percentAt(segment, this.#replay),
      segment,
      advancedMs: this.#advancedMs,
    };
  }

  #beginStep(): void {
    const nowMs = this.#clock.bootMs();
    if (nowMs - this.#advancedMs >= ADVANCING_MS) this.#sinceMs = nowMs;
    this.#segment = undefined;
    this.#advance();
    this.#cancelTimer ??= this.#clock.after(SAMPLE_MS, () => this.#look());
  }

  #endStep(hasSucceeded: boolean): void {
    if (hasSucceeded) this.#advance();
    const wasLong = this.#clock.bootMs() - this.#sinceMs >= ADVANCING_MS;
    this.#finished = hasSucceeded && wasLong ? { ...this.#current(), isDone: true } : undefined;
  }

  #advance(): void {
    this.#advancedMs = this.#clock.bootMs();
  }

  #look(): void {
    this.#cancelTimer = undefined;
    const watched = this.#job;
    if (watched === undefined && !this.#isRecovering) return;
    this.#noteSamples(this.#sample(watched?.programs ?? [], this.#postmaster));
    if (jobHas(watched?.job, 'needsProgress') && this.#clock.bootMs() - this.#advancedMs >= STALLED_MS)
      watched?.onStall(POSTGRES_ERRORS.noProgress({ duration: durationText(STALLED_MS) }));
    this.#cancelTimer = this.#clock.after(SAMPLE_MS, () => this.#look());
  }

  #noteSamples(samples: readonly ProcessSample[]): void {
    const name = samples.find(({ segment }) => segment !== undefined)?.segment;
    if (name !== undefined && name > (this.#segment?.name ?? '')) {
      this.#segment = { name, sinceMs: this.#clock.bootMs() };
      this.#advance();
    }
    if (samples.some((sample) => this.#hasWorked(sample))) this.#advance();
    this.#samples = samples;
  }

  /** A standby can reread an incomplete record forever, so its effort within one segment counts only for a while. */
  #hasWorked({ pid, role, ticks, bytes, waitsForDisk }: ProcessSample): boolean {
    if (role === 'startup' && this.#clock.bootMs() - (this.#segment?.sinceMs ?? Infinity) >= STALLED_MS) return false;
    const before = this.#samples.find((sample) => sample.pid === pid) ?? { ticks: 0, bytes: 0 };
    const least = role === 'program' ? ANY_USAGE : SERVER_USAGE;
    // The WAL check syncs nothing, so a wait without I/O is a read that hangs.
    const isSyncing = waitsForDisk && this.#job?.job.kind !== 'checkWal';
    return isSyncing || ticks - before.ticks >= least.ticks || bytes - before.bytes >= least.bytes;
  }
}

function percentAt(segment: string, { redoLsn, endLsn, segmentBytes }: Replay): number | undefined {
  const at = segmentStart(segment, segmentBytes);
  if (at >= endLsn) return undefined;
  return at <= redoLsn ? 0 : Number((100n * (at - redoLsn)) / (endLsn - redoLsn));
}
