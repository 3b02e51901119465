// Whether the leader lacks a synchronous standby that this member could be.
import { containsName } from '../../../election/sync-set.ts';
import { holdsCommits } from '../../../model/alone.ts';
import type { Member } from '../../../model/cluster.ts';
import type { Awaited } from '../../../model/job.ts';
import { isNeverSync } from '../../../model/sync-tags.ts';
import { type Context, leaderServes, memberOf } from '../../context/context.ts';

function streamingVoters({ view, me }: Context): readonly Member[] {
  return (view?.members ?? []).filter(
    ({ name, data }) =>
      name !== me && data.replicationState === 'streaming' && containsName(view?.sync.value.voters ?? [], name),
  );
}

export function isNeededAsStandby(ctx: Context): boolean {
  const { view, config, me } = ctx;
  if (view === undefined || config.synchronousMode === 'off' || config.standbyCluster !== undefined) return false;
  const wanted = Math.max(1, config.synchronousNodeCount);
  return streamingVoters(ctx).length < wanted && !isNeverSync(memberOf(ctx, me)?.data.tags);
}

/** For the jobs by which a member rejoins. Marks them if the leader's commits wait meanwhile. */
export function awaitedNow(ctx: Context): Awaited {
  const { config, view, leader, me, obs } = ctx;
  if (!holdsCommits(config, view) || config.standbyCluster !== undefined || isNeverSync(obs.self.tags)) return {};
  return leaderServes(ctx) && leader?.name !== me && streamingVoters(ctx).length === 0 ? { isAwaited: true } : {};
}
