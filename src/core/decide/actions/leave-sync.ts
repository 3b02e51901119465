import { needsStandby } from '../../model/alone.ts';
import type { Member } from '../../model/cluster.ts';
import type { Memory } from '../../model/memory.ts';
import type { Step } from '../../model/plan.ts';
import { isNeverSync } from '../../model/sync-tags.ts';
import { isSameName } from '../../sync/sync-names.ts';
import { type Context, leaderServes, memberOf } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';
import { isLeavingSync, isVoterOfLeader } from '../questions/members/sync-standbys.ts';
import { healing } from './healing.ts';

/** How long a synchronous standby puts off a planned stop for a replica that is not streaming yet. */
const SPARE_WAIT_MS = 5_000;

/** Memory that asks the leader to remove this member from /sync. The request lapses unless it is renewed. */
function askToLeaveSync(ctx: Context): Pick<Memory, 'syncWatch'> {
  const { leaving } = ctx.mem.syncWatch;
  const isOngoing = leaving !== undefined && ctx.nowMs - leaving.atMs < LIMITS.leavingMs;
  const sinceMs = isOngoing ? leaving.sinceMs : ctx.nowMs;
  return { syncWatch: { ...ctx.mem.syncWatch, spareAwaitedMs: undefined, leaving: { sinceMs, atMs: ctx.nowMs } } };
}

function isLeaderOverdue(ctx: Context, { syncWatch }: Pick<Memory, 'syncWatch'>): boolean {
  return ctx.nowMs - (syncWatch.leaving?.sinceMs ?? ctx.nowMs) > LIMITS.leaveSyncLoops * ctx.config.loopWaitMs;
}

/** A leader that needs a standby keeps its last synchronous standby, so waiting to be replaced would be pointless. */
function isIrreplaceable({ config, view, leader, me }: Context): boolean {
  const canReplace = ({ name, data }: Member): boolean =>
    name !== me && name !== leader?.name && data.state === 'running' && !isNeverSync(data.tags);
  return needsStandby(config) && view?.members.some(canReplace) === false;
}

/** No other replica streams, but one is about to, as when the replicas are restarted one after another. */
function isSpareStarting({ view, leader, me, standby }: Context): boolean {
  const spares = (view?.members ?? [])
    .filter(({ name }) => name !== me && name !== leader?.name)
    .map(({ data }) => data)
    // A former synchronous standby publishes `nosync` until its restart has ended.
    .filter(({ state, tags }) => state === 'restarting' || !isNeverSync(tags));
  const isReady = spares.some(({ state, replicationState }) => state === 'running' && replicationState === 'streaming');
  if (standby?.receiver?.status !== 'streaming' || isReady) return false;
  return spares.some(
    ({ state, kornak }) => ['restarting', 'starting', 'running'].includes(state) && kornak?.healing === undefined,
  );
}

function awaitSpare(ctx: Context, what: string): Ruling | undefined {
  const { syncWatch } = ctx.mem;
  const spareAwaitedMs = syncWatch.spareAwaitedMs ?? ctx.nowMs;
  if (isLeavingSync(ctx) || ctx.nowMs - spareAwaitedMs >= SPARE_WAIT_MS || !isSpareStarting(ctx)) return undefined;
  return {
    why: `${what}: waiting for another replica to stream, so that it can become the synchronous standby`,
    memory: { syncWatch: { ...syncWatch, spareAwaitedMs } },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Memory that ends the request to leave /sync, so that this member can replace the next one that stops. */
export function endLeavingSync({ mem }: Context): Pick<Memory, 'syncWatch'> {
  return { syncWatch: { ...mem.syncWatch, leaving: undefined, spareAwaitedMs: undefined } };
}

/**
 * Before a planned stop or restart, asks the leader for another synchronous standby so that commits do not block.
 * undefined: there is no reason to wait, or the leader has had enough time.
 */
export function leaveSyncFirst(ctx: Context, what: string): Ruling | undefined {
  if (!isVoterOfLeader(ctx) || isNeverSync(ctx.obs.self.tags)) return undefined;
  const waiting = awaitSpare(ctx, what);
  if (waiting !== undefined) return waiting;
  if (isIrreplaceable(ctx)) return undefined;
  const memory = askToLeaveSync(ctx);
  if (isLeaderOverdue(ctx, memory)) return undefined;
  return {
    why: `${what}: waiting to be removed from /sync, so that commits do not wait for this member`,
    memory,
    wakeInMs: LIMITS.paceMs,
  };
}

/** Waits, without a time limit, until this member is out of /sync. Only then may its data be rewound or replaced. */
export function leaveSyncForRepair(ctx: Context, reason: string): Ruling {
  const why = `${reason}; waiting to be removed from /sync`;
  const reported = healing(ctx, 'stream', 1, why);
  const asked = askToLeaveSync(ctx);
  return {
    why,
    level: 'DEBUG',
    steps: isLeaderOverdue(ctx, asked) ? removeSelfFromSync(ctx) : [],
    memory: { ...reported.memory, ...asked },
    events: reported.events,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/**
 * In strict mode a Patroni leader newer than 4.1 never removes its last synchronous standby, so the standby does it.
 * This is safe for any `synchronous_standby_names`: every quorum of the remaining members was a quorum before.
 */
function removeSelfFromSync(ctx: Context): readonly Step[] {
  const { leader, view } = ctx;
  if (leader === undefined || view === undefined || !isVoterOfLeader(ctx)) return [];
  if (!leaderServes(ctx) || memberOf(ctx, leader.name)?.data.kornak !== undefined) return [];
  const { value, revision } = view.sync;
  const voters = value.voters.filter((name) => !isSameName(name, ctx.me));
  // If too few remain for a quorum, only the leader is known to have every acknowledged commit.
  const rest = value.quorum < voters.length ? { voters, quorum: value.quorum } : { voters: [], quorum: 0 };
  return [{ kind: 'writeSync', leader: leader.name, term: leader.term, revision, value: { ...value, ...rest } }];
}

/** The most that `leaveSyncFirst` can have delayed a stop; 0 if it is not delaying one. */
export function leavingDelayMs(ctx: Context): number {
  const isDelaying = isLeavingSync(ctx) || ctx.mem.syncWatch.spareAwaitedMs !== undefined;
  return isDelaying ? SPARE_WAIT_MS + LIMITS.leaveSyncLoops * ctx.config.loopWaitMs : 0;
}
