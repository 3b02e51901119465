// Phase 6 of an election: decides whether to leave the leader lock to others, because this member is unfit, may lack
// commits, or was not the one requested.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { reindexBar } from '../../../election/reindex-bar.ts';
import { bytesBehind, clusterTimeline, isOnOldTimeline } from '../../../election/remembered.ts';
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { FailoverRequest } from '../../../model/cluster.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { sizeText } from '../../../model/units.ts';
import { acquireAsWinner } from '../../actions/take-over.ts';
import { type Context, memberOf, tagsOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { isNamed, positionOf, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { watchdogLacks } from '../../questions/lease/watchdog.ts';
import { betterOff, mayOthersLead } from '../../questions/members/could-lead.ts';
import { storageBarsStart, unfitOf } from '../../questions/server/unfit.ts';
import { isStuckAtLostFiles, leadsDespiteLoss } from '../../questions/wal/wal-state.ts';
import { isOutsider } from '../../questions/wal/outsider.ts';

/** The requested candidate, for as long as it can be expected to acquire the leader lock. */
function namedCandidate(ctx: Context, request: FailoverRequest | undefined, waitedMs: number): string | undefined {
  const name = request?.candidate;
  if (name === undefined || name === ctx.me) return name;
  const able = memberOf(ctx, name)?.data.state === 'running' && !isNeverLeader(tagsOf(ctx, name));
  return able && waitedMs < LIMITS.namedCandidateWaitMs ? name : undefined;
}

/** Promotion needs writable storage. A slow or nearly full member is better than no leader, once the others have had their turn. */
function unfitNow(ctx: Context, waitedMs: number): string | undefined {
  const bars = storageBarsStart(ctx);
  if (bars !== undefined) return `cannot become the leader: ${bars.why}`;
  const unfit = unfitOf(ctx);
  // I8: without this time limit, the cluster would have no leader if the healthier member never takes over.
  if (unfit === undefined || waitedMs >= LIMITS.unfitAsideMs) return undefined;
  const [other] = betterOff(ctx, unfit);
  return other === undefined ? undefined : `${unfit.why}; leaving the leader lock to ${other.name}, which is healthier`;
}

/** A member that acquired the leader lock only to release it would repeatedly keep the others from it. */
function unableNow(ctx: Context, waitedMs: number): string | undefined {
  const { guard } = ctx.obs;
  if (guard.kind === 'unanswered') return `cannot become the leader because the guard does not answer: ${guard.why}`;
  const unfit = unfitNow(ctx, waitedMs);
  if (unfit !== undefined) return unfit;
  const lack = watchdogLacks(ctx);
  if (lack !== undefined) return HA_ERRORS.requiredWatchdogUnusable({ reason: lack }).message;
  const leftMs = ctx.mem.standAsideUntilMs - ctx.nowMs;
  return leftMs > 0 ? `leaving the leader lock to other members for ${Math.ceil(leftMs / 1000)} s` : undefined;
}

/** Rule V60. The vote keeps the received position. A lower one would let a member without the acknowledged commits win. */
export function yieldIfWalUnreadable(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it?.standby.hasUnreadableWal !== true || mayLoseUnreplayed(ctx, it)) return undefined;
  if (it.waitedMs < LIMITS.voteWaitMs)
    return { why: 'waiting for replay to read the WAL that was received', level: 'DEBUG', wakeInMs: LIMITS.paceMs };
  const size = sizeText(it.standby.receivedLsn - it.standby.replayedLsn);
  const problem = REPLICATION_ERRORS.unreadableWalBarsPromotion({ size });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

function mayLoseUnreplayed(ctx: Context, { view, standby }: Vacant): boolean {
  const { me, config } = ctx;
  if (isStuckAtLostFiles(ctx, view)) return true;
  const request = view.failover.value;
  if (request?.candidate === me) return request.leader === undefined;
  const behind = bytesBehind(view, { timeline: standby.timeline, lsn: standby.replayedLsn });
  return syncSetOf(view).length === 0 && behind <= BigInt(config.maximumLagOnFailoverBytes);
}

/** Rule V60. */
export function yieldIfCollationDiffers(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || reindexBar(it.view, ctx.me, { kornak: ctx.obs.postgres.fitness }) === undefined)
    return undefined;
  const problem = REPLICATION_ERRORS.reindexBarsPromotion({ member: ctx.me });
  return { why: problem.message, level: 'WARNING', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V60. */
export function yieldIfUnable(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const why = it && unableNow(ctx, it.waitedMs);
  return why === undefined ? undefined : { why, wakeInMs: LIMITS.paceMs };
}

/** Rule V60. */
export function yieldToCandidate(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const named = it && namedCandidate(ctx, it.view.failover.value, it.waitedMs);
  if (named === undefined || named === ctx.me) return undefined;
  return { why: `waiting for the requested candidate, ${named}, to acquire the leader lock`, wakeInMs: LIMITS.paceMs };
}

/** Rule V60. */
export function yieldAfterSwitchover(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const isLeaving = it?.view.failover.value?.leader === ctx.me && it.waitedMs < LIMITS.switchedAwayMs;
  if (!isLeaving || !mayOthersLead(ctx)) return undefined;
  const why = 'waiting for another member to acquire the leader lock after the switchover';
  return { why, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
}

/** The election, if only a manual failover can make this member the leader. */
function asOutsider(ctx: Context): Vacant | undefined {
  const it = vacant(ctx);
  return it !== undefined && isOutsider(it.view, ctx.me) ? it : undefined;
}

function isManualCandidate(ctx: Context, { view }: Vacant): boolean {
  return isNamed(ctx, view) && view.failover.value?.leader === undefined;
}

/** Rule V65. An operator has accepted the loss of commits, and no synchronous member has taken over in time. */
export function acquireAsOutsider(ctx: Context): Ruling | undefined {
  const it = asOutsider(ctx);
  if (it === undefined || !isManualCandidate(ctx, it) || it.waitedMs < LIMITS.outsiderWaitMs) return undefined;
  const counted = currentVotes(it.view).filter((vote) => vote.name === ctx.me);
  const others = syncSetOf(it.view).filter((name) => !containsName([ctx.me], name));
  const why = `manual failover; commits that exist only on ${others.join(', ')} are lost`;
  return acquireAsWinner(ctx, it, { counted, why });
}

/** Rule V65. */
export function yieldToSyncSet(ctx: Context): Ruling | undefined {
  // I2: commits wait only for members of the sync set, so any other member could lose some by taking over.
  const it = asOutsider(ctx);
  if (it === undefined) return undefined;
  const syncSet = syncSetOf(it.view);
  const why = containsName(syncSet, ctx.me)
    ? `not acquiring the leader lock: too few of the synchronous members (${syncSet.join(', ')}) are running`
    : `not acquiring the leader lock: this member is not one of the synchronous members (${syncSet.join(', ')})`;
  if (!isManualCandidate(ctx, it)) return { why, wakeInMs: LIMITS.primaryQuietMs };
  const leftS = Math.ceil((LIMITS.outsiderWaitMs - it.waitedMs) / 1000);
  return {
    why: `${why}; the manual failover proceeds in ${leftS} s unless one of them takes over`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule V70. */
export function yieldIfLagging(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || syncSetOf(it.view).length > 0 || isNamed(ctx, it.view)) return undefined;
  const behind = bytesBehind(it.view, positionOf(it.standby));
  // I3: without this limit, an asynchronous failover could lose any amount of WAL.
  if (behind <= BigInt(ctx.config.maximumLagOnFailoverBytes) || leadsDespiteLoss(ctx)) return undefined;
  return {
    why: `not acquiring the leader lock: ${behind} bytes behind the leader's last known position, which exceeds maximum_lag_on_failover`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule V72. */
export function yieldIfOnOldTimeline(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || !ctx.config.checkTimeline || isNamed(ctx, it.view)) return undefined;
  const own = it.standby.timeline;
  const cluster = clusterTimeline(it.view);
  if (!isOnOldTimeline(ctx.me, it.view, own)) return undefined;
  return {
    why: `not acquiring the leader lock: on timeline ${own} while the cluster is on timeline ${cluster}, and check_timeline is on`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}
