// Decides what happens to an unhealthy server: leftover processes are killed, an unfit primary steps down if another
// member can take over, and nothing starts on broken storage.
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { PrimaryStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Unfit } from '../../../model/memory/server.ts';
import { stopForCandidate } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, asWarning, type EventDraft, type Ruling } from '../../context/ruling.ts';
import { brokenLink } from '../../questions/leader/broken-link.ts';
import { lastingLockout } from '../../questions/leader/locked-out.ts';
import { betterOff } from '../../questions/members/could-lead.ts';
import { missingVolumeProblem, needsRestart } from '../../questions/server/own-fitness.ts';
import { storageBarsStart, unfitOf, walFreeMiB } from '../../questions/server/unfit.ts';

interface UnfitLeader {
  readonly held: HeldLease;
  readonly unfit: Unfit;
  /** A healthier member that can take over. */
  readonly other: string;
}

function upgradedInPlace({ obs }: Context): Unfit | undefined {
  if (obs.postgres.fitness?.prefersHandover !== true) return undefined;
  return { kind: 'failing', why: 'the collation library of this host has changed', canShutDown: true };
}

/** This member is the leader, its PostgreSQL is unfit, and a healthier member exists. Otherwise there is no failover. */
function unfitLeader(ctx: Context): UnfitLeader | undefined {
  const { held, mem } = ctx;
  if (ctx.paused || held === undefined || mem.servingTerm !== held.term || mem.switchover !== undefined)
    return undefined;
  const unfit = unfitOf(ctx) ?? upgradedInPlace(ctx);
  const other = unfit === undefined ? undefined : betterOff(ctx, unfit)[0]?.name;
  return unfit === undefined || other === undefined ? undefined : { held, unfit, other };
}

/**
 * Backends notice on their own that the postmaster has died, and a server that is being started soon has a postmaster,
 * so both get a moment. If the lease is lost they get none, because they must not write.
 */
function mayTakeTime({ obs, mem, nowMs }: Context): boolean {
  return obs.lease.kind !== 'lost' && nowMs - (mem.leftoversSinceMs ?? nowMs) < LIMITS.leftoversMs;
}

/**
 * Rule H10. Kills processes that outlived the postmaster. Until they are gone, PostgreSQL is not reported as stopped or started
 * again.
 */
