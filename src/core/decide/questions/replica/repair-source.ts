import { isDemotedForSwitch } from '../../../model/cluster-switch.ts';
import type { Recorded } from '../../../model/healing.ts';
import type { FollowTarget } from '../../../model/job.ts';
import { judgeDivergence, type LocalEnd, localEndOf } from '../../../recovery/divergence.ts';
import { type Context, followTarget, isLeaderSource, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { remoteToFollow } from '../../context/standby-cluster.ts';
import { isAdvancing } from '../server/progress.ts';
import { isLeaderStandby, leaderLine, rewindSourceReady } from './leader-line.ts';

/** The server whose history the local data must match: the leader, or the remote cluster for a standby leader. */
export interface RepairSource {
  readonly name: string;
  /** undefined: its address is not known. */
  readonly target: FollowTarget | undefined;
  readonly serves: boolean;
  readonly isRewindReady: boolean;
  readonly isRemote: boolean;
  readonly isStandby: boolean;
}

/** Whether the local data may have diverged from the source. `ask`: the source's server has to confirm it. */
export type Suspicion =
  | { readonly kind: 'none' }
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'ask'; readonly why: string };

export function repairSource(ctx: Context): RepairSource | undefined {
  // Any member may have the only copy of the last commits, so none is rewound or cloned.
  if (isDemotedForSwitch(ctx.view)) return undefined;
  const remote = remoteToFollow(ctx);
  if (remote !== undefined) return remoteSource(remote);
  const { leader } = ctx;
  if (leader === undefined || leader.name === ctx.me) return undefined;
  return {
    name: leader.name,
    target: followTarget(ctx, leader.name),
    serves: isLeaderSource(ctx),
    isRewindReady: rewindSourceReady(ctx),
    isRemote: false,
    isStandby: isLeaderStandby(ctx),
  };
}

function remoteSource(target: FollowTarget): RepairSource {
  return { name: target.member, target, serves: true, isRewindReady: true, isRemote: true, isStandby: false };
}

export function suspicionOf(ctx: Context, source: RepairSource, local: LocalEnd): Suspicion {
  if (source.isRemote) return ofRemote(ctx, source, local);
  if (source.isStandby) return ofStandby(ctx, source, local);
  if (hasFailedToStart(ctx, source)) return { kind: 'none' };
  const line = leaderLine(ctx);
  if (line === undefined)
    return {
      kind: 'wait',
      why: `waiting for leader ${source.name} to accept connections and publish its timeline history`,
    };
  const verdict = judgeDivergence(local, line);
  if (verdict.kind === 'none') return verdict;
  // If /history is inconclusive, the job that records the divergence asks the leader's server.
  if (verdict.kind === 'unknown' && line.history.length === 0 && line.timeline > 1)
    return { kind: 'wait', why: verdict.why };
  const verb = verdict.kind === 'diverged' ? 'diverged' : 'may have diverged';
  return { kind: 'ask', why: `timeline ${verb} from ${source.name}: ${verdict.why}` };
}

/**
 * Such a leader releases the lock only to a running replica, so waiting for it would be a deadlock. The replica starts without
 * an upstream, as it does when there is no leader.
 */
function hasFailedToStart(ctx: Context, { name }: RepairSource): boolean {
  return ['start failed', 'restart failed'].includes(memberOf(ctx, name)?.data.state ?? '');
}

/** A standby simply continues. It counts as diverged from the remote cluster only if PostgreSQL has reported that. */
function ofRemote(ctx: Context, { name }: RepairSource, { cleanPrimary }: LocalEnd): Suspicion {
  const { trouble } = ctx.obs.postgres;
  if (trouble?.kind === 'diverged') return { kind: 'ask', why: trouble.text };
  if (!cleanPrimary || ctx.mem.remoteUnasked) return { kind: 'none' };
  return { kind: 'ask', why: `rejoining as a replica of ${name}` };
}

function ofStandby(ctx: Context, { name, serves }: RepairSource, local: LocalEnd): Suspicion {
  if (!serves) return { kind: 'wait', why: `waiting for ${name} to accept connections` };
  const timeline = memberOf(ctx, name)?.data.timeline;
  if (timeline === local.position.timeline && !local.cleanPrimary && ctx.obs.postgres.trouble?.kind !== 'diverged')
    return { kind: 'none' };
  if (local.cleanPrimary) return { kind: 'ask', why: `rejoining as a replica of ${name}` };
  return {
    kind: 'ask',
    why: `the local data is on timeline ${local.position.timeline}, and ${name} is on ${timeline ?? 'an unknown timeline'}`,
  };
}

/** The divergence record, if it was made against the current upstream. */
export function recordedHere(ctx: Context): Recorded | undefined {
  const { recorded } = ctx.mem;
  const source = remoteToFollow(ctx)?.member ?? ctx.leader?.name;
  return recorded?.leader === source ? recorded : undefined;
}

/** A diverged standby never accepts connections, so its position is read from pg_control. */
function divergedByControl(ctx: Context): string | undefined {
  const { postgres } = ctx.obs;
  if (postgres.data.kind !== 'cluster' || postgres.sql.kind === 'seen' || recordedHere(ctx)?.verdict === 'none')
    return undefined;
  const { control } = postgres.data;
  const line = leaderLine(ctx);
  const local = control.state === 'in archive recovery' ? localEndOf(control) : undefined;
  if (local === undefined || line === undefined) return undefined;
  const verdict = judgeDivergence(local, line);
  return verdict.kind === 'diverged' ? verdict.why : undefined;
}

/** Why a starting standby will never accept connections; undefined if it still may. */
export function whyStartCannotFinish(ctx: Context, forMs: number): string | undefined {
  if (forMs < LIMITS.walGoneMs || isAdvancing(ctx) || repairSource(ctx)?.serves !== true) return undefined;
  const { trouble } = ctx.obs.postgres;
  if (trouble?.kind === 'walRemoved' || trouble?.kind === 'diverged') return trouble.text;
  return divergedByControl(ctx);
}
