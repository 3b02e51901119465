// Decides what to do about a standby that does not replicate, and about a request to reinitialize it. These rules may
// stop it and note that it needs a clone. repair.ts then replaces the data.
import { MIGRATE_ERRORS } from '../../../../errors/features/migrate.ts';
import { HA_ERRORS } from '../../../../errors/ha.ts';
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { isDemotedForSwitch, refusalDuringSwitch } from '../../../model/cluster-switch.ts';
import { type Detour, lacksSpace, type ServerTrouble } from '../../../model/healing.ts';
import { JOB_KINDS, jobHas } from '../../../model/job-kinds.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import { isMigrating } from '../../../model/migration.ts';
import type { ReplayStall } from '../../../model/readiness.ts';
import { isOverwritten } from '../../../model/restore.ts';
import { troubleProblem } from '../../../recovery/trouble.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import { healing } from '../../actions/healing.ts';
import { endLeavingSync, leaveSyncFirst, leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { setAsideStep } from '../../actions/unrewindable.ts';
import { type Context, leaderServes } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, type Ruling, startJob, withHint } from '../../context/ruling.ts';
import { suspected } from '../../questions/election/suspicion.ts';
import { isVoter, isVoterOfLeader } from '../../questions/members/sync-standbys.ts';
import { cloneTurn } from '../../questions/replica/clone-turn.ts';
import { repairSource, whyStartCannotFinish } from '../../questions/replica/repair-source.ts';
import { targetToFollow } from '../../questions/replica/whom-to-follow.ts';
import { isReplayStuck } from '../../questions/server/progress.ts';

const STALL_ERRORS: Readonly<Record<ReplayStall, () => Problem>> = {
  blocked: REPLICATION_ERRORS.replayStuck,
  paused: REPLICATION_ERRORS.replayPaused,
  delayed: REPLICATION_ERRORS.replayDelayed,
};

type Asked = Extract<Context['obs']['requests'][number], { kind: 'reinitialize' }>;

function asked(ctx: Context): Asked | undefined {
  return ctx.obs.requests.find((request): request is Asked => request.kind === 'reinitialize');
}

function refusal(ctx: Context, { force }: Asked): string | undefined {
  if (isMigrating(ctx.view)) return MIGRATE_ERRORS.inProgress({ action: 'reinitialize' }).message;
  if (isDemotedForSwitch(ctx.view)) return refusalDuringSwitch(ctx.view, 'reinitialize')?.message;
  if (ctx.leader === undefined) return 'Cluster has no leader, can not reinitialize';
  if (ctx.leader.name === ctx.me || ctx.held !== undefined) return 'I am the leader, can not reinitialize';
  if (isOverwritten(ctx)) return withHint(HA_ERRORS.stoppedForOverwrite());
  // A repair that waits for space has nothing to cancel.
  return force || lacksSpace(ctx.mem.asideRefused) ? undefined : whyBusy(ctx);
}

function whyBusy(ctx: Context): string | undefined {
  if (ctx.mem.reclone?.cause === 'reinitialize') return 'reinitialize already in progress';
  const { job } = ctx.obs;
  return job === undefined || jobHas(job.job, 'background')
    ? undefined
    : `${JOB_KINDS[job.job.kind].activity} already in progress`;
}

