// Decides when a crashed primary's WAL is checked, and what happens if some is lost. A primary that went backwards does
// not lead (docs/adr/0039-check-wal-before-recovery.md).
import type { Problem } from '../../../../errors/problem.ts';
import { DAMAGED_WAL_ERRORS } from '../../../../errors/damaged-wal.ts';
import { probedPosition } from '../../../election/contenders.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { Job } from '../../../model/job.ts';
import { hasWalCheckFailed } from '../../../model/memory/wal.ts';
import type { PeerAnswer } from '../../../model/observation.ts';
import { isCrashedPrimary } from '../../../recovery/divergence.ts';
import { healing } from '../../actions/healing.ts';
import { leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsWith } from '../../actions/settings.ts';
import { voteWithdrawal } from '../../actions/voting.ts';
import { type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, asError, type LaterRules, nextJob, type Ruling, startJob } from '../../context/ruling.ts';
import { isVoter, synchronousVoters } from '../../questions/members/sync-standbys.ts';
import { lostFilesProblem } from '../../questions/server/own-fitness.ts';
import {
  forcedCandidate,
  isKeptAhead,
  lossProblem,
  lossWaitMs,
  lostFilesWaitMs,
} from '../../questions/wal/wal-state.ts';

function keptAhead(ctx: Context): Ruling {
  const problem = DAMAGED_WAL_ERRORS.aheadOfPrimary({ member: ctx.me });
  const ruling = { ...asError(problem), wakeInMs: LIMITS.primaryQuietMs };
  const request = ctx.obs.requests.find(({ kind }) => kind === 'restart');
  if (request !== undefined)
    return { ...ruling, steps: [{ kind: 'answer', requestId: request.id, ok: false, text: problem.message }] };
  if (ctx.standby?.upstream !== undefined && ctx.nowMs >= ctx.mem.holdOffMs)
    return {
      ...ruling,
      steps: [startJob(ctx, { kind: 'cutOff', settings: settingsWith(ctx, undefined) }, LIMITS.cutOffMs)],
    };
  if (isVoter(ctx)) return { ...leaveSyncForRepair(ctx, problem.message), ...ruling };
  return { ...ruling, ...healing(ctx, 'stream', 1, problem) };
}

/**
 * Rule K10. The primary's new WAL may already have overwritten the local files, so even a start without an upstream could replay it.
 * A running server stays up, so that its rows can be copied.
 */
export function keepAhead(ctx: Context): Ruling | undefined {
  // I11: this WAL may be the only copy of acknowledged commits, which later rules would overwrite or discard.
  if (!isKeptAhead(ctx) || ctx.paused || ctx.mayWrite || ctx.held !== undefined) return undefined;
  if (ctx.leader === undefined && forcedCandidate(ctx.view) !== undefined && ctx.standby !== undefined)
    return undefined;
  // A member with a vote gives no failsafe grants.
  return voteWithdrawal(ctx) ?? keptAhead(ctx);
}

