// Applies `synchronous_cross_site` to the available standbys. It changes which of them are wanted, not how /sync gets there.
import { prefersSite, type SitePolicy } from '../model/sites.ts';
import type { SyncMember } from './standbys.ts';
import type { SyncInput } from './sync-move.ts';

type Choice = Pick<SyncInput, 'members' | 'sitePolicy' | 'mode' | 'count'>;

/**
 * Reorders `names`, which are best first. In quorum mode it also omits standbys. A standby that can be promoted still comes before
 * one that cannot, because a preference must not turn automatic failover off.
 */
export function chooseBySite(names: readonly string[], choice: Choice): readonly string[] {
  const { members, sitePolicy: policy, mode, count } = choice;
  if (policy === undefined) return names;
  const standbys = names.flatMap((name) => members.filter((member) => member.name === name));
  const able = standbys.filter(({ nofailover }) => !nofailover);
  const unable = standbys.filter(({ nofailover }) => nofailover);
  const first = mode === 'quorum' ? quorumOf(able, policy, count) : ordered(able, policy);
  return [...first, ...ordered(unable, policy)].map(({ name }) => name);
}

/** `balanced` takes the best standby of each site, then the second best, and so on. */
function ordered(standbys: readonly SyncMember[], policy: SitePolicy): readonly SyncMember[] {
  const round = (one: SyncMember): number =>
    policy.kind === 'balanced' ? standbys.filter(({ site }) => site === one.site).indexOf(one) : 0;
  const preference = ({ site }: SyncMember): number => (prefersSite(policy, site) ? 0 : 1);
  return standbys.toSorted((a, b) => round(a) - round(b) || preference(a) - preference(b));
}

/** Any `count` of the listed standbys can acknowledge a commit, so fewer than `count` may be outside the preferred sites. */
function quorumOf(standbys: readonly SyncMember[], policy: SitePolicy, count: number): readonly SyncMember[] {
  const preferred = standbys.filter(({ site }) => prefersSite(policy, site));
  if (preferred.length === 0) return standbys;
  const others = standbys.filter((standby) => !preferred.includes(standby));
  const room = policy.kind === 'balanced' ? count - 1 : Math.max(0, count - preferred.length);
  return [...preferred, ...others.slice(0, room)];
}
