// Whether the leader may be taken for dead before its lease has run out (safety.md 4). Never against a leader that lives as far as
// anything tells: its word, its PostgreSQL, its WAL or its lease.
import type { LeaderSigns, LeaseAge } from '../../model/leader-signs.ts';
import { LEASE_ROUNDING_MS, standingRearm } from '../../model/lease-age.ts';
import type { StandbyStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import type { Suspicion } from '../../model/memory/election.ts';
import { renewalTry } from '../../model/renewal-try.ts';
import type { Context } from '../context.ts';
import { scheduledMs } from '../operator/due.ts';
import { boundMs } from '../failsafe/failsafe.ts';
import { LIMITS } from '../limits.ts';
import { type Revocable, revocableLeader } from './revocable.ts';

/** Something is done with the leader on purpose, or it serves nobody: what it looks like says nothing about its life. */
function isAtWork(ctx: Context, { view, data }: Revocable): boolean {
  if (data.state !== 'running' || data.role !== 'primary' || data.pause === true) return true;
  if (ctx.obs.leaderSigns?.said === 'stopping' || boundMs(ctx) > 0) return true;
  const request = view.failover.value;
  if (request === undefined) return false;
  const atMs = scheduledMs(request);
  return atMs === undefined || atMs <= ctx.obs.wallMs;
}

function isStreaming({ receiver }: StandbyStatus): boolean {
  return receiver?.status === 'streaming';
}

/** When the last message came to the WAL receiver. */
function walMs({ nowMs, standby }: Context): number {
  const ageMs = standby?.receiver?.lastMessageAgeMs;
  // A wall clock that was set back makes messages of the future, which say nothing.
  return ageMs === undefined || ageMs < 0 ? Number.NEGATIVE_INFINITY : nowMs - ageMs;
}

/** What the store has just told of the lease, if that was after the last sign of life. */
function leaseSince({ nowMs }: Context, { lease }: LeaderSigns, heardMs: number): LeaseAge | undefined {
  const isFresh = lease !== undefined && lease.askedMs > heardMs && nowMs - lease.askedMs <= LIMITS.leaseReportedMs;
  return isFresh ? lease : undefined;
}

/** It should have been renewed since, if anybody renewed it: whoever cannot reach the leader alone is told so by this. */
function isOverdue(lease: LeaseAge | undefined, renewMs: number): boolean {
  return lease !== undefined && lease.minAgeMs >= renewMs + LIMITS.renewalLateMs;
}

/** The machine of a leader often takes the leader of the store with it, and an election makes every lease look young. */
function isLeftAfterElection(lease: LeaseAge | undefined): boolean {
  const rearm = standingRearm(lease);
  if (lease === undefined || rearm === undefined) return false;
  // A leader whose renewal failed in the election has begun the next by then.
  const { requestMs, pauseMs } = renewalTry(rearm.grantedMs);
  return lease.askedMs - rearm.sinceMs >= requestMs + pauseMs;
}

/** Its machine itself says that neither agent nor PostgreSQL is there. */
function isCutOff({ link, postgres }: LeaderSigns, standby: StandbyStatus): boolean {
  return link === 'refused' && postgres?.kind === 'refused' && !isStreaming(standby);
}

/** Its PostgreSQL was asked since then, and did not answer. */
function isDeaf({ postgres }: LeaderSigns, sinceMs: number): boolean {
  return postgres !== undefined && postgres.kind !== 'answers' && postgres.askedMs > sinceMs;
}

/**
 * A member alone may be the one that is cut off, by something that refuses in the leader's name. Where its pledge is not enough, what
 * another finds for itself decides.
 */
function countsAtOnce({ view }: Revocable, silentMs: number): boolean {
  return view.sync.value.quorum > 0 && silentMs <= LIMITS.refusedMs;
}

const REFUSES = 'refuses connections to agent and PostgreSQL';
const SILENT = 'is silent: no heartbeat, PostgreSQL does not answer';
const REST = {
  age: 'no WAL arrives, and its lease is not renewed',
  election: 'no WAL arrives, and its lease is not renewed since an election in the store',
  refusal: 'and no WAL arrives',
} as const;

function isLong(silentMs: number, isCut: boolean): boolean {
  return isCut || silentMs >= LIMITS.silentLeaderMs;
}

/**
 * The leader's PostgreSQL still streams and its host is up: it refuses connections to the agent, or PostgreSQL has answered since the
 * last heartbeat. An idle primary sends nothing and a busy one may miss a probe, so it gets `health_timeout`, as from its own agent.
 */
function isOnlyAgentDown({ standby, nowMs, config }: Context, signs: LeaderSigns, heardMs: number): boolean {
  const { link, beat, postgresAnsweredMs = -Infinity } = signs;
  const isHostUp = link === 'refused' || postgresAnsweredMs > (beat?.atMs ?? -Infinity);
  if (!isHostUp || standby === undefined || !isStreaming(standby)) return false;
  return nowMs - Math.max(heardMs, postgresAnsweredMs) < config.healthTimeoutMs;
}

/** Agent, PostgreSQL and lease have all been silent for as long as a short lease would have lasted. */
function isAbandoned(ctx: Context, signs: LeaderSigns): boolean {
  const heardMs = Math.max(signs.beat?.atMs ?? -Infinity, walMs(ctx));
  const ageMs = leaseSince(ctx, signs, heardMs)?.minAgeMs ?? 0;
  if (signs.link === 'open' || Math.min(ageMs, ctx.nowMs - heardMs) < LIMITS.abandonedMs) return false;
  return isDeaf(signs, heardMs) && !isOnlyAgentDown(ctx, signs, heardMs);
}

/** Reasons that hold even during a planned stop, with a failover request pending, or before the first heartbeat. */
function overridingReason(ctx: Context, { leader }: Revocable): string | undefined {
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== leader.term || boundMs(ctx) > 0) return undefined;
  // Its PostgreSQL may still answer, for example on a stalled disk.
  if (signs.said === 'resigns') return `${leader.name} is unfit to lead and asks to be replaced`;
  return isAbandoned(ctx, signs) ? `${leader.name} does not answer and has stopped renewing its lease` : undefined;
}

