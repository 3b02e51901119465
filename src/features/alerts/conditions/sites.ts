// Whether commits reach another site, if `synchronous_cross_site` asks for that.
import { haveEveryCommit } from '../../../core/explain/site-loss.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { siteOf, wantsRemote } from '../../../core/model/sites.ts';
import { type Conditions, type Symptoms, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';

export const SITE_CONDITIONS = {
  sync_not_remote: {
    title: 'no synchronous standby in another site',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl list", and repair a replica in another site or the network to it',
    detect: wholeCluster(notRemote),
  },
} satisfies Conditions;

function notRemote({ view }: Facts): Symptoms {
  const config = view?.config.value;
  if (view === undefined || config === undefined) return undefined;
  if (config.synchronousMode === 'off' || !wantsRemote(config.synchronousCrossSite)) return [];
  const leader = view.leader?.name;
  if (leader === undefined || !hasKnownStandbys(view, leader)) return undefined;
  const site = siteOf(view.members, leader);
  if (site === undefined) return [{ summary: `synchronous_cross_site has no effect, because ${leader} has no site` }];
  const remote = view.members.filter(({ data }) => data.site !== undefined && data.site !== site);
  if (haveEveryCommit(remote, view)) return [];
  return [{ summary: `commits on ${leader} wait for no standby outside site ${site}, and can be lost with that site` }];
}

/** `sync_degraded` reports standbys that are missing. */
function hasKnownStandbys({ members, sync: { value } }: ClusterView, leader: string): boolean {
  const registered = new Set(members.map(({ name }) => name.toLowerCase()));
  return value.voters.length > 0 && [leader, ...value.voters].every((name) => registered.has(name.toLowerCase()));
}
