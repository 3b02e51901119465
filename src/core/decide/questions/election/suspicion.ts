// Decides whether the leader may be presumed dead before its lease expires (docs/internals/safety.md). Any sign of life
// prevents that: a heartbeat, an answer from its PostgreSQL, WAL, or a lease renewal.
import { type LeaderSigns, type LeaseAge, OVERDUE_MS } from '../../../model/leader-signs.ts';
import { LEASE_ROUNDING_MS, rearmOverdueMs, standingRearm, untilOverdueMs } from '../../../model/lease-age.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Suspicion } from '../../../model/memory/election.ts';
import { scheduledMs } from '../../../model/timestamp.ts';
import { toleratedSilenceMs } from '../../../settings/pause-tolerance.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { boundMs } from './grants.ts';
import { hasMajorityLostStream } from './lost-streams.ts';
import { type Revocable, revocableLeader } from './revocable.ts';

/** The leader is in a planned operation or is not serving, so its silence does not show that it is dead. */
function isSilenceExpected(ctx: Context, { view, data }: Revocable): boolean {
  if (data.state !== 'running' || data.role !== 'primary' || data.pause === true) return true;
  if (ctx.obs.leaderSigns?.said === 'stopping' || boundMs(ctx) > 0) return true;
  const request = view.failover.value;
  if (request === undefined) return false;
  const atMs = scheduledMs(request);
  return atMs === undefined || atMs <= ctx.obs.wallMs;
}

function isReceiverStreaming({ receiver }: StandbyStatus): boolean {
  return receiver?.status === 'streaming';
}

/** When the WAL receiver last received a message from the leader. */
function walMs({ nowMs, standby, mem }: Context): number {
  if (mem.suspicion?.catchUp !== undefined) return Number.NEGATIVE_INFINITY;
  const ageMs = standby?.receiver?.lastMessageAgeMs;
  // After the wall clock was set back, a message can have a future timestamp. Ignore it.
  return ageMs === undefined || ageMs < 0 ? Number.NEGATIVE_INFINITY : nowMs - ageMs;
}

/** The lease age that etcd has just reported, if that was after the last sign of life. */
function leaseSince({ nowMs }: Context, { lease }: LeaderSigns, heardMs: number): LeaseAge | undefined {
  const isFresh = lease !== undefined && lease.askedMs > heardMs && nowMs - lease.askedMs <= LIMITS.leaseReportedMs;
  return isFresh ? lease : undefined;
}

/** A live leader would have renewed by now. This separates a dead leader from one that only this member cannot reach. */
function isOverdue(lease: LeaseAge | undefined, renewMs: number): boolean {
  return lease !== undefined && untilOverdueMs(lease, renewMs) <= 0;
}

/** The leader's host may run the etcd leader too, and an etcd election resets the age of every lease. */
function isUnrenewedSinceEtcdElection(lease: LeaseAge | undefined, renewMs: number): boolean {
  const rearm = standingRearm(lease);
  return lease !== undefined && rearm !== undefined && lease.askedMs >= rearmOverdueMs(rearm, renewMs);
}

/** The leader's host refuses connections to both the agent and PostgreSQL. */
function refusesConnections({ link, postgres }: LeaderSigns, standby: StandbyStatus): boolean {
  return link === 'refused' && postgres?.kind === 'refused' && !isReceiverStreaming(standby);
}

/** The leader's PostgreSQL was probed after that time and did not answer. */
function isUnresponsive({ postgres }: LeaderSigns, sinceMs: number): boolean {
  return postgres !== undefined && postgres.kind !== 'answers' && postgres.askedMs > sinceMs;
}

/**
 * A firewall may refuse connections from this member only. Refusals count at once only if another member must vote too,
 * or if other replicas have just lost their streams as well.
 */
function countsAtOnce(ctx: Context, { view }: Revocable, silentMs: number): boolean {
  return silentMs <= LIMITS.refusedMs && (view.sync.value.quorum > 0 || hasMajorityLostStream(ctx));
}

const REFUSES = 'refuses connections to its agent and to PostgreSQL';
const SILENT = 'sends no heartbeat and its PostgreSQL does not answer';
const EVIDENCE = {
  age: 'no WAL arrives, and its lease is not being renewed',
  election: 'no WAL arrives, and its lease has not been renewed since an etcd leader election',
  early: 'no WAL arrives, and etcd has just held a leader election',
  refusal: 'and no WAL arrives',
} as const;

