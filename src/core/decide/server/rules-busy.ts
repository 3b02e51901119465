import type { FollowTarget, Job } from '../../model/job.ts';
import type { Context, Rule, Ruling } from '../context.ts';
import { isCloneSource } from '../bootstrap/clone-source.ts';
import { memberOf } from '../context.ts';
import { LIMITS } from '../limits.ts';
import { remoteTarget } from '../standby-cluster/remote.ts';
import { leaderToStartWith } from './rules-down.ts';
import { cannotComeUp } from '../replica/rules-heal.ts';
import { jobHas } from '../../model/job-kinds.ts';

type Copy = Extract<Job, { kind: 'clone' | 'rewind' }>;

/** Work that only makes sense under the lease, or only while somebody else holds it. */
function outlived(ctx: Context): string | undefined {
  const { job } = ctx.obs;
  if (job === undefined || job.cancelled) return undefined;
  const { kind } = job.job;
  if (jobHas(job.job, 'needsLease') && ctx.held === undefined) return 'the leader lease is not held any more';
  if (kind === 'rewind' || kind === 'clone') return copyOutlived(ctx, job.job, job.startedMs);
  if (kind === 'copySlots') return leadsNoMore(ctx, job.job.from);
  return kind === 'startStandby' ? startedWithout(ctx, job.job, ctx.nowMs - job.startedMs) : undefined;
}

function leadsNoMore({ view, leader }: Context, { member }: FollowTarget): string | undefined {
  return view !== undefined && leader?.name !== member ? `${member} leads no more` : undefined;
}

/** Much work is not given up for a key that its leader may create again, nor for a replica whose stream broke. */
function isSpared(ctx: Context, { kind, from }: Copy, startedMs: number): boolean {
  if (from === undefined || ctx.nowMs - startedMs < LIMITS.copyGraceMs) return false;
  const source = memberOf(ctx, from.member)?.data;
  if (kind === 'clone' && source?.role === 'replica' && source.state === 'running') return true;
  return ctx.nowMs - (ctx.mem.candidateSinceMs ?? -Infinity) < LIMITS.copyGraceMs;
}

/** Another cluster's server is a source as long as the configuration names it, whoever leads here. */
function copyOutlived(ctx: Context, copy: Copy, startedMs: number): string | undefined {
  const { kind, from } = copy;
  if (from?.remote !== undefined)
    return remoteTarget(ctx)?.member === from.member ? undefined : `${from.member} is not followed any more`;
  if (isSpared(ctx, copy, startedMs)) return undefined;
  if (kind === 'clone') return cloneOutlived(ctx, from);
  return leadsNoMore(ctx, from);
}

/** Whoever led and leads no more may have WAL that nobody follows; a replica goes on being as good a source as it was. */
function cloneOutlived(ctx: Context, from: FollowTarget | undefined): string | undefined {
  if (from === undefined || ctx.view === undefined || ctx.leader?.name === from.member) return undefined;
  return isCloneSource(ctx, from.member) ? undefined : `${from.member} is no source for a clone any more`;
}

/** One that was rewound comes up only with WAL of a leader; started without it, or with another's, it may wait for ever. */
function startedWithout(ctx: Context, job: Extract<Job, { kind: 'startStandby' }>, forMs: number): string | undefined {
  const why = cannotComeUp(ctx, forMs);
  if (why !== undefined) return `PostgreSQL does not come up: ${why}`;
  if (forMs <= LIMITS.startAloneMs) return undefined;
  const leader = leaderToStartWith(ctx)?.member;
  if (leader === undefined || leader === job.follow?.member) return undefined;
  return `PostgreSQL does not come up without WAL of ${leader}, who leads now`;
}

function cancel(ctx: Context): Ruling | undefined {
  const why = outlived(ctx);
  if (why === undefined) return undefined;
  return { why, steps: [{ kind: 'cancelJob', why }], wakeInMs: LIMITS.paceMs };
}

function wait(ctx: Context): Ruling | undefined {
  const { job } = ctx.obs;
  if (job === undefined || jobHas(job.job, 'background')) return undefined;
  return { why: `${job.job.kind} is under way`, wakeInMs: LIMITS.primaryQuietMs };
}

export const BUSY_RULES: readonly Rule[] = [
  { id: 'J10', title: 'cancel work whose reason is gone', match: cancel },
  { id: 'J20', title: 'wait for the running work', match: wait },
];