/** Rule N10. */
export function refuseReinitialize(ctx: Context): Ruling | undefined {
  const request = asked(ctx);
  const text = request === undefined ? undefined : refusal(ctx, request);
  if (request === undefined || text === undefined) return undefined;
  return {
    why: text,
    steps: [{ kind: 'answer', requestId: request.id, ok: false, text }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule N20. Continues like any other re-clone. A running job is cancelled first, so that nothing else touches the data. */
export function reinitialize(ctx: Context): Ruling | undefined {
  const request = asked(ctx);
  if (request === undefined) return undefined;
  const why = 'requested by an operator';
  const { job } = ctx.obs;
  const cancel =
    job === undefined || job.cancelled ? [] : [{ kind: 'cancelJob', why: `reinitialize: ${why}` } as const];
  return {
    why: `reinitialize: ${why}`,
    level: 'DEBUG',
    steps: [{ kind: 'answer', requestId: request.id, ok: true, text: 'reinitialize started' }, ...cancel],
    memory: {
      reclone: {
        cause: 'reinitialize',
        why,
        fromLeader: request.fromLeader,
        ...(request.removesData && { removesData: true }),
      },
      asideRefused: undefined,
      recorded: undefined,
      holdOffMs: 0,
      ...healing(ctx, 'clone', 1, why).memory,
    },
    events: healing(ctx, 'clone', 1, why).events,
    wakeInMs: 0,
  };
}

/** Rule M10. Files that are not a readable cluster are moved aside only when an operator requests a reinit. */
export function setAsideForeign(ctx: Context): Ruling | undefined {
  const { kind } = ctx.obs.postgres.data;
  const isAsked = ctx.mem.reclone?.cause === 'reinitialize' && ctx.leader !== undefined;
  if (!isAsked || (kind !== 'foreign' && kind !== 'unreadable') || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  return {
    why: 'reinitialize: moving aside the contents of the data directory',
    steps: [setAsideStep(ctx, { work: 'diverged' }, 'moveAside')],
  };
}

/** A synchronous standby is replaced first. If the leader fails meanwhile, the election needs its vote. */
function stopForReinitialize(ctx: Context, reason: string): Ruling | undefined {
  const mayBeNeeded = suspected(ctx) !== undefined || (isVoterOfLeader(ctx) && !leaderServes(ctx));
  if (mayBeNeeded && ctx.standby !== undefined) return undefined;
  const leaving = ctx.standby && leaveSyncFirst(ctx, 'reinitialize');
  return leaving ?? { ...stopToReclone(ctx, 'immediate', reason), memory: endLeavingSync(ctx) };
}

function stopToReclone(ctx: Context, mode: 'fast' | 'immediate', reason: string): Ruling {
  const why = `stopping PostgreSQL to reinitialize it: ${reason}`;
  return { why, steps: [startJob(ctx, { kind: 'stop', mode, checkpointFirst: false, why }, LIMITS.stopMs)] };
}

/** Rule M20. Stops a read-only server so that its data can be replaced. */
export function stopForRepair(ctx: Context): Ruling | undefined {
  const { postgres } = ctx.obs;
  const { reclone } = ctx.mem;
  if (reclone === undefined || postgres.postmaster === undefined || ctx.mayWrite) return undefined;
  if (ctx.paused && reclone.cause !== 'reinitialize') return undefined;
  if (repairSource(ctx) === undefined) return undefined;
  if (reclone.cause === 'reinitialize') return stopForReinitialize(ctx, reclone.why);
  return stopToReclone(ctx, 'fast', reclone.why);
}

/** Rule M30. Stops a standby that is still starting after its start job was cancelled, or that a previous agent started. */
export function stopStarting(ctx: Context): Ruling | undefined {
  const { postmaster, starting, trouble } = ctx.obs.postgres;
  const since = ctx.mem.startingSinceMs ?? ctx.nowMs;
  if (ctx.paused || postmaster === undefined || !starting || ctx.mayWrite || repairSource(ctx) === undefined)
    return undefined;
  const why = whyStartCannotFinish(ctx, ctx.nowMs - since);
  if (why === undefined) return undefined;
  const isGone = trouble?.kind === 'walRemoved';
  return {
    why: `PostgreSQL cannot finish starting: ${why}; stopping it for repair`,
    level: 'WARNING',
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why }, LIMITS.stopMs)],
    memory: isGone ? { reclone: { cause: 'walRemoved', why, fromLeader: false }, recorded: undefined } : {},
    wakeInMs: LIMITS.paceMs,
  };
}

interface Stuck {
  readonly standby: StandbyStatus;
  readonly forMs: number;
}

/** A standby that is configured to stream from a running leader, but is not streaming. */
function notStreaming(ctx: Context): Stuck | undefined {
  const { standby, mem } = ctx;
  const source = repairSource(ctx);
  if (source?.serves !== true || standby?.upstream === undefined) return undefined;
  if (standby.receiver?.status === 'streaming') return undefined;
  return { standby, forMs: ctx.nowMs - (mem.notStreamingSinceMs ?? ctx.nowMs) };
}

/** An error that PostgreSQL reports while no WAL arrives, and that only a rewind or a new clone can fix. */
function lastingTrouble(ctx: Context): ServerTrouble | undefined {
  const { trouble } = ctx.obs.postgres;
  const movedMs = ctx.mem.progress?.atMs ?? ctx.nowMs;
  if (ctx.nowMs - movedMs < LIMITS.walGoneMs) return undefined;
  if (trouble?.kind === 'walDamaged') return hasRefetched(ctx) ? trouble : undefined;
  return trouble?.kind === 'walRemoved' || trouble?.kind === 'diverged' ? trouble : undefined;
}

/** Streaming has been down for long enough to try the next repair stage. */
function isStreamingOverdue(ctx: Context): boolean {
  return !ctx.paused && (notStreaming(ctx)?.forMs ?? 0) >= LIMITS.walGoneMs;
}

function switchUpstream(ctx: Context, detour: Detour, why: string): Ruling {
  const { memory, events } = healing(ctx, 'stream', 1, why);
  return { why, level: 'DEBUG', memory: { ...memory, detour, notStreamingSinceMs: ctx.nowMs }, events, wakeInMs: 0 };
}

function hasRefetched({ mem, standby }: Context): boolean {
  return standby !== undefined && mem.refetchedLsn === standby.replayedLsn;
}

/**
 * Rule M35. A full clone is expensive, and the leader may still have WAL that a cascading upstream has removed. The leader is
 * tried only once, because this member may not be able to reach it.
 */
export function makeDetour(ctx: Context): Ruling | undefined {
  const { leader } = ctx;
  const { detour } = ctx.mem;
  if (leader === undefined || detour?.hasFailed === true || !isStreamingOverdue(ctx)) return undefined;
  if (detour !== undefined)
    return switchUpstream(
      ctx,
      { ...detour, hasFailed: true },
      `leader ${leader.name} did not send the missing WAL either`,
    );
  const upstream = whomToFollow(ctx.topology, ctx.me) ?? leader.name;
  if (upstream === leader.name || lastingTrouble(ctx)?.kind !== 'walRemoved') return undefined;
  const why = `${upstream} has removed WAL that this member needs; streaming from leader ${leader.name} instead`;
  return switchUpstream(ctx, { term: leader.term, hasFailed: false }, why);
}

/** Only stops the server. The rules for a stopped member start it again. */
function restartStandby(ctx: Context, problem: Problem, purpose: string, noted: Partial<Memory>): Ruling {
  const { memory, events } = healing(ctx, 'stream', 1, problem);
  const why = `restarting PostgreSQL to ${purpose}`;
  return {
    why,
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why }, LIMITS.stopMs)],
    memory: { ...memory, ...noted, notStreamingSinceMs: ctx.nowMs, progress: undefined },
    events,
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule M37. PostgreSQL rereads damaged WAL forever, because it remembers having received it. After a restart it requests that WAL again.
 * It then reports less WAL than it has acknowledged, so it must leave /sync first.
 */