/** How long the leader's machine may only be paused. A paused machine refuses no connection. */
function possiblePauseMs({ config }: Context, { postgres }: LeaderSigns): number {
  return postgres?.kind === 'refused' ? 0 : toleratedSilenceMs(config.pauseToleranceMs);
}

function isLong(silentMs: number, pauseMs: number, isRefusing: boolean): boolean {
  return isRefusing || silentMs >= Math.max(LIMITS.silentLeaderMs, pauseMs);
}

/**
 * The leader's PostgreSQL still streams and its host is up: it refuses connections to the agent, or PostgreSQL has answered since the
 * last heartbeat. An idle primary sends nothing and a busy one may miss a probe, so it gets `health_timeout`, as from its own agent.
 */
function isOnlyAgentDown({ standby, nowMs, config }: Context, signs: LeaderSigns, heardMs: number): boolean {
  const { link, beat, postgresAnsweredMs = -Infinity } = signs;
  const isHostUp = link === 'refused' || postgresAnsweredMs > (beat?.atMs ?? -Infinity);
  if (!isHostUp || standby === undefined || !isReceiverStreaming(standby)) return false;
  return nowMs - Math.max(heardMs, postgresAnsweredMs) < config.healthTimeoutMs;
}

/** Agent, PostgreSQL and lease have all been silent for as long as a short lease would have lasted. */
function isAbandoned(ctx: Context, signs: LeaderSigns): boolean {
  const heardMs = Math.max(signs.beat?.atMs ?? -Infinity, walMs(ctx));
  const ageMs = leaseSince(ctx, signs, heardMs)?.minAgeMs ?? 0;
  const limitMs = Math.max(LIMITS.abandonedMs, possiblePauseMs(ctx, signs));
  if (signs.link === 'open' || Math.min(ageMs, ctx.nowMs - heardMs) < limitMs) return false;
  return isUnresponsive(signs, heardMs) && !isOnlyAgentDown(ctx, signs, heardMs);
}

/** Reasons that hold even during a planned stop, with a failover request pending, or before the first heartbeat. */
function overridingReason(ctx: Context, { leader }: Revocable): string | undefined {
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== leader.term || boundMs(ctx) > 0) return undefined;
  // Its PostgreSQL may still answer, for example on a stalled disk.
  if (signs.said === 'resigns') return `leader ${leader.name} is unhealthy and has asked to be replaced`;
  return isAbandoned(ctx, signs)
    ? `leader ${leader.name} does not answer and has stopped renewing its lease`
    : undefined;
}

function confirmed(suspicion: Suspicion): Suspicion {
  return suspicion.isEarly === true ? { ...suspicion, isEarly: false } : suspicion;
}

function overridingSuspicion(ctx: Context, it: Revocable): Suspicion | undefined {
  const { mem, nowMs } = ctx;
  const { name, term } = it.leader;
  const why = overridingReason(ctx, it);
  if (why === undefined) return undefined;
  if (mem.suspicion?.term === term) return confirmed(mem.suspicion);
  return { leader: name, term, sinceMs: nowMs, heardMs: nowMs, isAtOnce: false, why };
}

/** The evidence that the leader is dead. Undefined if anything suggests that it may be alive. */
function newSuspicion(ctx: Context, it: Revocable, standby: StandbyStatus): Memory['suspicion'] {
  const { leader } = it;
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== leader.term || signs.beat === undefined) return undefined;
  const heardMs = Math.max(signs.beat.atMs, walMs(ctx));
  const silentMs = ctx.nowMs - heardMs;
  const isRefusing = refusesConnections(signs, standby);
  if (
    !isUnresponsive(signs, heardMs) ||
    !isLong(silentMs, possiblePauseMs(ctx, signs), isRefusing) ||
    isOnlyAgentDown(ctx, signs, heardMs)
  )
    return undefined;
  const isRefused = isRefusing && countsAtOnce(ctx, it, silentMs);
  const by = decidedBy(leaseSince(ctx, signs, heardMs), signs.beat.renewMs, isRefused);
  if (by === undefined) return undefined;
  const symptom = isRefusing ? REFUSES : SILENT;
  const why = `leader ${leader.name} ${symptom}, ${EVIDENCE[by]} (last seen ${Math.round(silentMs)} ms ago)`;
  return {
    leader: leader.name,
    term: leader.term,
    sinceMs: ctx.nowMs,
    heardMs,
    isAtOnce: by !== 'age',
    isSilent: !isRefusing,
    ...(by === 'early' && { isEarly: true }),
    why,
  };
}

