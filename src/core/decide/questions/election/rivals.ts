import type { Contender } from '../../../election/contenders.ts';
import { comparePreference } from '../../../election/order.ts';
import { holdsEverything, rememberedOf } from '../../../election/remembered.ts';
import { isLessFit, isWorseThan } from '../../../model/fitness.ts';
import { isNeverLeader } from '../../../model/tags.ts';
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

/** Every replica in a site shares its preference, so one that seems unable to lead must not prolong the election for that alone. */
function isPreferred(other: Contender, self: Contender): boolean {
  return comparePreference(other, self) < 0 && (other.bars.length === 0 || other.priority > self.priority);
}

/** Live replicas that would win the election against this member if they have more WAL, or as much and a better site, priority or fitness. */
export function liveRivals(ctx: Context, it: Vacant, field: readonly Contender[]): readonly string[] {
  const hasAll = holdsEverything(it.view, positionOf(it.standby));
  const self = field.find(({ name }) => name === ctx.me);
  const own = memberOf(ctx, ctx.me)?.data;
  const mayWinTie = (other: Contender): boolean =>
    isPreferred(other, self ?? other) || isWorseThan(own, memberOf(ctx, other.name)?.data);
  const isRival = (other: Contender): boolean => {
    const { name } = other;
    const data = memberOf(ctx, name)?.data;
    if (name === ctx.me || name === departedLeader(ctx, it) || data?.state !== 'running') return false;
    if (data.role === 'primary' || isNeverLeader(data.tags) || isLessFit(data, own)) return false;
    return (!hasAll || mayWinTie(other)) && isAlive(ctx, it, name);
  };
  return field.filter(isRival).map(({ name }) => name);
}
