// Moving the leader key to a lease of another length while PostgreSQL keeps running: after a change of the configuration, and
// before the agent is replaced (ADR 22).
import type { ClusterView } from '../../model/cluster.ts';
import type { Step } from '../../model/plan.ts';
import { EXIT_UPGRADE } from '../../model/exit-upgrade.ts';
import { type Context, type Rule, type Ruling } from '../context.ts';
import { LIMITS } from '../limits.ts';
import { takeOverAgain } from '../failover/take-over.ts';
import { unfitOf } from '../server/unfit.ts';
import { jobHas } from '../../model/job-kinds.ts';
import { isLeaseOutdated, wantedLeaseMs } from './lease-length.ts';

const LEAVE: Ruling = {
  why: 'making way for the next agent',
  steps: [{ kind: 'exit', code: EXIT_UPGRADE, why: 'PostgreSQL is left to the next agent' }],
};
const NOT_CALM = 'the leader key cannot be moved to a longer lease now; ask again once PostgreSQL and etcd answer';

function whyBusy({ obs, mem }: Context): string | undefined {
  if (obs.job !== undefined && !jobHas(obs.job.job, 'background')) return `${obs.job.job.kind} is under way`;
  return mem.switchover === undefined ? undefined : 'a switchover is under way';
}

/** The view of a reign in which nothing else goes on; undefined: the key stays on its lease. */
function calmTerm({ held, view, leader, primary, paused, obs }: Context): ClusterView | undefined {
  if (held === undefined || held.unguarded || held.failsafeSinceMs !== undefined) return undefined;
  if (primary === undefined || paused || obs.undone === 'moveKey') return undefined;
  // The move compares /sync, but not /failsafe.
  return !obs.unsettled.has('failsafe') && leader?.term === held.term ? view : undefined;
}

function moveKey(ctx: Context, view: ClusterView, leaderTtlMs: number): Step {
  return { kind: 'moveKey', takeOver: { ...takeOverAgain(ctx, view), revokes: view.leader?.term, leaderTtlMs } };
}

function refuse(requestId: number, reason: string): Ruling {
  const text = `the agent stays: ${reason}`;
  return { why: text, steps: [{ kind: 'answer', requestId, ok: false, text }], wakeInMs: LIMITS.paceMs };
}

function whyStay(ctx: Context): string | undefined {
  const busy = whyBusy(ctx);
  if (busy !== undefined) return `${busy}; ask again when that is over`;
  if (ctx.obs.watchdog.kind === 'armed')
    return 'the watchdog would reset this machine; switch over or pause the cluster first';
  const unfit = ctx.held === undefined ? undefined : unfitOf(ctx);
  return unfit && `${unfit.why}; switch over first`;
}

function makeWay(ctx: Context): Ruling | undefined {
  const { obs, held, config } = ctx;
  const request = obs.requests.find(({ kind }) => kind === 'upgrade');
  if (request === undefined) return undefined;
  const reason = whyStay(ctx);
  if (reason !== undefined) return refuse(request.id, reason);
  if (held === undefined || held.unguarded) return LEAVE;
  const view = calmTerm(ctx);
  if (view === undefined) return refuse(request.id, NOT_CALM);
  const ttlMs = Math.max(config.ttlMs, wantedLeaseMs(ctx));
  if (held.ttlMs >= ttlMs) return LEAVE;
  return {
    why: `making way for the next agent: the leader key is moved to a lease of ${ttlMs / 1000} s`,
    steps: [moveKey(ctx, view, ttlMs)],
  };
}

function resizeLease(ctx: Context): Ruling | undefined {
  const view = isLeaseOutdated(ctx) ? calmTerm(ctx) : undefined;
  if (view === undefined || whyBusy(ctx) !== undefined) return undefined;
  const ttlMs = wantedLeaseMs(ctx);
  return { why: `moving the leader lock to a lease of ${ttlMs / 1000} s`, steps: [moveKey(ctx, view, ttlMs)] };
}

export const MAKE_WAY: Rule = { id: 'X40', title: 'make way for the next agent, under a longer lease', match: makeWay };

export const RESIZE_LEASE: Rule = {
  id: 'P07',
  title: 'move the leader lock to the lease that the configuration calls for',
  match: resizeLease,
};
