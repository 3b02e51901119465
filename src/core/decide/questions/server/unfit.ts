// Detects what prevents the local PostgreSQL from serving as primary, and finds healthier members.
import { bytesBehind, clusterTimeline } from '../../../election/remembered.ts';
import { containsName, unionOf } from '../../../election/union.ts';
import type { ClusterView, Member } from '../../../model/cluster.ts';
import { drawbackOf, needsReindex } from '../../../model/fitness.ts';
import type { VolumeHealth } from '../../../model/health.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import { LSN_ZERO, type WalPosition } from '../../../model/lsn.ts';
import type { Unfit } from '../../../model/memory/server.ts';
import { known } from '../../../model/seen.ts';
import { SUCCESSOR_CHECK_CAPABILITY } from '../../../model/successor-check.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { failingSessions, lostFilesProblem, mayRefillVolumes, missingVolume } from './own-fitness.ts';
import { isAdvancing } from './progress.ts';

const MIB = 1024 * 1024;
const WORST_FIRST = ['stalled', 'failing', 'readOnly', 'full'] as const;

export const VOLUME_TEXT = {
  ok: 'is healthy',
  stalled: 'is not responding',
  readOnly: 'is read-only',
  full: 'is full',
  failing: 'has I/O errors',
} as const;

const VOLUME_NAME = { data: 'data directory', wal: 'pg_wal', log: 'log directory', state: 'state directory' } as const;

export function volumeText({ use, path, state, why }: VolumeHealth): string {
  return `the ${VOLUME_NAME[use]} ${path} ${VOLUME_TEXT[state]}${why === undefined ? '' : ` (${why})`}`;
}

/** The volumes that PostgreSQL cannot run without. */
export function essentialVolumes(ctx: Context): readonly VolumeHealth[] {
  return (known(ctx.obs.postgres.health.storage) ?? []).filter(({ use }) => use === 'data' || use === 'wal');
}

/**
 * A slow probe write is not a stall as long as WAL still reaches the disk. If only one of the two directories is
 * stalled, they are on different disks, and WAL progress says nothing about the other.
 */
function troubledSinceMs(ctx: Context, { state, sinceMs }: VolumeHealth): number {
  const isOneDisk = essentialVolumes(ctx).every((volume) => volume.state === 'stalled');
  return state === 'stalled' && isOneDisk ? Math.max(sinceMs, ctx.mem.walMoved?.atMs ?? sinceMs) : sinceMs;
}

function storageTrouble(ctx: Context, forMs: number): Unfit | undefined {
  const lasting = essentialVolumes(ctx).filter((volume) => ctx.nowMs - troubledSinceMs(ctx, volume) > forMs);
  for (const kind of WORST_FIRST) {
    const volume = lasting.find(({ state }) => state === kind);
    if (volume === undefined) continue;
    const why = volumeText(volume);
    return kind === 'full' ? { kind, why, canShutDown: true, check: 'space' } : { kind, why, canShutDown: false };
  }
  return undefined;
}

/**
 * On a host that is short of CPU, a new connection may wait seconds for its process while existing ones are served.
 * Killing PostgreSQL for that would cause an outage.
 */
function servesOthers({ primary, mem, nowMs, config }: Context): boolean {
  return primary !== undefined && mem.walMoved !== undefined && nowMs - mem.walMoved.atMs <= config.healthTimeoutMs;
}

function serverTrouble(ctx: Context): Unfit | undefined {
  const { postmaster, starting, health } = ctx.obs.postgres;
  // A server that is shutting down still refuses new connections at once, and its checkpoint shows progress.
  const isStopping = jobHas(ctx.obs.job?.job, 'plannedStop');
  if (postmaster === undefined || starting || (isStopping && isAdvancing(ctx))) return undefined;
  const { silentSinceMs, stuckSinceMs } = health.server;
  const { healthTimeoutMs } = ctx.config;
  const lasts = (sinceMs: number | undefined, forMs = healthTimeoutMs): boolean =>
    sinceMs !== undefined && ctx.nowMs - sinceMs > forMs;
  if (lasts(silentSinceMs, healthTimeoutMs * (isStopping || servesOthers(ctx) ? LIMITS.patienceWhileServing : 1)))
    return { kind: 'hung', why: 'PostgreSQL does not respond to new connections' };
  return !isStopping && lasts(stuckSinceMs) ? { kind: 'hung', why: 'commits are not reaching the WAL' } : undefined;
}

/** This and the next two are published as `failing`, because released agents ignore a kind that they do not know. */
function volumeTrouble(ctx: Context): Unfit | undefined {
  const why = missingVolume(ctx);
  return why === undefined ? undefined : { kind: 'failing', why };
}

function fileTrouble(ctx: Context): Unfit | undefined {
  const why = lostFilesProblem(ctx)?.message;
  return why === undefined ? undefined : { kind: 'failing', why };
}

function sessionTrouble(ctx: Context): Unfit | undefined {
  const why = failingSessions(ctx);
  return why === undefined
    ? undefined
    : { kind: 'failing', why, canShutDown: ctx.primary !== undefined, check: 'sessions' };
}

/** A primary that has answered its agent only with errors for `health_timeout`. It is not hung, and may still serve its clients. */
export function rejectedAgent({ obs, mem, nowMs, config, mayWrite }: Context): Unfit | undefined {
  const { starting, health } = obs.postgres;
  const { rejects, refusal = 'the login is refused' } = health.server;
  if (rejects !== true || !mayWrite || starting || nowMs - mem.answeredMs <= config.healthTimeoutMs) return undefined;
  return { kind: 'failing', why: refusal, check: 'sessions' };
}

