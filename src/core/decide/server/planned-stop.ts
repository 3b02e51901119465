// Time limits for a planned stop. Killing a server in its shutdown checkpoint costs more recovery time than it saves.
import type { Job, StopPatience } from '../../model/job.ts';
import type { Step } from '../../model/plan.ts';
import { type Context, startJob } from '../context.ts';
import { LIMITS } from '../limits.ts';

/** As in Patroni, `primary_stop_timeout` applies only with synchronous replication. */
export function stopPatience({ config, primary }: Context): StopPatience {
  const isLimited = primary !== undefined && config.synchronousMode !== 'off' && config.primaryStopTimeoutMs > 0;
  const totalMs = isLimited ? Math.min(config.primaryStopTimeoutMs, LIMITS.slowWorkMs) : LIMITS.plannedStopMs;
  return { idleMs: LIMITS.stopMs, totalMs };
}

export function plannedStop(ctx: Context, job: Extract<Job, { kind: 'stop' }>): Step {
  const patience = stopPatience(ctx);
  return startJob(ctx, { ...job, patience }, patience.idleMs + patience.totalMs);
}
