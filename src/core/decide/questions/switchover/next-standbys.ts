// The old leader is down when its successor starts. Unless /sync lists another replica by then, it is empty until one has been added.
import type { Member } from '../../../model/cluster.ts';
import { drawbackOf } from '../../../model/fitness.ts';
import { allowsSite, prefersSite, sitePolicyOf } from '../../../model/sites.ts';
import { isNeverSync, syncPriority } from '../../../model/sync-tags.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** Whether a replica has little WAL to replay. It connects to the new primary only after that, and the first commits wait for it. */
function canFollowAtOnce({ primary }: Context, { name, data: { state, kornak } }: Member): boolean {
  const replayLsn = primary?.senders.find((each) => each.name === name && each.state === 'streaming')?.replayLsn;
  if (primary === undefined || replayLsn === undefined || state !== 'running' || kornak === undefined) return false;
  return (kornak.unfit ?? kornak.replayStall) === undefined && primary.flushLsn - replayLsn <= LIMITS.replayAheadBytes;
}

/** The replicas that should be the synchronous standbys of a switchover's candidate from its first commit on. */
export function nextStandbys(ctx: Context, candidate: string): readonly string[] {
  if (ctx.view?.sync.value.leader !== ctx.me) return [];
  return bestStandbys(ctx, candidate, (member) => canFollowAtOnce(ctx, member));
}

/** On the candidate: the replicas that the leader will probably choose. Only the leader knows how far each has replayed. */
export function expectedStandbys(ctx: Context, leader: string): readonly string[] {
  if (ctx.view?.sync.value.leader !== leader) return [];
  return bestStandbys(
    ctx,
    ctx.me,
    ({ name, data }) => name !== leader && data.state === 'running' && data.kornak !== undefined,
  );
}

function bestStandbys(ctx: Context, candidate: string, isReady: (member: Member) => boolean): readonly string[] {
  const { config, view } = ctx;
  const successor = memberOf(ctx, candidate)?.data;
  if (view === undefined || successor?.kornak === undefined) return [];
  const policy = sitePolicyOf(config.synchronousCrossSite, successor.site);
  const isPreferred = (site: string | undefined): boolean => policy === undefined || prefersSite(policy, site);
  return view.members
    .filter((member) => member.name !== candidate && isReady(member))
    .filter(({ data }) => !isNeverSync(data.tags) && allowsSite(policy, data.site))
    .filter(({ data }) => (data.tags?.['replicatefrom'] ?? candidate) === candidate)
    .toSorted(
      ({ data: a }, { data: b }) =>
        Number(isNeverLeader(a.tags)) - Number(isNeverLeader(b.tags)) ||
        Number(isPreferred(b.site)) - Number(isPreferred(a.site)) ||
        drawbackOf(a) - drawbackOf(b) ||
        syncPriority(b.tags) - syncPriority(a.tags),
    )
    .slice(0, config.synchronousNodeCount)
    .map(({ name }) => name);
}