export function refetchWal(ctx: Context): Ruling | undefined {
  const it = notStreaming(ctx);
  const { trouble } = ctx.obs.postgres;
  if (it === undefined || trouble?.kind !== 'walDamaged' || hasRefetched(ctx)) return undefined;
  if (ctx.paused || it.forMs < LIMITS.reportMs) return undefined;
  const problem = troubleProblem(trouble);
  if (isVoter(ctx) && ctx.held === undefined) return leaveSyncForRepair(ctx, problem.message);
  return restartStandby(ctx, problem, 'fetch damaged WAL again', { refetchedLsn: it.standby.replayedLsn });
}

/** The stream also ends when the leader fails. A restart would then delay the election, which needs no WAL receiver. */
function hasLeaderOutlivedStream({ leader, held, obs, mem, nowMs, config }: Context): boolean {
  const endedMs = mem.notStreamingSinceMs ?? nowMs;
  // A dead leader's lock does not outlast ttl.
  if (held !== undefined || nowMs - endedMs > config.ttlMs + LIMITS.reportMs) return true;
  const answer = leader && obs.peers.get(leader.name);
  if (answer?.kind !== 'seen' || answer.value.state !== 'running') return false;
  // An idle leader may take that long to notice that its server is gone.
  return answer.atMs > endedMs + LIMITS.primaryQuietMs;
}

