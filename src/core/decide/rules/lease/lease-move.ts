// Decides when the leader key moves to a lease of another length while PostgreSQL keeps running: after a change of the
// configuration, and before the agent is replaced (ADR 22).
import type { ClusterView } from '../../../model/cluster.ts';
import { EXIT_UPGRADE } from '../../../model/exit-upgrade.ts';
import { JOB_KINDS, jobHas } from '../../../model/job-kinds.ts';
import type { Step } from '../../../model/plan.ts';
import { takeOverAgain } from '../../actions/take-over.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { isLeaseOutdated, wantedLeaseMs } from '../../questions/lease/lease-length.ts';
import { unfitOf } from '../../questions/server/unfit.ts';

const EXIT: Ruling = {
  why: 'exiting for an agent upgrade',
  steps: [{ kind: 'exit', code: EXIT_UPGRADE, why: 'PostgreSQL keeps running for the next agent' }],
};
const CANNOT_EXTEND =
  'the leader lock cannot be moved to a longer lease now; try again when PostgreSQL and etcd are reachable';

function whyBusy({ obs, mem }: Context): string | undefined {
  if (obs.job !== undefined && !jobHas(obs.job.job, 'background'))
    return `the agent is ${JOB_KINDS[obs.job.job.kind].activity}`;
  return mem.switchover === undefined ? undefined : 'a switchover is in progress';
}

/** The cluster view, if the term is stable enough to move the leader key to another lease. */
function stableView({ held, view, leader, primary, paused, obs }: Context): ClusterView | undefined {
  if (held === undefined || held.unguarded || held.failsafeSinceMs !== undefined) return undefined;
  if (primary === undefined || paused || obs.undone === 'moveKey') return undefined;
  // The move compares /sync, but not /failsafe.
  return !obs.unsettled.has('failsafe') && leader?.term === held.term ? view : undefined;
}

function moveKey(ctx: Context, view: ClusterView, leaderTtlMs: number): Step {
  return { kind: 'moveKey', takeOver: { ...takeOverAgain(ctx, view), revokes: view.leader?.term, leaderTtlMs } };
}

function refuse(requestId: number, reason: string): Ruling {
  const text = `agent upgrade refused: ${reason}`;
  return {
    why: text,
    level: 'DEBUG',
    steps: [{ kind: 'answer', requestId, ok: false, text }],
    wakeInMs: LIMITS.paceMs,
  };
}

function whyRefuse(ctx: Context): string | undefined {
  const busy = whyBusy(ctx);
  if (busy !== undefined) return `${busy}; try again when that has finished`;
  if (ctx.obs.watchdog.kind === 'armed')
    return 'the watchdog would reset this machine; switch over or pause the cluster first';
  const unfit = ctx.held === undefined ? undefined : unfitOf(ctx);
  return unfit && `${unfit.why}; switch over first`;
}

/** Rule X40. */
export function prepareUpgrade(ctx: Context): Ruling | undefined {
  const { obs, held, config } = ctx;
  const request = obs.requests.find(({ kind }) => kind === 'upgrade');
  if (request === undefined) return undefined;
  const reason = whyRefuse(ctx);
  if (reason !== undefined) return refuse(request.id, reason);
  if (held === undefined || held.unguarded) return EXIT;
  const view = stableView(ctx);
  if (view === undefined) return refuse(request.id, CANNOT_EXTEND);
  const ttlMs = Math.max(config.ttlMs, wantedLeaseMs(ctx));
  if (held.ttlMs >= ttlMs) return EXIT;
  return {
    why: `preparing an agent upgrade: moving the leader lock to a lease of ${ttlMs / 1000} s`,
    steps: [moveKey(ctx, view, ttlMs)],
  };
}

/** Rule P07. */
export function resizeLease(ctx: Context): Ruling | undefined {
  const view = isLeaseOutdated(ctx) ? stableView(ctx) : undefined;
  if (view === undefined || whyBusy(ctx) !== undefined) return undefined;
  const ttlMs = wantedLeaseMs(ctx);
  return { why: `moving the leader lock to a lease of ${ttlMs / 1000} s`, steps: [moveKey(ctx, view, ttlMs)] };
}
