// Decides what happens when PostgreSQL may accept writes and the lease is missing or lost: resume the lease, re-create
// the lock, or kill the server. The guard enforces the deadline even if the agent does not run.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { RUNTIME_ERRORS } from '../../../../errors/runtime.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { GuardView } from '../../../model/observation.ts';
import type { Step } from '../../../model/plan.ts';
import { takeOverAgain } from '../../actions/take-over.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { UNKNOWN_MAP, whyNotAgain } from '../../questions/lease/failsafe.ts';
import { isolatedForMs, stopsWhileSuspended } from '../../questions/lease/isolation.ts';
import { adoptedLeaseMs } from '../../questions/lease/lease-length.ts';
import { leaseVerdict } from '../../questions/lease/verdict.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';

type ArmedGuard = Extract<GuardView, { kind: 'armed' }>;

/** The local guard is armed for the term that etcd shows under this member's name, so its lease can be resumed. */
function adoptable(ctx: Context): ArmedGuard | undefined {
  const { guard } = ctx.obs;
  if (guard.kind !== 'armed' || ctx.obs.lease.kind !== 'none') return undefined;
  if (ctx.leader === undefined || ctx.leader.name !== ctx.me) return undefined;
  // I4: only a guard that is armed for this very lease knows its deadline. The name in etcd could be that of another
  // machine.
  const same = guard.term === ctx.leader.term && guard.leaseId === ctx.leader.leaseId;
  return same && ctx.nowMs < guard.deadlineMs ? guard : undefined;
}