/**
 * Rule M38. Each new WAL receiver loads its library from disk, and that of a newer minor version may not fit the running server.
 * The restart keeps all WAL, so the member stays in /sync. Commits may be waiting for it.
 */
export function restartForLibrary(ctx: Context): Ruling | undefined {
  const { trouble } = ctx.obs.postgres;
  if (trouble?.kind !== 'receiverLibrary' || notStreaming(ctx) === undefined) return undefined;
  // Damaged WAL also ends a stream. M37 then restarts the server, after it has left /sync.
  if (ctx.standby?.hasUnreadableWal === true) return undefined;
  if (ctx.paused || ctx.mem.restartedForLibrary || !hasLeaderOutlivedStream(ctx)) return undefined;
  return restartStandby(ctx, troubleProblem(trouble), 'load its WAL receiver', { restartedForLibrary: true });
}

/** Rule M40. Neither the leader nor an archive can supply the missing WAL. */
export function leaveForClone(ctx: Context): Ruling | undefined {
  const it = notStreaming(ctx);
  const trouble = lastingTrouble(ctx);
  if (it === undefined || trouble === undefined || !isStreamingOverdue(ctx)) return undefined;
  const cause = trouble.kind === 'walRemoved' ? 'walRemoved' : trouble.kind === 'walDamaged' ? 'broken' : 'refused';
  const why = trouble.text;
  // I7: until the leader has removed this member from /sync, an election may need its data.
  if (isVoter(ctx) && ctx.held === undefined) return leaveSyncForRepair(ctx, why);
  const verdict = ctx.held === undefined ? cloneTurn(ctx, cause) : undefined;
  if (verdict?.kind === 'wait') {
    const { memory, events } = healing(ctx, 'clone', 1, `${why}; ${verdict.why}`);
    return {
      why: verdict.why,
      level: 'DEBUG',
      memory: { ...memory, cloneTurn: verdict.turn },
      events,
      wakeInMs: LIMITS.nudgeMs,
    };
  }
  return {
    why: `not streaming for ${Math.round(it.forMs / 1000)} s: ${why}`,
    level: 'WARNING',
    ...healing(ctx, 'clone', ctx.mem.cloneTries + 1, why),
    memory: {
      reclone: { cause, why, fromLeader: false },
      cloneTurn: undefined,
      recorded: undefined,
      ...healing(ctx, 'clone', 1, why).memory,
    },
    wakeInMs: 0,
  };
}

function replicationProblem(ctx: Context): Problem | undefined {
  const it = notStreaming(ctx);
  if (it !== undefined && it.forMs >= LIMITS.reportMs) return whyNotStreaming(ctx, it.standby);
  const { standby } = ctx;
  if (standby === undefined || !isReplayStuck(standby, ctx.mem.progress, ctx.nowMs)) return undefined;
  return standby.replayPaused ? STALL_ERRORS.paused() : STALL_ERRORS[standby.replayStall ?? 'blocked']();
}

/** PostgreSQL starts a WAL receiver only when replay runs out of WAL, so a stall is a reason too. */
function whyNotStreaming(ctx: Context, { replayStall }: StandbyStatus): Problem {
  const { trouble } = ctx.obs.postgres;
  if (trouble?.kind === 'foreign' && repairSource(ctx)?.isRemote === true)
    return REPLICATION_ERRORS.sourceReplaced({ detail: trouble.text });
  if (trouble !== undefined) return troubleProblem(trouble);
  if (replayStall !== undefined) return STALL_ERRORS[replayStall]();
  return REPLICATION_ERRORS.notStreaming({
    upstream: targetToFollow(ctx)?.member ?? repairSource(ctx)?.name ?? 'the upstream',
  });
}

/** Rule M50. Reports why replication is down, with a hint. PostgreSQL keeps retrying in the meantime. */
export function reportProblem(ctx: Context): Ruling | undefined {
  const problem = replicationProblem(ctx);
  if (problem === undefined || ctx.mem.healing?.why === withHint(problem)) return undefined;
  const rung = ctx.obs.postgres.trouble?.kind === 'walRemoved' ? 'archive' : 'stream';
  return { ...asDebug(problem), ...healing(ctx, rung, 1, problem), wakeInMs: LIMITS.nudgeMs };
}