/** The worst storage or server problem that has lasted longer than `health_timeout`. */
export function unfitOf(ctx: Context): Unfit | undefined {
  return (
    storageTrouble(ctx, ctx.config.healthTimeoutMs) ??
    serverTrouble(ctx) ??
    fileTrouble(ctx) ??
    volumeTrouble(ctx) ??
    sessionTrouble(ctx)
  );
}

/**
 * A storage problem that prevents a start or a promotion. A full disk does not count, because it may have room for
 * those.
 */
export function storageBarsStart(ctx: Context): Unfit | undefined {
  const trouble = storageTrouble(ctx, LIMITS.primaryQuietMs);
  if (trouble !== undefined && trouble.kind !== 'full') return trouble;
  return mayRefillVolumes(ctx) ? undefined : volumeTrouble(ctx);
}

/** Free space for WAL in MiB, rounded down; undefined if unknown. */
export function walFreeMiB(ctx: Context): number | undefined {
  const volumes = essentialVolumes(ctx);
  const free = (volumes.find(({ use }) => use === 'wal') ?? volumes[0])?.freeBytes;
  return free === undefined ? undefined : Math.floor(free / MIB);
}

/** Like `walFreeMiB`, but temporary files count as free, because a full disk ends their statement and so deletes them. */
export function walRoomMiB(ctx: Context): number | undefined {
  const free = walFreeMiB(ctx);
  return free === undefined ? undefined : Math.max(free, Math.floor((ctx.obs.postgres.health.walRoomBytes ?? 0) / MIB));
}

/** Members that could be promoted, have published no health problem, and do not share this one. A last resort comes last. */
export function betterOff(ctx: Context, unfit: Unfit): readonly Member[] {
  const { view } = ctx;
  if (view === undefined) return [];
  const members = view.members.filter((member) => isFreeOf(ctx, unfit, member));
  const fit = members
    .filter((member) => couldLead(ctx, view, member) && hasRoom(ctx, unfit, member))
    .toSorted((a, b) => drawbackOf(a.data) - drawbackOf(b.data));
  const union = unionOf(view);
  if (union.length === 0) return fit;
  const isVoter = ({ name }: Member): boolean => union.some((voter) => voter.toLowerCase() === name.toLowerCase());
  const voting = members.filter((member) => member.name !== ctx.me && isUp(view, member) && isVoter(member));
  return voting.length > view.sync.value.quorum ? fit.filter(isVoter) : [];
}

/** A member's key says nothing about WAL that it has yet to replay, so a leader needs an answer to its check. Older agents give none. */
function isFreeOf(
  { held, mem, obs }: Context,
  { check, isMachineFault }: Unfit,
  { data: { kornak } }: Member,
): boolean {
  if (check === undefined || held === undefined) return true;
  if (check === 'sessions' && obs.postgres.health.server.fault?.isInherited === true) return false;
  if (kornak?.can.includes(SUCCESSOR_CHECK_CAPABILITY) !== true) return isMachineFault !== true;
  return mem.askedCheck !== undefined && kornak.passedCheck === mem.askedCheck.id;
}

/** A reinit shows as `creating replica` from the request on, but a synchronous standby keeps running while it may be needed. */
function isUp({ sync }: ClusterView, { name, data: { state, xlogLocation } }: Member): boolean {
  if (state !== 'creating replica') return state === 'running';
  return xlogLocation !== undefined && containsName(sync.value.voters, name);
}

function couldLead(ctx: Context, view: ClusterView, member: Member): boolean {
  const { name, data } = member;
  if (name === ctx.me || !isUp(view, member) || ['primary', 'uninitialized'].includes(data.role)) return false;
  if (isNeverLeader(data.tags) || needsReindex(data) || data.kornak?.unfit !== undefined) return false;
  if (unionOf(view).length > 0 || streamsClosely(ctx, view, name)) return true;
  return isWithinLag(ctx, view, { timeline: data.timeline, lsn: data.xlogLocation });
}

/**
 * Uses pg_stat_replication, because a published position can be `loop_wait` old, which is far behind on a busy server.
 */
function streamsClosely(ctx: Context, view: ClusterView, name: string): boolean {
  const lsn = ctx.primary?.senders.find((sender) => sender.name === name && sender.state === 'streaming')?.flushLsn;
  return lsn !== undefined && isWithinLag(ctx, view, { timeline: ctx.primary?.timeline, lsn });
}

/** Takes the timeline into account: a diverged member may have a high LSN but little of this leader's WAL. */
export function isWithinLag(
  { config }: Context,
  view: ClusterView,
  {
    timeline = clusterTimeline(view),
    lsn = LSN_ZERO,
  }: { readonly [Part in keyof WalPosition]: WalPosition[Part] | undefined },
): boolean {
  return bytesBehind(view, { timeline, lsn }) <= BigInt(config.maximumLagOnFailoverBytes);
}

/** If the disk is full, the other member must be known to have more free space. */
function hasRoom(ctx: Context, unfit: Unfit, { data }: Member): boolean {
  if (unfit.kind !== 'full') return true;
  const theirs = data.kornak?.walFreeMiB ?? 0;
  return theirs >= LIMITS.roomMiB && theirs > (walFreeMiB(ctx) ?? 0);
}
