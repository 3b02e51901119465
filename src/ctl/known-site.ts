import type { ClusterView } from '../core/model/cluster.ts';
import { siteNames } from '../core/model/sites.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import type { Problem } from '../errors/problem.ts';

/** The error for a --site that no member is in. */
export function siteError(cluster: string, { members }: ClusterView, site: string | undefined): Problem | undefined {
  const sites = siteNames(members.map(({ data }) => data));
  if (site === undefined || sites.includes(site)) return undefined;
  return CTL_ERRORS.noSuchSite({ site, cluster, sites: sites.join(', ') || 'none' });
}
