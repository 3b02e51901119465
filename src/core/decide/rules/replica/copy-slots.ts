// Decides when a replica restarts to copy logical slots from the leader.
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { scheduledMs } from '../../../model/timestamp.ts';
import { carriesSlots } from '../../../slots/carried-slots.ts';
import { leaveSyncFirst } from '../../actions/leave-sync.ts';
import { settingsGiven, settingsWith } from '../../actions/settings.ts';
import { type Context, followTarget } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { following, targetToFollow } from '../../questions/replica/whom-to-follow.ts';
import { isListedStandby, substitutes, whyNotMyTurn } from '../../questions/slots/copy-turn.ts';
import { slotsWanted } from '../../questions/slots/slots-ready.ts';

/**
 * A standby cannot create logical slots before PostgreSQL 16, and never at the leader's position, so the slot files are
 * copied. That needs a restart, so members take turns, and only while nothing else is happening.
 */
function copyLogicalSlots(ctx: Context, standby: StandbyStatus): Ruling | undefined {
  const wanted = slotsWanted(ctx, standby);
  const names = wanted.map(({ name }) => name).join(', ');
  const from = ctx.leader === undefined ? undefined : followTarget(ctx, ctx.leader.name);
  if (names === '' || from === undefined) return forgetWait(ctx);
  const wantedMs = ctx.mem.slots.copyWantedMs ?? ctx.nowMs;
  const why = reasonToWait(ctx, wantedMs);
  if (why !== undefined) {
    return {
      why: `waiting to copy logical slots ${names}: ${why}`,
      level: 'DEBUG',
      memory: { slots: { ...ctx.mem.slots, copyWantedMs: wantedMs, copyTurnMs: undefined } },
      wakeInMs: LIMITS.nudgeMs,
    };
  }
  const waiting = carriesSlots(ctx.config) ? awaitReplacement(ctx, `copying logical slots ${names}`) : undefined;
  // The log has one line for each rule and level, which must be that of the restart.
  if (waiting !== undefined) return { ...waiting, level: 'DEBUG' };
  const follow = targetToFollow(ctx);
  const job = { kind: 'copySlots', from, slots: wanted, follow, settings: settingsWith(ctx, undefined) } as const;
  return {
    why: `copying logical slots ${names} from ${from.member}; this restarts PostgreSQL`,
    steps: [startJob(ctx, job, LIMITS.copySlotsMs)],
    memory: { ...settingsGiven(ctx), startedFollowing: follow?.member },
    wakeInMs: LIMITS.paceMs,
  };
}

/** The next slot must wait for its own turn. */
function forgetWait({ mem: { slots } }: Context): Ruling | undefined {
  if (slots.copyWantedMs === undefined) return undefined;
  const memory = { slots: { ...slots, copyWantedMs: undefined } };
  return { why: 'no logical slot is waiting to be copied', level: 'DEBUG', memory, wakeInMs: LIMITS.paceMs };
}

/**
 * A switchover that is scheduled far enough ahead does not delay the copy, or it would find this member without the
 * slots.
 */
function isSwitchoverNear({ view, obs }: Context): boolean {
  const request = view?.failover.value;
  if (request === undefined) return false;
  const atMs = scheduledMs(request);
  return atMs === undefined || atMs - obs.wallMs <= LIMITS.copySlotsMs;
}

function reasonToWait(ctx: Context, wantedMs: number): string | undefined {
  if (isSwitchoverNear(ctx)) return 'a switchover is pending';
  const turnMs = wantedMs + turnOf(ctx) * LIMITS.copyTurnMs - ctx.nowMs;
  if (turnMs > 0) return 'other members go first';
  if (ctx.nowMs < ctx.mem.slots.copyHoldOffMs) return 'the last copy was too recent';
  const dueMs = Math.max(wantedMs, ctx.mem.slots.copyHoldOffMs);
  return votersDown(ctx) ?? (carriesSlots(ctx.config) ? whyNotMyTurn(ctx, dueMs) : undefined);
}

function votersDown(ctx: Context): string | undefined {
  const voters = ctx.view?.sync.value.voters ?? [];
  if (!voters.includes(ctx.me)) return undefined;
  // Commits wait for the synchronous standbys, so the others must be running while this one restarts.
  const others = (ctx.view?.members ?? []).filter(({ name }) => name !== ctx.me && name !== ctx.leader?.name);
  const isDown = others.filter(({ name, data }) => voters.includes(name) && data.state !== 'running');
  return isDown.length === 0
    ? undefined
    : `synchronous standbys are down: ${isDown.map(({ name }) => name).join(', ')}`;
}

function turnOf(ctx: Context): number {
  const names = (ctx.view?.members ?? []).map(({ name }) => name).filter((name) => name !== ctx.leader?.name);
  return Math.max(0, names.toSorted().indexOf(ctx.me)) % LIMITS.copyTurns;
}

/** Keeps a synchronous standby running until it has left /sync. Without a spare it stays there, and commits wait for its restart. */
function awaitReplacement(ctx: Context, what: string): Ruling | undefined {
  if (!isListedStandby(ctx, ctx.me) || substitutes(ctx).length < ctx.config.synchronousNodeCount) return undefined;
  const copyTurnMs = ctx.mem.slots.copyTurnMs ?? ctx.nowMs;
  // A quorum already includes the spare. Otherwise the leader may keep this member, for example because of its site.
  if (ctx.config.synchronousMode === 'quorum' || ctx.nowMs - copyTurnMs > LIMITS.copyReplaceMs)
    return leaveSyncFirst(ctx, what);
  return {
    why: `${what}: waiting for another replica to become the synchronous standby`,
    memory: { slots: { ...ctx.mem.slots, copyTurnMs } },
    wakeInMs: LIMITS.nudgeMs,
  };
}

/** Rule R55. */
export function copySlots(ctx: Context): Ruling | undefined {
  const it = following(ctx);
  return it === undefined || ctx.paused ? undefined : copyLogicalSlots(ctx, it.standby);
}