/** Rule F10. */
export function resumeLease(ctx: Context): Ruling | undefined {
  const guard = adoptable(ctx);
  if (guard === undefined || !ctx.mayWrite) return undefined;
  const { term, leaseId, deadlineMs } = guard;
  return {
    why: 'the local guard matches the leader lock in etcd; resuming the lease',
    level: 'DEBUG',
    steps: [{ kind: 'adoptKey', term, leaseId, deadlineMs, ttlMs: adoptedLeaseMs(ctx), unguarded: false }],
    memory: { failsafe: UNKNOWN_MAP },
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} continues as leader after an agent restart`,
        evidence: { reign: term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule F20. The guard's deadline applies until etcd shows which member holds the leader lock. */
export function waitForEtcd(ctx: Context): Ruling | undefined {
  const { guard, lease } = ctx.obs;
  if (!ctx.mayWrite || ctx.held !== undefined || ctx.view !== undefined || lease.kind !== 'none') return undefined;
  if (guard.kind !== 'armed' || ctx.nowMs >= guard.deadlineMs) return undefined;
  return {
    why: 'PostgreSQL is running under the guard of the previous agent; waiting for etcd',
    wakeInMs: LIMITS.paceMs,
  };
}

/** A primary within its lease deadline whose leader key is gone, while no other member has led since. */
function keyless(ctx: Context): { readonly held: HeldLease; readonly view: ClusterView } | undefined {
  const { held, view } = ctx;
  if (held === undefined || ctx.primary === undefined || view === undefined) return undefined;
  if (ctx.leader !== undefined || view.revision < held.term || held.unguarded) return undefined;
  return ctx.config.failsafeMode && whyNotAgain(ctx, held, view) === undefined ? { held, view } : undefined;
}

/** The lease keeper checks with etcd, and continues if the lease was ended early. */
function isKeptOn(ctx: Context): boolean {
  const verdict = leaseVerdict(ctx, ctx);
  return verdict.kind === 'renew' && verdict.failsafe?.mayOutliveLease === true;
}

/** Rule F25. The key expired in failsafe mode, or etcd ended its lease early. If it was deleted by hand, the lease keeper fences instead. */
export function recreateLock(ctx: Context): Ruling | undefined {
  const it = keyless(ctx);
  if (it === undefined) return undefined;
  const { held, view } = it;
  const { failsafeSinceMs } = held;
  if (failsafeSinceMs === undefined && !isKeptOn(ctx)) return undefined;
  if (failsafeSinceMs === undefined && held.isEnded !== true)
    return { why: 'the leader lock is gone; checking its lease in etcd', wakeInMs: LIMITS.paceMs };
  const after = failsafeSinceMs === undefined ? 'etcd ended its lease early' : 'an etcd outage';
  return {
    why: `the leader lock is gone after ${after}; acquiring it again while PostgreSQL keeps serving`,
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: takeOverAgain(ctx, view) }],
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} is acquiring the leader lock again after ${after}`,
        evidence: { reign: held.term, carriedMs: ctx.nowMs - (failsafeSinceMs ?? ctx.nowMs) },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule F28. */
export function abandonLease(ctx: Context): Ruling | undefined {
  const { config } = ctx;
  if (isolatedForMs(ctx) < config.retryTimeoutMs) return undefined;
  const problem = HA_ERRORS.leaderIsolated({ seconds: config.retryTimeoutMs / 1000 });
  const why = problem.message;
  const step = { kind: 'abandonLease', problem: RUNTIME_ERRORS.leaseAbandoned({ reason: why }) } as const;
  return { why, level: 'ERROR', problem, steps: [step], wakeInMs: LIMITS.paceMs };
}

/** How etcd shows that the lease has no leader lock any more. A lease can outlive its lock, as after a revocation. */
function lockLoss({ held, view, leader }: Context): string | undefined {
  if (held === undefined || view === undefined || view.revision < held.term) return undefined;
  if (leader?.term === held.term) return undefined;
  return leader === undefined ? 'the leader lock is gone' : `${leader.name} holds the leader lock`;
}

const END_LEASE: Step = { kind: 'abandonLease', problem: RUNTIME_ERRORS.leaderKeyChanged() };

function reasonToFence(ctx: Context): string | undefined {
  if (!ctx.mayWrite) return undefined;
  // I4: `held` ends at the deadline. A server that ran on could accept writes after another member has been promoted.
  if (ctx.held === undefined) {
    const { lease } = ctx.obs;
    return lease.kind === 'lost'
      ? `the leader lease was lost: ${lease.why}`
      : 'the server may accept writes, but this member does not hold the leader lock';
  }
  if (stopsWhileSuspended(ctx)) return 'the agent is shutting down while the postmaster is suspended';
  // I4: once the lock is known to be lost, a successor may already serve, so the deadline is not awaited.
  return lockLoss(ctx);
}

/** Rule F30. */
export function killWithoutLease(ctx: Context): Ruling | undefined {
  const why = reasonToFence(ctx);
  if (why === undefined) return undefined;
  const problem = HA_ERRORS.primaryFenced({ reason: why });
  return {
    why: problem.message,
    level: 'DEBUG',
    problem,
    steps: [...(ctx.held === undefined ? [] : [END_LEASE]), { kind: 'fence', why }],
    memory: { switchover: undefined, fencingSinceMs: ctx.mem.fencingSinceMs ?? ctx.nowMs },
    // A server that survives is killed repeatedly, but reported only once.
    events:
      ctx.mem.fencingSinceMs !== undefined
        ? []
        : [
            {
              kind: 'postgres.fenced',
              text: problem.message,
              level: 'ERROR',
              problem,
              evidence: { reign: ctx.obs.lease.kind === 'none' ? null : ctx.obs.lease.term },
            },
          ],
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule F35. Other rules start or promote PostgreSQL because the lease is valid, so it must end with its lock. A renewal would find the loss too,
 * but renewals may have stopped. After a release with an unknown outcome the lock is expected to be gone, and the release is retried.
 */
export function endLeaseWithoutLock(ctx: Context): Ruling | undefined {
  const loss = lockLoss(ctx);
  if (loss === undefined || ctx.obs.unsettled.has('release')) return undefined;
  return { why: `${loss}; ending the leader lease`, level: 'DEBUG', steps: [END_LEASE], wakeInMs: LIMITS.paceMs };
}

/** Whether etcd has been silent for longer than one renewal interval. False just after a pause of this machine. */
function isStillCutOff({ nowMs, mem }: Context): boolean {
  return nowMs - (mem.silentSinceMs ?? nowMs) > LIMITS.renewMs;
}

/** Rule F40. Once nothing can write, the lost lease is discarded. */
export function forgetLostLease(ctx: Context): Ruling | undefined {
  // I4: backends that outlive their postmaster can still write, so they must be killed before the guard is disarmed.
  const { lease } = ctx.obs;
  if (lease.kind !== 'lost' || ctx.mayWrite || !surelyWritesNothing(ctx)) return undefined;
  const { term } = lease;
  const problem = HA_ERRORS.leaderLeaseLost({ member: ctx.me, reason: lease.why });
  const event = {
    kind: 'leader.lost',
    text: problem.message,
    level: 'ERROR',
    problem,
    evidence: { reign: term, ...(isStillCutOff(ctx) && { cutOff: true }) },
  } as const;
  return {
    why: 'PostgreSQL accepts no writes; disarming the guard of the lost lease',
    level: 'DEBUG',
    steps: [{ kind: 'disarmGuard' }],
    memory: { lossReported: term },
    // This rule repeats while the guard does not answer.
    events: ctx.mem.lossReported === term ? [] : [event],
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule F50. A guard may be left armed by an unanswered request or by the previous agent, and would kill a standby needlessly. But
 * that agent may already have requested a promotion, which only killing the standby can cancel.
 */
export function disarmUnneededGuard(ctx: Context): Ruling | undefined {
  if (ctx.obs.guard.kind !== 'armed' || ctx.obs.lease.kind !== 'none' || ctx.mayWrite) return undefined;
  const disarm = { kind: 'disarmGuard' } as const;
  const why = 'the guard is armed although PostgreSQL accepts no writes';
  const { postmaster, health } = ctx.obs.postgres;
  if (postmaster === undefined && health.leftovers === 0)
    return { why: `${why}; disarming it`, steps: [disarm], wakeInMs: LIMITS.paceMs };
  const reason = `${why}; killing PostgreSQL because the previous agent may have requested a promotion`;
  return { why: reason, level: 'WARNING', steps: [{ kind: 'fence', why: reason }, disarm], wakeInMs: LIMITS.paceMs };
}