/** The evidence that the leader is not merely unreachable from this member, if any. With `early`, it is about to come. */
function decidedBy(
  lease: LeaseAge | undefined,
  renewMs: number,
  isRefused: boolean,
): keyof typeof EVIDENCE | undefined {
  if (isOverdue(lease, renewMs)) return 'age';
  if (isUnrenewedSinceEtcdElection(lease, renewMs)) return 'election';
  if (isRefused) return 'refusal';
  return standingRearm(lease) === undefined ? undefined : 'early';
}

/**
 * etcd rounds lease times to seconds, so a renewal may be up to a second older than it seems. That does not matter once
 * it was overdue.
 */
function isRenewedSince(lease: LeaseAge, { sinceMs, isAtOnce }: Suspicion, renewMs: number): boolean {
  const { askedMs, minAgeMs, rearm } = lease;
  const earliestMs = askedMs - minAgeMs - LEASE_ROUNDING_MS;
  if (rearm !== undefined && earliestMs <= (rearm.endedMs ?? Infinity)) return false;
  return isAtOnce ? earliestMs > sinceMs : askedMs > sinceMs && minAgeMs < renewMs;
}

/** The leader has shown a sign of life since it was suspected. */
function isCleared(ctx: Context, suspicion: Suspicion): boolean {
  const signs = ctx.obs.leaderSigns;
  if (signs?.term !== suspicion.term || signs.beat === undefined) return true;
  const { beat, postgres, lease } = signs;
  if (beat.atMs > suspicion.sinceMs || walMs(ctx) > suspicion.sinceMs) return true;
  // PostgreSQL did not answer when the suspicion began, so this answer is newer.
  if (postgres?.kind === 'answers') return true;
  return lease !== undefined && isRenewedSince(lease, suspicion, beat.renewMs);
}

/** An early suspicion lasts only while the lease shows no renewal since etcd's election. */
function reviewed(ctx: Context, suspicion: Suspicion): Suspicion | undefined {
  const signs = ctx.obs.leaderSigns;
  if (suspicion.isEarly !== true || signs?.beat === undefined) return suspicion;
  const by = decidedBy(leaseSince(ctx, signs, suspicion.heardMs), signs.beat.renewMs, false);
  if (by === undefined) return undefined;
  return by === 'early' ? suspicion : confirmed(suspicion);
}

function silenceSuspicion(ctx: Context, it: Revocable): Suspicion | undefined {
  const { standby, mem } = ctx;
  const { suspicion } = mem;
  if (suspicion?.term === it.leader.term) return isCleared(ctx, suspicion) ? undefined : reviewed(ctx, suspicion);
  if (standby === undefined || !standby.replayedAll || !mem.hasStreamed) return undefined;
  return newSuspicion(ctx, it, standby);
}

/** The suspicion after this observation. */
export function suspicionNow(ctx: Context): Memory['suspicion'] {
  const it = revocableLeader(ctx);
  if (it === undefined) return undefined;
  const overriding = overridingSuspicion(ctx, it);
  if (isSilenceExpected(ctx, it) || (overriding !== undefined && ctx.obs.leaderSigns?.said === 'resigns'))
    return overriding;
  return silenceSuspicion(ctx, it) ?? overriding;
}

/** The time until the leader's silence is long enough for a suspicion, while its heartbeat is overdue. No event marks that moment. */
export function untilSilentMs(ctx: Context): number | undefined {
  const signs = ctx.obs.leaderSigns;
  if (signs?.beat === undefined || ctx.nowMs - signs.beat.atMs < OVERDUE_MS) return undefined;
  const limitMs = Math.max(LIMITS.silentLeaderMs, possiblePauseMs(ctx, signs));
  const leftMs = Math.max(signs.beat.atMs, walMs(ctx)) + limitMs - ctx.nowMs;
  return leftMs > 0 ? Math.ceil(leftMs) + 1 : undefined;
}

/** The suspicion against the current leader, whose term may then be revoked. */
export function suspected({ leader, mem }: Context): Suspicion | undefined {
  return leader !== undefined && mem.suspicion?.term === leader.term ? mem.suspicion : undefined;
}