export function killLeftovers(ctx: Context): Ruling | undefined {
  const { postmaster, health } = ctx.obs.postgres;
  if (ctx.paused || postmaster !== undefined || health.leftovers === 0) return undefined;
  if (ctx.obs.job !== undefined && !jobHas(ctx.obs.job.job, 'background')) return undefined;
  const mayLeave = ctx.held === undefined && ctx.leader?.name !== ctx.me;
  if (mayLeave && ctx.obs.requests.some((request) => request.kind === 'shutdown')) return undefined;
  const problem = REPLICATION_ERRORS.leftoverProcesses({ count: health.leftovers });
  if (mayTakeTime(ctx))
    return { why: 'waiting for the remaining PostgreSQL processes to exit', wakeInMs: LIMITS.leftoversMs / 10 };
  return {
    ...asWarning(problem),
    steps: [{ kind: 'fence', why: 'processes remain after the postmaster exited' }],
    memory: { fencingSinceMs: ctx.mem.fencingSinceMs ?? ctx.nowMs },
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

function unfitEvent(ctx: Context, { unfit, other, held }: UnfitLeader): EventDraft {
  const problem = REPLICATION_ERRORS.primaryUnfit({ detail: unfit.why, member: other });
  return {
    kind: 'member.unfit',
    text: `${ctx.me} is stepping down: ${problem.message}`,
    level: 'ERROR',
    problem,
    evidence: { unfit: unfit.kind, reign: held.term, walFreeMiB: walFreeMiB(ctx) ?? null },
  };
}

/**
 * Rule H20. A server that cannot write cannot shut down cleanly, so it is killed. If it still sends WAL, a standby gets all of it
 * first.
 */
export function killUnfit(ctx: Context): Ruling | undefined {
  const it = unfitLeader(ctx);
  if (it === undefined || it.unfit.canShutDown === true || ctx.obs.postgres.postmaster === undefined) return undefined;
  const { unfit, other, held } = it;
  if (stillSendsWal(unfit) && ctx.primary !== undefined && !hasStandbyAllWal(ctx, ctx.primary)) return undefined;
  const isNew = ctx.mem.yielding?.term !== held.term;
  return {
    why: `killing PostgreSQL so that ${other} can take over: ${unfit.why}`,
    level: 'WARNING',
    steps: [{ kind: 'fence', why: unfit.why }],
    memory: { yielding: { ...unfit, term: held.term }, fencingSinceMs: ctx.mem.fencingSinceMs ?? ctx.nowMs },
    events: isNew ? [unfitEvent(ctx, it)] : [],
    wakeInMs: LIMITS.paceMs,
  };
}

/** A shutdown checkpoint could not reach a standby either. After the kill, the election proceeds as after a crash. */
function killWithoutStandbys({ held, mem, obs, paused, nowMs }: Context, why: string): Ruling | undefined {
  if (paused || held === undefined || obs.postgres.postmaster === undefined) return undefined;
  return {
    why: `killing PostgreSQL: ${why}`,
    level: 'WARNING',
    steps: [{ kind: 'fence', why }],
    memory: { yielding: { kind: 'link', why, term: held.term }, fencingSinceMs: mem.fencingSinceMs ?? nowMs },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule H20. Continues what one of the next two rules began, even if its evidence is gone. */
export function repeatKill(ctx: Context): Ruling | undefined {
  const { yielding } = ctx.mem;
  if (yielding?.kind !== 'link' || yielding.term !== ctx.held?.term) return undefined;
  return killWithoutStandbys(ctx, yielding.why);
}

function stepDown(ctx: Context, problem: Problem): Ruling | undefined {
  const { held } = ctx;
  // No successor can be elected without etcd.
  if (held === undefined || held.failingSinceMs !== undefined) return undefined;
  const text = `${ctx.me} is stepping down: ${problem.message}`;
  const evidence = { unfit: 'link', reign: held.term };
  const kill = killWithoutStandbys(ctx, 'WAL reaches no standby');
  return kill && { ...kill, events: [{ kind: 'member.unfit', text, level: 'ERROR', problem, evidence }] };
}

/** Rule H20. */
export function killAfterLockout(ctx: Context): Ruling | undefined {
  const lockout = lastingLockout(ctx);
  if (lockout === undefined) return undefined;
  const values = { standbys: lockout.standbys.join(', '), member: lockout.successor };
  return stepDown(ctx, REPLICATION_ERRORS.standbysLockedOut(values));
}

/** Rule H20. */
export function killBehindBrokenLink(ctx: Context): Ruling | undefined {
  const link = brokenLink(ctx);
  if (link === undefined) return undefined;
  const values = { standbys: link.standbys.join(', '), member: link.successor };
  return stepDown(ctx, REPLICATION_ERRORS.primaryLinkBroken(values));
}

/** The server still responds and sends its WAL, so there is time to wait for a standby to receive it. */
function stillSendsWal({ kind }: Unfit): boolean {
  return kind === 'readOnly' || kind === 'failing';
}

function hasStandbyAllWal(ctx: Context, primary: PrimaryStatus): boolean {
  const names = new Set(ctx.view?.members.map(({ name }) => name));
  return primary.senders.some(
    ({ name, flushLsn }) => names.has(name) && flushLsn !== undefined && flushLsn >= primary.flushLsn,
  );
}

/** Rule H30. PostgreSQL is certainly stopped, so the other members need not wait for the lease to expire. */
export function releaseLock(ctx: Context): Ruling | undefined {
  const { held, mem, obs } = ctx;
  if (ctx.paused || held === undefined || obs.postgres.postmaster !== undefined || obs.job !== undefined)
    return undefined;
  const isYielding = mem.yielding?.term === held.term;
  const blocker = isYielding ? mem.yielding : storageBarsStart(ctx);
  const it = isYielding ? undefined : unfitLeaderWhileDown(ctx, held);
  if (blocker === undefined || (!isYielding && it === undefined)) return undefined;
  return {
    why: `releasing the leader lock: ${blocker.why}`,
    level: 'DEBUG',
    steps: [releaseStep(ctx, held.term, undefined)],
    memory: { standAsideUntilMs: ctx.nowMs + LIMITS.unfitAsideMs, resignedTerm: held.term },
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock: ${blocker.why}`,
        level: 'ERROR',
        evidence: { unfit: blocker.kind, reign: held.term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

function unfitLeaderWhileDown(ctx: Context, held: HeldLease): UnfitLeader | undefined {
  const blocker = storageBarsStart(ctx);
  const other = blocker === undefined ? undefined : betterOff(ctx, blocker)[0]?.name;
  if (blocker === undefined || other === undefined || ctx.mem.switchover !== undefined || ctx.paused) return undefined;
  return { held, unfit: blocker, other };
}

/** Rule H40. A shutdown checkpoint is still possible, so the leader hands over as in a switchover and loses nothing. */
export function handOver(ctx: Context): Ruling | undefined {
  const it = unfitLeader(ctx);
  if (it?.unfit.canShutDown !== true || ctx.primary === undefined || ctx.obs.job !== undefined) return undefined;
  if (ctx.nowMs < ctx.mem.handOverAgainMs || needsRestart(ctx)) return undefined;
  const streaming = new Set(ctx.primary.senders.filter(({ state }) => state === 'streaming').map(({ name }) => name));
  const candidate = betterOff(ctx, it.unfit).find(({ name }) => streaming.has(name))?.name;
  if (candidate === undefined) return undefined;
  const why = `${it.unfit.why}; ${candidate} ${it.unfit.kind === 'full' ? 'has more free space' : 'is healthier'}`;
  const switchover: Memory['switchover'] = {
    term: it.held.term,
    revision: 0,
    candidate,
    shutdownLsn: undefined,
    stoppedMs: undefined,
    releasedMs: undefined,
  };
  return {
    why: `switchover to ${candidate}: ${why}`,
    steps: [stopForCandidate(ctx, candidate, { why })],
    memory: { switchover, handOverAgainMs: ctx.nowMs + LIMITS.handOverAgainMs },
    events: [unfitEvent(ctx, { ...it, other: candidate })],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule H50. A start would hang on this storage and block all other work. */
export function awaitStorage(ctx: Context): Ruling | undefined {
  if (ctx.obs.postgres.postmaster !== undefined || ctx.obs.postgres.data.kind === 'empty') return undefined;
  const blocker = storageBarsStart(ctx);
  if (blocker === undefined) return undefined;
  return {
    ...asError(missingVolumeProblem(ctx) ?? REPLICATION_ERRORS.storageBlocksStart({ detail: blocker.why })),
    wakeInMs: LIMITS.primaryQuietMs,
  };
}
