import { jobHas } from '../../../model/job-kinds.ts';
import type { LeaseVerdict } from '../../../model/plan.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';
import { isRevocable } from '../election/revocable.ts';
import { prefersStandby } from '../leader/crash-choice.ts';
import { betterOff, isFailoverPossible } from '../members/could-lead.ts';
import { rejectedAgent, unfitOf } from '../server/unfit.ts';
import { failsafeCall } from './failsafe.ts';

const RENEW: LeaseVerdict = { kind: 'renew' };

function withhold(why: string): LeaseVerdict {
  return { kind: 'withhold', why };
}

/** Any other standby leader would have to take the same base backup. */
function isStandbyLeaderCloning(ctx: Context): boolean {
  return leadsStandby(ctx) && ctx.obs.job?.job.kind === 'clone';
}

/** No other member could lead, so letting the lease expire gains nothing. That cannot be known while etcd is unreachable. */
function isIrreplaceable(ctx: Context): boolean {
  return ctx.view !== undefined && !isFailoverPossible(ctx);
}

function whileDown(ctx: Context): LeaseVerdict {
  // If the release fails, the lease must not keep other members waiting, and failsafe grants must not keep this agent running.
  if (ctx.obs.requests.some(({ kind }) => kind === 'shutdown'))
    return { kind: 'withhold', why: 'the agent is shutting down and PostgreSQL is stopped', isPlanned: true };
  const since = ctx.mem.startingSinceMs ?? ctx.nowMs;
  if (ctx.mem.switchover !== undefined || isStandbyLeaderCloning(ctx)) return RENEW;
  if (ctx.nowMs - since <= Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.giveUpMs)) return RENEW;
  if (isIrreplaceable(ctx)) return RENEW;
  return withhold(`PostgreSQL has been down for ${Math.round((ctx.nowMs - since) / 1000)} s`);
}

/** Stops renewing for an unusable primary while another member could serve. On a stalled disk, even SIGKILL cannot stop it. */
export function unfitWithhold(ctx: Context, term: number): LeaseVerdict | undefined {
  if (ctx.mem.yielding?.term === term) return withhold(ctx.mem.yielding.why);
  const unfit = ctx.config.paused ? undefined : unfitOf(ctx);
  if (unfit === undefined || (unfit.kind !== 'hung' && unfit.kind !== 'stalled')) return undefined;
  const [other] = betterOff(ctx, unfit);
  // I8: if this leader kept renewing, a server that cannot serve would keep the lock from a member that can.
  return other === undefined ? undefined : withhold(`${unfit.why}; ${other.name} is healthier`);
}

/** Only failsafe grants extend leadership then. Without a serving primary they would block every election indefinitely. */
function isKeyGone({ held, view, leader }: Context): boolean {
  if (held === undefined || view === undefined || view.revision < held.term) return false;
  return leader?.term !== held.term;
}

/** Rule L37 has restarted the standby, which replays its WAL before the promotion begins. */
function isRestartedWinner({ mem: { electedWith }, held }: Context): boolean {
  return electedWith !== undefined && electedWith.term === held?.term;
}

function whileStandby(ctx: Context, takenMs: number): LeaseVerdict {
  const isPromoting = ctx.obs.job?.job.kind === 'promote';
  if (ctx.config.standbyCluster !== undefined && !isPromoting) return RENEW;
  const bound = Math.max(LIMITS.takeUpMs, ctx.config.primaryStartTimeoutMs);
  // A server that is being promoted receives no more WAL, so its replay is finite.
  const sinceMs = Math.max(
    takenMs,
    (isPromoting || isRestartedWinner(ctx) ? ctx.mem.progress?.atMs : ctx.mem.standbyLedMs) ?? 0,
  );
  return ctx.nowMs - sinceMs <= bound ? RENEW : withhold('PostgreSQL was not promoted in time');
}

function judge(ctx: Context): LeaseVerdict {
  if (ctx.obs.lease.kind !== 'held') return withhold('no lease is held');
  // I9: in maintenance mode the lease only identifies the leader, so the server's state must not end it.
  if (ctx.paused) return RENEW;
  const unfit = unfitWithhold(ctx, ctx.obs.lease.term);
  if (unfit !== undefined) return unfit;
  if (ctx.primary !== undefined) return RENEW;
  if (isKeyGone(ctx)) return withhold('the leader lock is gone, and PostgreSQL is not serving');
  if (ctx.standby !== undefined || ctx.obs.job?.job.kind === 'promote') return whileStandby(ctx, ctx.obs.lease.takenMs);
  if (jobHas(ctx.obs.job?.job, 'keepsLease')) return RENEW;
  return whileSilent(ctx);
}

/** Crash recovery that makes progress may continue, because it would start from the beginning if killed. */
function mayContinueRecovery(ctx: Context, forMs: number): boolean {
  if (ctx.nowMs - (ctx.mem.recoveringMs ?? -Infinity) > ctx.config.healthTimeoutMs) return false;
  return isIrreplaceable(ctx) || (forMs <= ctx.config.primaryStartTimeoutMs && !prefersStandby(ctx));
}

function whileSilent(ctx: Context): LeaseVerdict {
  const { postmaster, starting, health } = ctx.obs.postgres;
  if (postmaster === undefined || starting) return whileDown(ctx);
  const silentMs = ctx.nowMs - ctx.mem.answeredMs;
  if (silentMs <= ctx.config.healthTimeoutMs || mayContinueRecovery(ctx, silentMs)) return RENEW;
  const rejected = rejectedAgent(ctx);
  if (rejected !== undefined && betterOff(ctx, rejected).length === 0) return RENEW;
  const { refusal } = health.server;
  const seconds = Math.round(silentMs / 1000);
  if (refusal !== undefined) return withhold(`PostgreSQL has failed its health checks for ${seconds} s: ${refusal}`);
  return withhold(`PostgreSQL has not answered for ${seconds} s`);
}

/**
 * Whether the state of the local PostgreSQL allows renewing the leader lease (docs/internals/safety.md), and how to
 * continue in failsafe mode. `after` includes what the steps of this cycle may write to /failsafe.
 */
export function leaseVerdict(ctx: Context, after: Context): LeaseVerdict {
  const verdict = judge(ctx);
  if (verdict.kind === 'withhold') return verdict;
  const failsafe = failsafeCall(after);
  const pace = isRevocable(ctx) || ctx.config.leaderTtlMs === undefined ? { everyMs: LIMITS.renewMs } : {};
  return { ...verdict, ...pace, ...(failsafe && { failsafe }) };
}