function overridingSuspicion(ctx: Context, it: Revocable): Suspicion | undefined {
  const { mem, nowMs } = ctx;
  const { name, term } = it.leader;
  const why = overridingReason(ctx, it);
  if (why === undefined) return undefined;
  if (mem.suspicion?.term === term) return mem.suspicion;
  return { leader: name, term, sinceMs: nowMs, heardMs: nowMs, isAtOnce: false, why };
}

/** Why the leader is taken for dead; undefined: something tells that it may live. */
function grounds(ctx: Context, it: Revocable, standby: StandbyStatus): Memory['suspicion'] {
  const { leader } = it;
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== leader.term || signs.beat === undefined) return undefined;
  const heardMs = Math.max(signs.beat.atMs, walMs(ctx));
  const silentMs = ctx.nowMs - heardMs;
  const isCut = isCutOff(signs, standby);
  if (!isDeaf(signs, heardMs) || !isLong(silentMs, isCut) || isOnlyAgentDown(ctx, signs, heardMs)) return undefined;
  const by = decidedBy(leaseSince(ctx, signs, heardMs), signs.beat.renewMs, isCut && countsAtOnce(it, silentMs));
  if (by === undefined) return undefined;
  const why = `${leader.name} ${isCut ? REFUSES : SILENT}, ${REST[by]}; last heard of ${Math.round(silentMs)} ms ago`;
  return { leader: leader.name, term: leader.term, sinceMs: ctx.nowMs, heardMs, isAtOnce: by !== 'age', why };
}

/** What tells that it is not this member alone that is cut off; undefined: nothing does. */
function decidedBy(lease: LeaseAge | undefined, renewMs: number, isRefused: boolean): keyof typeof REST | undefined {
  if (isOverdue(lease, renewMs)) return 'age';
  if (isLeftAfterElection(lease)) return 'election';
  return isRefused ? 'refusal' : undefined;
}

/** What the store tells of a lease is up to a second older than it says, unless it was overdue already. */
function isRenewedSince(lease: LeaseAge, { sinceMs, isAtOnce }: Suspicion, renewMs: number): boolean {
  const { askedMs, minAgeMs, rearm } = lease;
  const earliestMs = askedMs - minAgeMs - LEASE_ROUNDING_MS;
  if (rearm !== undefined && earliestMs <= (rearm.endedMs ?? Infinity)) return false;
  return isAtOnce ? earliestMs > sinceMs : askedMs > sinceMs && minAgeMs < renewMs;
}

/** A sign of life since. */
function isCleared(ctx: Context, suspicion: Suspicion): boolean {
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== suspicion.term || signs.beat === undefined) return true;
  const { beat, postgres, lease } = signs;
  if (beat.atMs > suspicion.sinceMs || walMs(ctx) > suspicion.sinceMs) return true;
  // When the suspicion began it did not, so this answer is newer.
  if (postgres?.kind === 'answers') return true;
  return lease !== undefined && isRenewedSince(lease, suspicion, beat.renewMs);
}

/** The suspicion as it stands after this observation. */
export function noteSuspicion(ctx: Context): Memory['suspicion'] {
  const { standby, mem } = ctx;
  const it = revocableLeader(ctx);
  if (it === undefined) return undefined;
  const overriding = overridingSuspicion(ctx, it);
  if (overriding !== undefined || isAtWork(ctx, it)) return overriding;
  const { suspicion } = mem;
  if (suspicion?.term === it.leader.term) return isCleared(ctx, suspicion) ? undefined : suspicion;
  if (standby === undefined || !standby.replayedAll || !mem.hasStreamed) return undefined;
  return grounds(ctx, it, standby);
}

/** The suspicion against the holder of the key, whose power may be taken away. */
export function suspected({ leader, mem }: Context): Suspicion | undefined {
  return leader !== undefined && mem.suspicion?.term === leader.term ? mem.suspicion : undefined;
}
