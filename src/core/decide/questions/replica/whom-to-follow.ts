// Whether this member follows a leader, and from which server it should stream.
import type { LeaderKey } from '../../../model/cluster.ts';
import type { FollowTarget } from '../../../model/job.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import { type Context, followTarget, leaderServes } from '../../context/context.ts';
import { leadsStandby, remoteToFollow } from '../../context/standby-cluster.ts';
import { mayStream } from '../election/own-vote.ts';

export interface Following {
  readonly leader: LeaderKey;
  readonly standby: StandbyStatus;
}

export function following(ctx: Context): Following | undefined {
  const { leader, standby } = ctx;
  if (leader === undefined || leader.name === ctx.me || standby === undefined) return undefined;
  return { leader, standby };
}

/** The upstream and slot that this member should stream from; undefined if there is none or its address is unknown. */
export function targetToFollow(ctx: Context): FollowTarget | undefined {
  if (leadsStandby(ctx)) return remoteToFollow(ctx);
  const name = whomToFollow(ctx.topology, ctx.me);
  return name === undefined ? undefined : followTarget(ctx, name);
}

/** The upstream to start a standby with. A member whose vote exists, or may exist, must not stream. */
export function leaderToStartWith(ctx: Context): FollowTarget | undefined {
  const { leader } = ctx;
  if (leadsStandby(ctx)) return remoteToFollow(ctx);
  if (leader === undefined || leader.name === ctx.me || !leaderServes(ctx) || !mayStream(ctx)) return undefined;
  return targetToFollow(ctx);
}
