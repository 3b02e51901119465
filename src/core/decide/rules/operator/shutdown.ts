// Decides the steps of an agent that was asked to shut down: end its job, leave /sync, stop PostgreSQL, release the
// lock and exit.
import { JOB_KINDS } from '../../../model/job-kinds.ts';
import { leaveSyncFirst } from '../../actions/leave-sync.ts';
import { awaitedVoters, plannedStop } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';

function asked(ctx: Context): boolean {
  return ctx.obs.requests.some((request) => request.kind === 'shutdown');
}

/** Rule X10. */
export function cancelJob(ctx: Context): Ruling | undefined {
  const { job } = ctx.obs;
  if (!asked(ctx) || job === undefined) return undefined;
  const { activity } = JOB_KINDS[job.job.kind];
  if (job.job.kind === 'stop' || job.cancelled)
    return { why: `shutting down: still ${activity}`, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
  return {
    why: `shutting down: cancelling the running job (${activity})`,
    steps: [{ kind: 'cancelJob', why: 'the agent is shutting down' }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule X15. */
export function leaveSync(ctx: Context): Ruling | undefined {
  if (!asked(ctx) || ctx.standby === undefined) return undefined;
  return leaveSyncFirst(ctx, 'shutting down');
}

/** Rule X20. */
export function stopServer(ctx: Context): Ruling | undefined {
  if (!asked(ctx) || ctx.obs.postgres.postmaster === undefined) return undefined;
  const checkpointFirst = ctx.primary !== undefined;
  const why = 'the agent is shutting down';
  // Waiting for a slow archiver would delay the release of the leader lock, and the cluster has no primary until then.
  const leavesArchiver = ctx.held !== undefined;
  const hold =
    ctx.primary === undefined ? {} : ({ holdsClients: true, isForced: true, awaits: awaitedVoters(ctx) } as const);
  return {
    why: 'shutting down: stopping PostgreSQL',
    steps: [plannedStop(ctx, { kind: 'stop', mode: 'fast', checkpointFirst, leavesArchiver, ...hold, why })],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule X30. */
export function releaseAndExit(ctx: Context): Ruling | undefined {
  if (!asked(ctx)) return undefined;
  const exit = { kind: 'exit', code: 0, why: 'shutdown requested' } as const;
  const disarm = ctx.obs.watchdog.kind === 'armed' ? [{ kind: 'disarmWatchdog' } as const] : [];
  if (ctx.held === undefined) return { why: 'shutting down', steps: [...disarm, exit] };
  const { control } = ctx.obs.postgres.data.kind === 'cluster' ? ctx.obs.postgres.data : { control: undefined };
  const optime = control?.state === 'shut down' ? control.checkpointLsn : undefined;
  return {
    why: 'shutting down: releasing the leader lock',
    level: 'DEBUG',
    steps: [releaseStep(ctx, ctx.held.term, optime, control?.switchLsn), ...disarm, exit],
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is shutting down and releasing the leader lock`,
        evidence: { reign: ctx.held.term },
      },
    ],
  };
}
