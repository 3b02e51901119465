// Decides whether the running job is cancelled or awaited. While J20 waits for a job, no later rule is asked.
import { JOB_KINDS, jobHas } from '../../../model/job-kinds.ts';
import type { FollowTarget, Job } from '../../../model/job.ts';
import { type Context, leaderServes, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { remoteTarget } from '../../context/standby-cluster.ts';
import { mayStream } from '../../questions/election/own-vote.ts';
import { crashChoice } from '../../questions/leader/crash-choice.ts';
import { isStartOverdue } from '../../questions/leader/start-overdue.ts';
import { isCloneSource } from '../../questions/replica/clone-source.ts';
import { whyStartCannotFinish } from '../../questions/replica/repair-source.ts';
import { leaderToStartWith, targetToFollow } from '../../questions/replica/whom-to-follow.ts';
import { isAdvancing } from '../../questions/server/progress.ts';

type Copy = Extract<Job, { kind: 'clone' | 'rewind' }>;

/** The rule that starts a job logs it. A job that runs for longer than this is logged once more. */
const LONG_JOB_MS = 5_000;

/** Why the running job should be cancelled: it needs the lease, or its source is no longer valid. */
function reasonToCancel(ctx: Context): string | undefined {
  const { job } = ctx.obs;
  if (job === undefined || job.cancelled) return undefined;
  const { kind } = job.job;
  if (jobHas(job.job, 'needsLease') && ctx.held === undefined) return 'this member no longer holds the leader lock';
  if (kind === 'rewind' || kind === 'clone') return reasonToCancelCopy(ctx, job.job, job.startedMs);
  if (kind === 'copySlots') return lostLeadership(ctx, job.job.from);
  return kind === 'startStandby' ? startedWithout(ctx, job.job, ctx.nowMs - job.startedMs) : undefined;
}

function lostLeadership({ view, leader }: Context, { member }: FollowTarget): string | undefined {
  return view !== undefined && leader?.name !== member ? `${member} is no longer the leader` : undefined;
}

/** A long copy is not cancelled when the leader key is briefly missing, or when its source replica stops streaming. */
function isSpared(ctx: Context, { kind, from }: Copy, startedMs: number): boolean {
  if (from === undefined || ctx.nowMs - startedMs < LIMITS.copyGraceMs) return false;
  const source = memberOf(ctx, from.member)?.data;
  if (kind === 'clone' && source?.role === 'replica' && source.state === 'running') return true;
  return ctx.nowMs - (ctx.mem.candidateSinceMs ?? -Infinity) < LIMITS.copyGraceMs;
}

/**
 * A server of the remote cluster stays a valid source while the configuration names it, regardless of the local leader.
 */
function reasonToCancelCopy(ctx: Context, copy: Copy, startedMs: number): string | undefined {
  const { kind, from } = copy;
  if (from?.remote !== undefined)
    return remoteTarget(ctx)?.member === from.member
      ? undefined
      : `${from.member} is no longer the configured upstream`;
  if (isSpared(ctx, copy, startedMs)) return undefined;
  if (kind === 'clone') return reasonToCancelClone(ctx, from);
  return lostLeadership(ctx, from);
}

/** A former leader may have diverged WAL. A replica remains a valid source when the leader changes. */
function reasonToCancelClone(ctx: Context, from: FollowTarget | undefined): string | undefined {
  if (from === undefined || ctx.view === undefined || ctx.leader?.name === from.member) return undefined;
  return isCloneSource(ctx, from.member) ? undefined : `${from.member} is no longer a valid clone source`;
}

/**
 * A rewound standby needs the leader's WAL to become consistent. With no upstream or the wrong one, it may wait
 * forever.
 */
function startedWithout(ctx: Context, job: Extract<Job, { kind: 'startStandby' }>, forMs: number): string | undefined {
  const why = whyStartCannotFinish(ctx, forMs);
  if (why !== undefined) return `PostgreSQL cannot finish starting: ${why}`;
  if (forMs <= LIMITS.startAloneMs) return undefined;
  const leader = (leaderToStartWith(ctx) ?? upstreamAfterWithdrawal(ctx))?.member;
  if (leader === undefined || leader === job.follow?.member) return undefined;
  if (!isAdvancing(ctx)) return `PostgreSQL cannot finish starting without WAL from the new leader ${leader}`;
  // A member that may have voted gives no failsafe grants. Cancelling the job leaves the server running.
  return mayStream(ctx) ? undefined : 'this member must withdraw its vote; recovery continues';
}

/** A new agent may not stream until it has withdrawn any vote of its predecessor, and it does not do that while a job runs. */
function upstreamAfterWithdrawal(ctx: Context): FollowTarget | undefined {
  return ctx.leader?.name !== ctx.me && leaderServes(ctx) ? targetToFollow(ctx) : undefined;
}

/** The check is repeated after the leader lock has been released. */
function reasonToCancelCheck(ctx: Context): string | undefined {
  const { job } = ctx.obs;
  const isOverdue = job?.job.kind === 'checkWal' && !job.cancelled && isStartOverdue(ctx);
  return isOverdue ? 'the primary has been down for too long, and another member can take over' : undefined;
}

/** Rule J10. */
export function cancelJob(ctx: Context): Ruling | undefined {
  const why = reasonToCancel(ctx) ?? reasonToCancelCheck(ctx);
  if (why === undefined) return undefined;
  return { why: `cancelling the running job: ${why}`, steps: [{ kind: 'cancelJob', why }], wakeInMs: LIMITS.paceMs };
}

/** Rule J20. */
export function awaitJob(ctx: Context): Ruling | undefined {
  const { job } = ctx.obs;
  if (job === undefined || jobHas(job.job, 'background')) return undefined;
  const level = ctx.nowMs - job.startedMs < LONG_JOB_MS ? 'DEBUG' : undefined;
  const wakeInMs = crashChoice(ctx) === undefined ? LIMITS.primaryQuietMs : LIMITS.crashProbeMs;
  return { why: `still ${JOB_KINDS[job.job.kind].activity}`, level, wakeInMs };
}
