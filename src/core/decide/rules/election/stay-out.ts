// Phase 1 of an election: decides whether this standby stays out of it for now. It then keeps its upstream, and does
// not vote.
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { boundMs } from '../../questions/election/grants.ts';
import { areOldGrantsVoid, deferralMs, isHandedOver } from '../../questions/election/handover.ts';
import { vacant, type Vacant } from '../../questions/election/vacant.ts';

/** Rule V02. The leader may be alive and rely on the grant, so replication from it also continues. */
export function keepGrant(ctx: Context): Ruling | undefined {
  if (ctx.view === undefined || ctx.leader !== undefined || ctx.held !== undefined || ctx.standby === undefined)
    return undefined;
  // I1: the leader may have extended its deadline on this grant. It could acknowledge asynchronous commits beside a
  // successor that was elected now.
  const leftMs = boundMs(ctx);
  const { grant } = ctx.obs;
  if (leftMs === 0 || (grant.kind === 'unread' && areOldGrantsVoid(ctx))) return undefined;
  const cause =
    grant.kind === 'given'
      ? `${grant.leader} has a failsafe grant from this member`
      : 'the previous agent may have given a failsafe grant';
  return {
    why: `the leader lock is free, but ${cause}; staying out of the election for ${Math.ceil(leftMs / 1000)} s`,
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}

function mayBeAlive({ obs }: Context, { view, suspicion }: Vacant): boolean {
  // A leader is suspected only if no WAL arrives from it.
  return suspicion === undefined && view.failover.value?.candidate === undefined && obs.vacancy?.manner !== 'released';
}

/**
 * Rule V05. `primary_race_backoff`: if WAL still arrives, the leader is alive and has only lost its lock. Without that evidence
 * there is no reason to wait.
 */
export function awaitBackoff(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const { primaryRaceBackoffMs, paused } = ctx.config;
  if (it === undefined || paused || it.waitedMs >= primaryRaceBackoffMs || !mayBeAlive(ctx, it)) return undefined;
  const { received } = ctx.mem;
  const isMoving = received !== undefined && ctx.nowMs - received.movedMs < LIMITS.streamingMs;
  if (!isMoving || it.standby.receiver?.status !== 'streaming') return undefined;
  return { why: 'wal position moved since last heart beat loop', wakeInMs: LIMITS.paceMs };
}

/** A requested candidate needs other votes only for a quorum, and votes from outside /sync are never counted. */
function isVoteNeeded(view: ClusterView, me: string): boolean {
  const candidate = view.failover.value?.candidate;
  if (candidate !== undefined) return candidate === me || view.sync.value.quorum > 0;
  const syncSet = syncSetOf(view);
  return syncSet.length === 0 || containsName(syncSet, me);
}

/** Rule V08. A member that has not voted can follow the successor with one reload, and without a write to etcd. */
export function leaveToSuccessor(ctx: Context): Ruling | undefined {
  const it = isHandedOver(ctx) ? vacant(ctx) : undefined;
  if (it === undefined || it.standby.receiver?.status === 'streaming' || isVoteNeeded(it.view, ctx.me))
    return undefined;
  const wakeInMs = deferralMs(ctx, it.sinceMs);
  if (wakeInMs === 0) return undefined;
  return { why: 'the leader lock was released; waiting for the successor to acquire it', level: 'DEBUG', wakeInMs };
}
