import type { JobOutcome, RunningJob } from '../../core/model/job.ts';
import type { LocalPostgres } from '../../core/model/local-postgres.ts';
import type { Postgres } from '../../ports/postgres.ts';
import { BUDGETS } from '../budgets.ts';
import type { JobRunner } from '../jobs.ts';
import { jobHas } from '../../core/model/job-kinds.ts';

function opensForWrites(job: RunningJob | undefined): boolean {
  return jobHas(job?.job, 'opensForWrites');
}

function mayWrite(postgres: LocalPostgres): boolean {
  if (postgres.postmaster === undefined) return false;
  if (postgres.sql.kind === 'seen') return postgres.sql.value.kind === 'primary';
  return postgres.data.kind !== 'cluster' || !postgres.data.standbySignal;
}

/** Kills PostgreSQL immediately, whatever else is running. Tracks whether the server may be accepting writes. */
export class Fence {
  private readonly postgres: Postgres;
  private readonly jobs: JobRunner;
  private readonly onKilled: () => void;
  private writable = true;
  private killing: Promise<JobOutcome> | undefined;

  /** `onKilled` is called once no PostgreSQL process is left. */
  constructor(postgres: Postgres, jobs: JobRunner, onKilled: () => void = () => undefined) {
    this.postgres = postgres;
    this.jobs = jobs;
    this.onKilled = onKilled;
  }

  /** `jobBefore` was running when the observation began, so it may have opened the server for writes after it was observed. */
  noteSeen(postgres: LocalPostgres, jobBefore: RunningJob | undefined): void {
    const opening = opensForWrites(jobBefore) || opensForWrites(this.jobs.running());
    this.writable = opening || mayWrite(postgres);
  }

  noteStarted(): void {
    this.writable ||= opensForWrites(this.jobs.running());
  }

  /** Fences without waiting for a decision. A server that certainly accepts no writes keeps running. */
  onLeaseLost(): void {
    if (this.writable) void this.now();
  }

  now(): Promise<JobOutcome> {
    this.jobs.cancel();
    this.killing ??= this.kill();
    return this.killing;
  }

  private async kill(): Promise<JobOutcome> {
    const outcome = await this.postgres.kill(BUDGETS.kill);
    this.killing = undefined;
    if (outcome.kind === 'done') this.onKilled();
    return outcome;
  }
}
