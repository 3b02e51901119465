import type { Contender } from '../../../election/contenders.ts';
import { holdsEverything, rememberedOf } from '../../../election/remembered.ts';
import { isLessFit, isWorseThan } from '../../../model/fitness.ts';
import { failoverPriority, isNeverLeader } from '../../../model/tags.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { formerLeader, positionOf, type Vacant } from './vacant.ts';

/**
 * The former leader, whose vote no election waits for. One that released the lock while it runs as a standby, as a standby leader
 * does, is an ordinary candidate, and usually has the most WAL.
 */
export function departedLeader(ctx: Context, it: Vacant): string | undefined {
  const name = formerLeader(ctx, it);
  if (name === undefined || it.suspicion !== undefined || ctx.obs.vacancy?.manner !== 'released') return name;
  const data = memberOf(ctx, name)?.data;
  const isStandby = data?.state === 'running' && data.role === 'replica';
  return isStandby && !hasResigned(ctx, it, name) ? undefined : name;
}

/** Its agent outlived its PostgreSQL and released the lock for a replica to take: an ordinary failover, not a total outage. */
export function hasResigned(ctx: Context, { view }: Vacant, name: string): boolean {
  return memberOf(ctx, name)?.data.kornak?.resigned === view.term.revision;
}

/**
 * A member that does not answer may have died with the leader, and must not delay that failover. After a clean shutdown of
 * the leader there is no such reason to doubt the member key: the member is more likely busy. So is one that has just released
 * the lock itself.
 */
function isAlive(ctx: Context, it: Vacant, name: string): boolean {
  const { obs } = ctx;
  const answer = obs.peers.get(name);
  if (answer?.kind === 'seen') return answer.value.state === 'running';
  return (
    obs.vacancy?.manner === 'released' && (rememberedOf(it.view)?.final === true || name === formerLeader(ctx, it))
  );
}

/** Live replicas that would win the election against this member if they have more WAL, or as much and a higher priority or fitness. */
export function liveRivals(ctx: Context, it: Vacant, field: readonly Contender[]): readonly string[] {
  const hasAll = holdsEverything(it.view, positionOf(it.standby));
  const ownPriority = failoverPriority(ctx.obs.self.tags);
  const own = memberOf(ctx, ctx.me)?.data;
  const mayWinTie = (name: string, priority: number): boolean =>
    priority > ownPriority || isWorseThan(own, memberOf(ctx, name)?.data);
  const isRival = ({ name, priority }: Contender): boolean => {
    const data = memberOf(ctx, name)?.data;
    if (name === ctx.me || name === departedLeader(ctx, it) || data?.state !== 'running') return false;
    if (data.role === 'primary' || isNeverLeader(data.tags) || isLessFit(data, own)) return false;
    return (!hasAll || mayWinTie(name, priority)) && isAlive(ctx, it, name);
  };
  return field.filter(isRival).map(({ name }) => name);
}
