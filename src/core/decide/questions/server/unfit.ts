// Detects what prevents the local PostgreSQL from serving as primary.
import { MIB } from '../../../basics/magnitudes.ts';
import type { VolumeHealth } from '../../../model/health.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { Unfit } from '../../../model/memory/server.ts';
import { known } from '../../../model/seen.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { failingSessions, lostFilesProblem, mayRefillVolumes, missingVolume } from './own-fitness.ts';
import { isAdvancing } from './progress.ts';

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
