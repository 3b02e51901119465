// Time limits for a planned stop. Killing a server in its shutdown checkpoint costs more recovery time than it saves.
import type { AwaitedStandbys, Job, StopPatience } from '../../model/job.ts';
import type { Step } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import { startJob } from '../context/ruling.ts';

type Stop = Extract<Job, { kind: 'stop' }>;

/** As in Patroni, `primary_stop_timeout` applies only with synchronous replication. */
export function stopPatience({ config, primary }: Context): StopPatience {
  const isLimited = primary !== undefined && config.synchronousMode !== 'off' && config.primaryStopTimeoutMs > 0;
  const totalMs = isLimited ? Math.min(config.primaryStopTimeoutMs, LIMITS.slowWorkMs) : LIMITS.plannedStopMs;
  return { idleMs: LIMITS.stopMs, totalMs };
}

export function plannedStop(ctx: Context, job: Stop): Step {
  const patience = stopPatience(ctx);
  return startJob(ctx, { ...job, patience }, patience.idleMs + patience.totalMs);
}

/** The stop of a switchover, which waits for neither the archiver nor any standby but the candidate. */
export function stopForCandidate(
  ctx: Context,
  candidate: string,
  job: Pick<Stop, 'why' | 'holdsClients' | 'switchesWal' | 'delaysArchiver'>,
): Step {
  const awaits = { names: [candidate], idleMs: LIMITS.handOverMs };
  return plannedStop(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, leavesArchiver: true, awaits, ...job });
}

/**
 * For a stop after which a standby may take over, as one does if a restart fails. Undefined without a synchronous standby, because
 * any replica may then need the last commits.
 */
export function awaitedVoters({ view, me, held }: Context, idleMs?: number): AwaitedStandbys | undefined {
  const sync = view?.sync.value;
  return held !== undefined && sync?.leader === me && sync.voters.length > 0
    ? { names: sync.voters, idleMs }
    : undefined;
}