/** Rule K20. Recovery in place would write different WAL at positions that the standbys already have. */
export function releaseLock(ctx: Context): Ruling | undefined {
  const { held, mem } = ctx;
  if (mem.walLoss === undefined || held === undefined || mem.servingTerm !== held.term) return undefined;
  if (controlOf(ctx) === undefined || ctx.view === undefined) return undefined;
  const problem = lossProblem(mem.walLoss);
  const text = `${ctx.me} is releasing the leader lock: ${problem.message}`;
  return {
    ...asDebug(problem),
    steps: [releaseStep(ctx, held.term, undefined)],
    memory: { resignedTerm: held.term, switchover: undefined },
    events: [{ kind: 'leader.released', text, level: 'ERROR', problem, evidence: { reign: held.term } }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Why the data must not be started: it lacks WAL or files that it once had. */
function dataLoss(ctx: Context): Problem | undefined {
  if (ctx.mem.walLoss !== undefined) return lossProblem(ctx.mem.walLoss);
  return controlOf(ctx) && lostFilesProblem(ctx);
}

/** Rule K30. Its pages may be newer than its WAL. pg_rewind finds changed pages only through the WAL, so it would miss them. */
export function replaceData(ctx: Context): Ruling | undefined {
  const { mem, leader, me, paused } = ctx;
  const problem = dataLoss(ctx);
  if (problem === undefined || mem.reclone !== undefined || paused) return undefined;
  if (leader === undefined || leader.name === me) return undefined;
  const files = mem.walLoss === undefined && ({ isForLostFiles: true } as const);
  // I11: a rewind would leave pages with changes that exist on no other member, so only a clone will do.
  const reclone = { cause: 'broken', why: problem.message, fromLeader: false, ...files } as const;
  return { ...asError(problem), memory: { reclone, recorded: undefined }, wakeInMs: 0 };
}

function recovers(job: Job | undefined): boolean {
  return job?.kind === 'recoverCrash' || jobHas(job, 'startsServer');
}

/**
 * A manual failover may need the vote of a member that lost WAL. It starts a member that lost files only as its candidate, because a
 * start ends the record of the loss, and that member's vote says nothing.
 */
function isWaitOver(ctx: Context): boolean {
  const { held, view, mem, me, nowMs } = ctx;
  if (held !== undefined) return true;
  if (mem.walLoss !== undefined) return forcedCandidate(view) !== undefined || lossWaitMs(ctx) === 0;
  return forcedCandidate(view) === me || nowMs - (mem.candidateSinceMs ?? nowMs) >= lostFilesWaitMs(ctx);
}

function whyDown(ctx: Context, { message }: Problem): string {
  const waitMs = ctx.mem.walLoss === undefined ? lostFilesWaitMs(ctx) : Infinity;
  if (waitMs === 0 || waitMs === Infinity) return message;
  return `${message}; waiting up to ${waitMs / 1000} s for another member to take over, and then starting on the files that are there now`;
}

/** Rule K40. While the server stays down, pg_control lets a restarted agent find the same proof. */
export function stayDown(ctx: Context, laterRules: LaterRules): Ruling | undefined {
  const problem = dataLoss(ctx);
  if (problem === undefined || controlOf(ctx) === undefined) return undefined;
  const job = nextJob(ctx, laterRules);
  if (!recovers(job)) return undefined;
  if (isWaitOver(ctx) && job?.kind === 'startStandby' && job.follow === undefined) return undefined;
  return { ...asError(problem), why: whyDown(ctx, problem), wakeInMs: LIMITS.primaryQuietMs };
}

function isDownAfterCrash(ctx: Context): boolean {
  if (ctx.paused || ctx.config.standbyCluster !== undefined || ctx.mem.crashRecovered) return false;
  return controlOf(ctx) !== undefined && isCrashedPrimary(ctx.obs.postgres.data);
}

/** Rule K50. Runs only in place of a recovery, so it delays no handover. */
export function checkWal(ctx: Context, laterRules: LaterRules): Ruling | undefined {
  // I11: without the check, recovery would take the first unreadable record for the end of the WAL, and drop the
  // commits after it.
  if (ctx.mem.isWalChecked || !isDownAfterCrash(ctx) || !recovers(nextJob(ctx, laterRules))) return undefined;
  return {
    why: 'PostgreSQL was not shut down cleanly; checking its WAL before recovery',
    steps: [startJob(ctx, { kind: 'checkWal' }, LIMITS.checkWalMs)],
    probe: ctx.mem.lastStandbys,
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * An agent answers from its last observation. One that still shows streaming can predate the crash, and so can a failed request,
 * which has no time.
 */
function hasFinalPosition(answer: PeerAnswer | undefined, goneMs: number): boolean {
  if (answer?.kind !== 'seen' || answer.atMs < goneMs) return false;
  return answer.value.replicationState !== 'streaming' && probedPosition(answer.value) !== undefined;
}

/** Standbys may have WAL that was flushed after this agent last queried the primary. Without a check, K55 needs them. */
function standbysToCompare(ctx: Context): readonly string[] {
  if (hasWalCheckFailed(ctx.mem)) return synchronousVoters(ctx);
  return ctx.mem.crashedWal === undefined ? [] : ctx.mem.lastStandbys;
}

/** Rule K60. */
export function askStandbys(ctx: Context, laterRules: LaterRules): Ruling | undefined {
  const { goneMs = -Infinity } = ctx.mem;
  // Answers from before a long check have expired.
  const sinceMs = Math.max(goneMs, ctx.mem.walCheckedMs);
  if (ctx.nowMs - sinceMs >= LIMITS.crashAnswerMs) return undefined;
  const members = ctx.view?.members ?? ctx.mem.voters.members;
  const awaited = standbysToCompare(ctx).filter(
    (name) => !hasFinalPosition(ctx.obs.peers.get(name), goneMs) && members.some((member) => member.name === name),
  );
  if (awaited.length === 0 || !jobHas(nextJob(ctx, laterRules), 'opensForWrites')) return undefined;
  return {
    why: `comparing the WAL with ${awaited.join(', ')} before recovery`,
    level: 'DEBUG',
    // Every answer wakes the loop, so the requests need a pace of their own.
    probe: ctx.nowMs - ctx.mem.probedMs >= LIMITS.paceMs ? awaited : [],
    wakeInMs: LIMITS.paceMs,
  };
}
