import type { LeaseVerdict } from '../../model/plan.ts';
import type { Context } from '../context.ts';
import { failsafeCall } from '../failsafe/failsafe.ts';
import { isFailoverPossible } from '../failover/failover-possible.ts';
import { LIMITS } from '../limits.ts';
import { leadsStandby } from '../standby-cluster/remote.ts';
import { isRevocable } from '../failover/revocable.ts';
import { prefersStandby } from '../failover/rules-crash.ts';
import { betterOff, unfitOf } from '../server/unfit.ts';
import { jobHas } from '../../model/job-kinds.ts';

const RENEW: LeaseVerdict = { kind: 'renew' };

function withhold(why: string): LeaseVerdict {
  return { kind: 'withhold', why };
}

/** Whoever led in its stead would lack the same and copy the same. */
function isCopied(ctx: Context): boolean {
  return leadsStandby(ctx) && ctx.obs.job?.job.kind === 'clone';
}

/** Nobody else could lead: nothing is won by letting the lease run out. Who does not hear the store does not know that. */
function isIrreplaceable(ctx: Context): boolean {
  return ctx.view !== undefined && !isFailoverPossible(ctx);
}

function whileDown(ctx: Context): LeaseVerdict {
  // A release that does not get through must not keep the others waiting, nor the promises of the members this agent.
  if (ctx.obs.requests.some(({ kind }) => kind === 'shutdown')) return withhold('shut down: PostgreSQL is stopped');
  const since = ctx.mem.startingSinceMs ?? ctx.nowMs;
  if (ctx.mem.switchover !== undefined || isCopied(ctx)) return RENEW;
  if (ctx.nowMs - since <= Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.giveUpMs)) return RENEW;
  if (isIrreplaceable(ctx)) return RENEW;
  return withhold(`PostgreSQL is not back ${Math.round((ctx.nowMs - since) / 1000)} s after it went`);
}

/** Of no use to anybody while another member could serve: a stalled disk keeps even a kill from ending it. */
export function unfitWithhold(ctx: Context, term: number): LeaseVerdict | undefined {
  if (ctx.mem.yielding?.term === term) return withhold(ctx.mem.yielding.why);
  const unfit = ctx.config.paused ? undefined : unfitOf(ctx);
  if (unfit === undefined || (unfit.kind !== 'hung' && unfit.kind !== 'stalled')) return undefined;
  const [other] = betterOff(ctx, unfit);
  return other === undefined ? undefined : withhold(`${unfit.why}; ${other.name} is better off`);
}

/** Only promises carry the lead then: they are for a primary that serves, and would keep everybody from leading without end. */
function isKeyGone({ held, view, leader }: Context): boolean {
  if (held === undefined || view === undefined || view.revision < held.term) return false;
  return leader?.term !== held.term;
}

function whileStandby(ctx: Context, takenMs: number): LeaseVerdict {
  const isPromoting = ctx.obs.job?.job.kind === 'promote';
  if (ctx.config.standbyCluster !== undefined && !isPromoting) return RENEW;
  const bound = Math.max(LIMITS.takeUpMs, ctx.config.primaryStartTimeoutMs);
  // What is promoted receives nothing any more, so its replay has an end.
  const sinceMs = Math.max(takenMs, (isPromoting ? ctx.mem.progress?.atMs : ctx.mem.standbyLedMs) ?? 0);
  return ctx.nowMs - sinceMs <= bound ? RENEW : withhold('not promoted in time');
}

function judge(ctx: Context): LeaseVerdict {
  if (ctx.obs.lease.kind !== 'held') return withhold('no lease is held');
  // It says whose the cluster is and fences nobody.
  if (ctx.paused) return RENEW;
  const unfit = unfitWithhold(ctx, ctx.obs.lease.term);
  if (unfit !== undefined) return unfit;
  if (ctx.primary !== undefined) return RENEW;
  if (isKeyGone(ctx)) return withhold('the leader key is gone, and PostgreSQL does not serve');
  if (ctx.standby !== undefined || ctx.obs.job?.job.kind === 'promote') return whileStandby(ctx, ctx.obs.lease.takenMs);
  if (jobHas(ctx.obs.job?.job, 'keepsLease')) return RENEW;
  return whileSilent(ctx);
}

/** A recovery that is killed begins again. */
function mayRecoverOn(ctx: Context, forMs: number): boolean {
  if (ctx.nowMs - (ctx.mem.recoveringMs ?? -Infinity) > ctx.config.healthTimeoutMs) return false;
  return isIrreplaceable(ctx) || (forMs <= ctx.config.primaryStartTimeoutMs && !prefersStandby(ctx));
}

function whileSilent(ctx: Context): LeaseVerdict {
  const { postmaster, starting } = ctx.obs.postgres;
  if (postmaster === undefined || starting) return whileDown(ctx);
  const silentMs = ctx.nowMs - ctx.mem.answeredMs;
  if (silentMs <= ctx.config.healthTimeoutMs || mayRecoverOn(ctx, silentMs)) return RENEW;
  return withhold(`PostgreSQL has not answered for ${Math.round(silentMs / 1000)} s`);
}

/**
 * Whether the leader lease may be renewed by what is known of the local PostgreSQL (safety.md 1), and how without the store.
 * `after` knows what the steps of this very cycle may do to /failsafe.
 */
export function leaseVerdict(ctx: Context, after: Context): LeaseVerdict {
  const verdict = judge(ctx);
  if (verdict.kind === 'withhold') return verdict;
  const failsafe = failsafeCall(after);
  const pace = isRevocable(ctx) || ctx.config.leaderTtlMs === undefined ? { everyMs: LIMITS.renewMs } : {};
  return { ...verdict, ...pace, ...(failsafe && { failsafe }) };
}
