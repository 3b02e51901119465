// Decides what a running standby does while another member has the leader lock: withdraw its vote, choose its upstream,
// reconnect, and keep its settings and slots current.
import { containsName } from '../../../election/sync-set.ts';
import { holdsCommits } from '../../../model/alone.ts';
import type { FollowTarget } from '../../../model/job.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import { judgeDivergence } from '../../../recovery/divergence.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import { resumePausedReplay } from '../../actions/paused-replay.ts';
import { hasNewSettings, settingsGiven, settingsWith } from '../../actions/settings.ts';
import { cutOffForElection, voteWithdrawal } from '../../actions/voting.ts';
import { type Context, isTagged, leaderServes, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { allowsHandover, deferralMs } from '../../questions/election/handover.ts';
import { expectsLockAfterCrash } from '../../questions/election/may-win.ts';
import { isLeaderStandby, leaderLine } from '../../questions/replica/leader-line.ts';
import { recordedHere } from '../../questions/replica/repair-source.ts';
import { hasUncheckedWal, receivesOlderTimeline } from '../../questions/replica/unchecked-wal.ts';
import { type Following, following, targetToFollow } from '../../questions/replica/whom-to-follow.ts';
import { dueOf } from '../../questions/switchover/due.ts';
import { expectedStandbys } from '../../questions/switchover/next-standbys.ts';
import { slotTask } from '../../tasks/slot-tasks.ts';

/** Rule R10. */
export function withdrawVote(ctx: Context): Ruling | undefined {
  return voteWithdrawal(ctx);
}

/** The leader has acquired the lock and is not promoted yet, and this member receives no WAL. */
function awaitingPromotion(ctx: Context): Following | undefined {
  const it = following(ctx);
  if (it === undefined || it.standby.receiver !== undefined || ctx.view?.term.revision !== it.leader.term)
    return undefined;
  const { state, role } = memberOf(ctx, it.leader.name)?.data ?? {};
  return state === 'running' && (role === 'replica' || role === 'promoted') && allowsHandover(ctx) ? it : undefined;
}

/** The new primary's first commit waits for this member, and its WAL is a prefix of the winner's. */
function isFirstStandby({ view, config, me }: Context, standby: StandbyStatus): boolean {
  const from = view?.term.value?.from;
  if (view?.sync.value.leader === undefined || from === undefined) return false;
  if (!holdsCommits(config, view) && !containsName(view.sync.value.voters, me)) return false;
  return standby.replayedAll && standby.timeline === from.timeline && standby.receivedLsn <= from.lsn;
}

/** Restarts the timer for a new upstream, so that errors from the previous one do not trigger a repair. */
function timeForUpstream({ nowMs }: Context, { upstream }: StandbyStatus, target: FollowTarget): Partial<Memory> {
  return upstream === undefined || sameUpstream(upstream, target.upstream) ? {} : { notStreamingSinceMs: nowMs };
}

function startFollowing(ctx: Context, standby: StandbyStatus, target: FollowTarget): Ruling {
  return {
    why: `following ${target.member}`,
    level: 'DEBUG',
    steps: [startJob(ctx, { kind: 'follow', follow: target, settings: settingsWith(ctx, undefined) }, LIMITS.followMs)],
    memory: { ...settingsGiven(ctx), ...timeForUpstream(ctx, standby, target), role: 'replica' },
    events: [{ kind: 'member.following', text: `${ctx.me} is now following ${target.member}` }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule R15. Connects while the winner is still a standby. PostgreSQL keeps the connection across the promotion. */
export function followWinner(ctx: Context): Ruling | undefined {
  const it = awaitingPromotion(ctx);
  if (it === undefined || !isFirstStandby(ctx, it.standby) || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  const target = targetToFollow(ctx);
  if (target?.member !== it.leader.name || sameUpstream(it.standby.upstream, target.upstream)) return undefined;
  return startFollowing(ctx, it.standby, target);
}

/** Rule R18. If the promotion is quick, one reload replaces the two of R20 and R40. */
export function awaitPromotion(ctx: Context): Ruling | undefined {
  const it = awaitingPromotion(ctx);
  const wakeInMs = deferralMs(ctx, ctx.mem.termSeen?.sinceMs);
  if (it === undefined || it.standby.receiverRuns || wakeInMs === 0) return undefined;
  return { why: `waiting for ${it.leader.name} to be promoted`, level: 'DEBUG', wakeInMs };
}

function reasonToCutOff(ctx: Context, leader: string): string {
  if (hasUncheckedWal(ctx))
    return `removing the upstream until the local WAL has been compared with the timeline of leader ${leader}`;
  return isTagged(ctx, ctx.me, 'nostream')
    ? 'this member is tagged nostream; stopping the WAL receiver and using only the archive'
    : `${leader} is the new leader; disconnecting from the previous upstream`;
}

/**
 * Rule R20. There is a new leader, but this standby still points to the old one. It must not receive more WAL from there.
 * A standby with unchecked WAL loses any upstream.
 */
export function leaveFormerLeader(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined || it.standby.upstream === undefined) return undefined;
  const target = hasUncheckedWal(ctx) ? undefined : targetToFollow(ctx);
  if (target !== undefined && sameUpstream(it.standby.upstream, target.upstream)) return undefined;
  if (leaderServes(ctx) && target !== undefined && !receivesOlderTimeline(ctx)) return undefined;
  return {
    why: reasonToCutOff(ctx, it.leader.name),
    steps: [startJob(ctx, { kind: 'cutOff', settings: settingsWith(ctx, undefined) }, LIMITS.cutOffMs)],
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Only for a Kornak leader. Patroni publishes `stopping` before its last checkpoint, during which much WAL may still
 * arrive.
 */
function isHandingOverToMe(ctx: Context, leader: string): boolean {
  const request = ctx.view?.failover.value;
  if (request?.candidate !== ctx.me || dueOf(ctx, request) !== 'now') return false;
  const data = memberOf(ctx, leader)?.data;
  return data?.kornak !== undefined && (data.state === 'stopping' || data.state === 'stopped');
}

function handOverCause(ctx: Context, leader: string): string | undefined {
  if (isHandingOverToMe(ctx, leader)) return `${leader} has stopped for a switchover to this member`;
  return expectsLockAfterCrash(ctx, leader) ? `PostgreSQL on ${leader} has crashed` : undefined;
}

/**
 * Rule R22. The leader is about to release the lock, this member may take it, and the stream has ended. Stopping the WAL receiver
 * now, while the leader checks its standbys, speeds up the election. If the leader stays, streaming resumes.
 */
export function cutOffForHandOver(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined || it.standby.upstream === undefined || it.standby.receiver !== undefined) return undefined;
  if (ctx.obs.job !== undefined) return undefined;
  const cause = handOverCause(ctx, it.leader.name);
  if (cause === undefined) return undefined;
  const joining = isHandingOverToMe(ctx, it.leader.name) ? expectedStandbys(ctx, it.leader.name) : undefined;
  return {
    why: `${cause}; stopping the WAL receiver`,
    steps: [cutOffForElection(ctx, joining)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule R30. */
export function stopDiverged(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  const line = it === undefined ? undefined : leaderLine(ctx);
  if (it === undefined || line === undefined || !it.standby.replayedAll) return undefined;
  const verdict = judgeDivergence(
    { position: { timeline: it.standby.timeline, lsn: it.standby.receivedLsn }, cleanPrimary: false },
    line,
  );
  if (verdict.kind !== 'diverged' || recordedHere(ctx)?.verdict === 'none') return undefined;
  return {
    why: `timeline diverged from leader ${it.leader.name}: ${verdict.why}; stopping PostgreSQL for repair`,
    level: 'WARNING',
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'diverged' }, LIMITS.stopMs)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule R40. */
export function followLeader(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined) return undefined;
  const target = targetToFollow(ctx);
  if (target === undefined || !leaderServes(ctx) || hasUncheckedWal(ctx)) return undefined;
  // A standby that streams without its slot, or through the wrong one, cannot be a synchronous standby.
  const usesSlot = it.standby.receiver === undefined || it.standby.receiver.slot === target.slot;
  if (sameUpstream(it.standby.upstream, target.upstream) && usesSlot) return undefined;
  if (leaderLine(ctx) === undefined && !isLeaderStandby(ctx))
    return {
      why: `waiting for leader ${it.leader.name} to publish its timeline history`,
      wakeInMs: LIMITS.primaryQuietMs,
    };
  if (ctx.nowMs < ctx.mem.holdOffMs)
    return { why: 'could not change the upstream; waiting to retry', wakeInMs: ctx.mem.holdOffMs - ctx.nowMs };
  return startFollowing(ctx, it.standby, target);
}

/** Rule R57. */
export function resumeReplay(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  return it && resumePausedReplay(ctx, it.standby);
}

/** Rule R60. */
export function applyConfig(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined || !hasNewSettings(ctx)) return undefined;
  return {
    why: 'applying the changed configuration',
    steps: [
      {
        kind: 'applySettings',
        settings: settingsWith(ctx, undefined),
        callback: { action: 'on_reload', role: 'replica' },
      },
    ],
    memory: settingsGiven(ctx),
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

function upstreamName({ topology, me }: Context, { leader }: Following): string {
  return whomToFollow(topology, me) ?? leader.name;
}

/** Rule R80. After a failed connection, a standby waits several seconds before it retries. A reload ends that wait. */
export function retryConnection(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined || it.standby.receiverRuns || it.standby.upstream === undefined || !leaderServes(ctx))
    return undefined;
  const { nudgedMs, leaderCrashes } = ctx.mem;
  const hasRestartedSince = leaderCrashes !== undefined && leaderCrashes.lastMs > nudgedMs;
  if (ctx.nowMs - nudgedMs < LIMITS.nudgeMs && !hasRestartedSince) return undefined;
  const { hasStreamed, notStreamingSinceMs = -Infinity } = ctx.mem;
  const wakeInMs = notStreamingSinceMs + LIMITS.firstNudgeMs - ctx.nowMs;
  if (hasStreamed && wakeInMs > 0)
    return { why: `the stream from ${upstreamName(ctx, it)} has ended`, level: 'DEBUG', wakeInMs };
  return {
    why: `not connected to ${upstreamName(ctx, it)}; reloading PostgreSQL to retry now`,
    level: 'DEBUG',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, undefined) }],
    memory: { nudgedMs: ctx.nowMs },
    wakeInMs: LIMITS.nudgeMs,
  };
}

/**
 * Rule R82. The WAL receiver has no connection timeout, and can hang for hours if its peer disappears while it connects. R40 then
 * starts a new one. The interval grows for as long as this does not help.
 */
export function endHungReceiver(ctx: Context): Ruling | undefined {
  const { connectingSinceMs: sinceMs, notStreamingSinceMs } = ctx.mem;
  if (sinceMs === undefined || following(ctx) === undefined || ctx.paused || !leaderServes(ctx)) return undefined;
  const forMs = ctx.nowMs - sinceMs;
  const failingMs = sinceMs - (notStreamingSinceMs ?? sinceMs);
  const patienceMs = Math.min(Math.max(LIMITS.connectingMs, failingMs / 2), LIMITS.connectingMaxMs);
  if (forMs < patienceMs) return undefined;
  return {
    why: `the WAL receiver has been connecting for ${Math.round(forMs / 1000)} s; restarting it`,
    level: 'WARNING',
    steps: [startJob(ctx, { kind: 'cutOff', settings: settingsWith(ctx, undefined) }, LIMITS.cutOffMs)],
    memory: { connectingSinceMs: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** An election may follow at once, and slot work would hold up the loop. */
function hasJustLostStream({ mem, nowMs, standby }: Context): boolean {
  const lostMs = mem.hasStreamed && standby?.receiverRuns === false ? mem.notStreamingSinceMs : undefined;
  return lostMs !== undefined && nowMs - lostMs < LIMITS.refusedMs;
}

/**
 * Rule R50. Keeps and advances the other members' slots, so that they exist after a promotion. Drops nothing until the leader is
 * running.
 */
export function keepSlots(ctx: Context): Ruling | undefined {
  const task = following(ctx) === undefined || hasJustLostStream(ctx) ? undefined : slotTask(ctx, !leaderServes(ctx));
  if (task === undefined) return undefined;
  const { why, level, steps, memory, events } = task;
  return { why, level, steps, memory, events, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule R85. The wait delays nothing, because PostgreSQL starts no WAL receiver before the end of the local WAL. */
export function awaitLocalReplay(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined || !hasUncheckedWal(ctx)) return undefined;
  const work =
    it.standby.hasArchive === true ? 'replaying local WAL or waiting for restore_command' : 'replaying local WAL';
  return {
    why: `${work}; streaming starts once that WAL has been compared with the timeline of leader ${it.leader.name}`,
    wakeInMs: LIMITS.nudgeMs,
  };
}

/** Rule R90. */
export function stayReplica(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  if (it === undefined) return undefined;
  const streaming = it.standby.receiver?.status === 'streaming';
  if (isTagged(ctx, ctx.me, 'nostream'))
    return { why: `no action. I am (${ctx.me}), a secondary tagged nostream, and the leader is (${it.leader.name})` };
  if (!streaming)
    return { why: `not streaming from ${upstreamName(ctx, it)} yet`, level: 'DEBUG', wakeInMs: LIMITS.nudgeMs };
  return { why: `no action. I am (${ctx.me}), a secondary, and following a leader (${it.leader.name})` };
}
