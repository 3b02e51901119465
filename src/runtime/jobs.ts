// Runs long operations on PostgreSQL, one at a time. Each job has a deadline, can be cancelled, and reports its progress and
// result.
import type { FinishedJob, Job, JobOutcome, JobProgress, RunningJob } from '../core/model/job.ts';
import type { Problem } from '../errors/problem.ts';
import { RUNTIME_ERRORS } from '../errors/runtime.ts';
import { JOB_KINDS } from '../core/model/job-kinds.ts';
import type { Clock } from '../ports/clock.ts';
import type { JobControl, Postgres } from '../ports/postgres.ts';

/** A job still running this long after its cancellation is stuck. The agent exits, because any later job would run concurrently. */
const OVERRUN_MAX_MS = 60_000;
/** A grace period from when the overrun is noticed, in case the machine was suspended together with the job. */
const LAST_CHANCE_MS = 5_000;

export interface JobRunnerOptions {
  readonly postgres: Postgres;
  readonly clock: Clock;
  /** Whether etcd and the guard confirm that this member holds the leader lock in that term. */
  readonly confirm: (term: number) => Promise<boolean>;
  /** Called when a job ends. */
  readonly onChange: (reason: string) => void;
  readonly onOverrun: (problem: Problem) => void;
  /** Whether the disk is unresponsive. A job that waits for it cannot end until it responds. */
  readonly isStalled: () => boolean;
}

interface Work {
  running: RunningJob;
  onCancel: (() => void) | undefined;
}

export class JobRunner {
  private readonly options: JobRunnerOptions;
  private work: Work | undefined;
  private finished: FinishedJob | undefined;

  constructor(options: JobRunnerOptions) {
    this.options = options;
  }

  running(): RunningJob | undefined {
    return this.work?.running;
  }

  /** The last finished job, until `noted` is called for it. */
  ended(): FinishedJob | undefined {
    return this.finished;
  }

  noted(finished: FinishedJob): void {
    if (this.finished === finished) this.finished = undefined;
  }

  /** Returns false if another job is running, or if its result has not been noted yet. */
  start(job: Job, deadlineMs: number): boolean {
    if (this.work !== undefined || this.finished !== undefined) return false;
    const startedMs = this.options.clock.bootMs();
    const running: RunningJob = { job, startedMs, deadlineMs, progress: undefined, cancelled: false };
    const work: Work = { running, onCancel: undefined };
    this.work = work;
    void this.run(work);
    return true;
  }

  /** Asks the job to end soon. Its end is observed like any other. */
  cancel(): void {
    const { work } = this;
    if (work === undefined || work.running.cancelled) return;
    work.running = { ...work.running, cancelled: true };
    work.onCancel?.();
    this.watchOverrun(work);
  }

  private watchOverrun(work: Work, isLastChance = false): void {
    this.options.clock.after(isLastChance ? LAST_CHANCE_MS : OVERRUN_MAX_MS, () => {
      if (this.work !== work) return;
      if (this.options.isStalled()) this.watchOverrun(work);
      else if (!isLastChance) this.watchOverrun(work, true);
      else this.options.onOverrun(RUNTIME_ERRORS.jobStuck({ activity: JOB_KINDS[work.running.job.kind].activity }));
    });
  }

  private async run(work: Work): Promise<void> {
    const { clock, postgres } = this.options;
    const { job, deadlineMs, startedMs } = work.running;
    const cancelDeadline = clock.after(Math.max(0, deadlineMs - startedMs), () => {
      if (this.work === work) this.cancel();
    });
    const outcome: JobOutcome = await postgres.run(job, this.controlOf(work), deadlineMs);
    cancelDeadline();
    this.work = undefined;
    const wasCancelled = work.running.cancelled;
    this.finished = { job, outcome, startedMs, endedMs: clock.bootMs(), ...(wasCancelled ? { wasCancelled } : {}) };
    this.options.onChange(`job ended: ${JOB_KINDS[job.kind].activity}`);
  }

  private controlOf(work: Work): JobControl {
    const { job } = work.running;
    return {
      mayPromote: async () => {
        if (job.kind !== 'promote' || work.running.cancelled) return false;
        const confirmed = await this.options.confirm(job.term);
        return confirmed && !work.running.cancelled && this.work === work;
      },
      progress: (progress: JobProgress) => {
        if (this.work === work) work.running = { ...work.running, progress };
      },
      isCancelled: () => work.running.cancelled,
      onCancel: (listener) => {
        if (work.running.cancelled) listener();
        else work.onCancel = listener;
      },
    };
  }
}
