// Decides how a member leaves maintenance mode: the lease is renewed and the guard is armed before the maintenance
// marker is deleted.
import { hasPatroniLedBeyond } from '../../../election/remembered.ts';
import type { UnguardedMark } from '../../../model/cluster.ts';
import type { Step } from '../../../model/plan.ts';
import { syncOfPrimary, takeOverOf } from '../../actions/take-over.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { isStandbyClusterTerm } from '../../context/standby-cluster.ts';
import { UNKNOWN_MAP } from '../../questions/lease/failsafe.ts';
import { adoptedLeaseMs } from '../../questions/lease/lease-length.ts';
import { isSystemId, localSystemId } from '../../questions/server/system-id.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';

/**
 * This member's marker, or else the one that its data directory got before a rename. The address shows that no other server has taken
 * that name since.
 */
function markOfData({ mark, view, obs: { postgres, self } }: Context): UnguardedMark | undefined {
  return mark ?? view?.unguarded.find(({ name, connUrl }) => name === postgres.pausedAs && connUrl === self.connUrl);
}

function clearing({ view }: Context, { name, revision }: UnguardedMark): Step {
  return { kind: 'clearUnguarded', name, revision, configRevision: view?.config.revision ?? 0 };
}

/** Rule Y05. The marker says that this member may accept writes, and it no longer can. */
export function clearIdleMarker(ctx: Context): Ruling | undefined {
  const mark = markOfData(ctx);
  if (mark === undefined || !surelyWritesNothing(ctx)) return undefined;
  if (ctx.held?.unguarded === true && (ctx.paused || ctx.config.standbyCluster === undefined)) return undefined;
  return {
    why: 'PostgreSQL accepts no writes; clearing the maintenance marker',
    steps: [clearing(ctx, mark)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Y85. */
export function armGuardAgain(ctx: Context): Ruling | undefined {
  if (ctx.paused || ctx.held?.unguarded !== true) return undefined;
  // A standby leader needs no guard, because it is promoted only in a new term.
  const isStandbyTerm = isStandbyClusterTerm(ctx);
  if (isStandbyTerm && surelyWritesNothing(ctx)) return undefined;
  const cause = isStandbyTerm ? 'PostgreSQL was promoted by hand' : 'maintenance mode has ended';
  return {
    why: `${cause}; renewing the lease and arming the guard`,
    steps: [{ kind: 'armGuard', term: ctx.held.term }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Y86. */
export function clearGuardedMarker(ctx: Context): Ruling | undefined {
  const { guard } = ctx.obs;
  const mark = markOfData(ctx);
  if (ctx.paused || mark === undefined || ctx.held === undefined || ctx.held.unguarded) return undefined;
  // I9: if the marker were deleted first, the others would count on a guard that is not armed.
  if (guard.kind !== 'armed' || guard.term !== ctx.held.term) return undefined;
  return {
    why: 'the guard is armed; clearing the maintenance marker',
    level: 'DEBUG',
    steps: [clearing(ctx, mark)],
    events:
      mark.name === ctx.me
        ? [{ kind: 'cluster.resumed', text: `${ctx.me} continues as leader, and its guard is armed again` }]
        : [],
    wakeInMs: LIMITS.paceMs,
  };
}

/** A primary that lost its lease in maintenance mode and was not replaced, because its marker kept the others from taking over. */
function returning(ctx: Context): boolean {
  const { view, obs } = ctx;
  if (ctx.paused || view === undefined || ctx.primary === undefined || ctx.mark === undefined) return false;
  if (hasPatroniLedBeyond(view, ctx.primary.timeline)) return false;
  return obs.lease.kind === 'none' && obs.guard.kind !== 'armed' && view.term.value?.name === ctx.me;
}

/** Rule Y87. */
export function resumeLease(ctx: Context): Ruling | undefined {
  const { leader } = ctx;
  if (!returning(ctx) || leader?.name !== ctx.me || leader.leaseId === undefined) return undefined;
  const { term, leaseId } = leader;
  const ttlMs = adoptedLeaseMs(ctx);
  return {
    why: 'maintenance mode has ended and this member holds the leader lock; resuming the lease',
    steps: [{ kind: 'adoptKey', term, leaseId, ttlMs, deadlineMs: ctx.nowMs + ttlMs, unguarded: true }],
    memory: { failsafe: UNKNOWN_MAP },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Y88. */
export function acquireLockAgain(ctx: Context): Ruling | undefined {
  const { view } = ctx;
  if (!returning(ctx) || view === undefined || ctx.leader !== undefined) return undefined;
  const theirs = view.initialize.value;
  if (isSystemId(theirs) && theirs !== localSystemId(ctx)) return undefined;
  return {
    why: 'maintenance mode has ended and no other member has led since; acquiring the leader lock',
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: { ...takeOverOf(ctx, view), sync: syncOfPrimary(ctx, view) } }],
    events: [{ kind: 'leader.acquired', text: `${ctx.me} is acquiring the leader lock again after maintenance mode` }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Y89. The marker existed when etcd was last reachable, and only this member deletes it. */
export function waitForEtcd(ctx: Context): Ruling | undefined {
  const { lease, guard, postgres } = ctx.obs;
  if (ctx.paused || ctx.view !== undefined || !ctx.mayWrite || !postgres.pauseNoted) return undefined;
  if (lease.kind !== 'none' || guard.kind === 'armed') return undefined;
  return {
    why: 'etcd is unreachable; continuing as primary because the maintenance marker prevents a failover',
    level: 'WARNING',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule Y95. The pause file stays while this primary is unguarded, for an agent that starts while etcd is unreachable. */
export function forgetPause(ctx: Context): Ruling | undefined {
  if (ctx.paused || ctx.view === undefined || !ctx.obs.postgres.pauseNoted || markOfData(ctx) !== undefined)
    return undefined;
  // A failing disk must not block all other work.
  if (ctx.obs.undone === 'notePause') return undefined;
  return {
    why: 'maintenance mode has ended; removing its record from the state directory',
    steps: [{ kind: 'notePause', paused: false }],
    wakeInMs: LIMITS.paceMs,
  };
}
