import { LIMITS } from '../core/decide/context/limits.ts';
import type { JobKind } from '../core/model/job.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import type { Observation } from '../core/model/observation.ts';
import type { Plan, Step, StepKind } from '../core/model/plan.ts';

const ETCD_ONLY: ReadonlySet<StepKind> = new Set(['putVote', 'withdrawVote', 'takeKey', 'releaseKey', 'writeSync']);
/** The loop only waits for these jobs, and its queries would hold up theirs on the same connection. */
const SHORT_JOBS: ReadonlySet<JobKind> = new Set(['cutOff', 'promote']);
const AGE_MAX_MS = 200;
/** A rule that polls PostgreSQL gets a new observation each time. */
const WAITING_AGE_MAX_MS = LIMITS.paceMs * 0.9;

/** A server that is down, or a standby that receives no WAL. */
function isAtRest({ postmaster, sql, health }: LocalPostgres): boolean {
  if (postmaster === undefined) return health.leftovers === 0;
  return sql.kind === 'seen' && sql.value.kind === 'standby' && sql.value.receiver === undefined;
}

function keepsObservation(step: Step, { postmaster }: LocalPostgres): boolean {
  if (step.kind === 'applySettings') return postmaster === undefined;
  return step.kind === 'startJob' ? SHORT_JOBS.has(step.job.kind) : ETCD_ONLY.has(step.kind);
}

/**
 * In a change of leader, most cycles only react to etcd or to another member, and can share one observation of PostgreSQL.
 * That equals a slow cycle, which is always possible. The promotion checks the server again.
 */
export class ElectionShortcut {
  #kept: LocalPostgres | undefined;
  #ageMaxMs = 0;
  #queriedMs = Number.NEGATIVE_INFINITY;
  #hasChanged = false;

  /** Call it when PostgreSQL reports a change, and when a job has ended. */
  noteChange(): void {
    this.#hasChanged = true;
  }

  /** Call it after a plan was executed. */
  keep({ postgres, job }: Observation, { steps }: Plan, isDone: boolean): void {
    const isUntouched =
      isDone &&
      steps.every((step) => keepsObservation(step, postgres)) &&
      (job === undefined || SHORT_JOBS.has(job.job.kind));
    this.#kept = isUntouched && isAtRest(postgres) ? postgres : undefined;
    this.#ageMaxMs = job === undefined && steps.length === 0 ? WAITING_AGE_MAX_MS : AGE_MAX_MS;
  }

  /** Call it at the start of each observation. Returns undefined if PostgreSQL must be queried. */
  take(nowMs: number): LocalPostgres | undefined {
    const kept = this.#hasChanged || nowMs - this.#queriedMs >= this.#ageMaxMs ? undefined : this.#kept;
    this.#kept = undefined;
    this.#hasChanged = false;
    if (kept === undefined) this.#queriedMs = nowMs;
    return kept;
  }
}
