// Whether the cluster would survive the loss of each site.
import { type EtcdPlacement, type SiteLoss, siteLosses } from '../../../../core/explain/site-loss.ts';
import type { ClusterView } from '../../../../core/model/cluster.ts';
import { siteNames } from '../../../../core/model/sites.ts';
import type { EtcdHealth } from '../../etcd/etcd-health.ts';
import type { Evidence } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { editCommand } from './check.ts';

type SiteEvidence = Pick<Evidence, 'view' | 'etcd'>;

export function siteReport({ view, etcd }: SiteEvidence): readonly SiteLoss[] {
  return view === undefined ? [] : siteLosses(view, etcd && placementOf(etcd, view));
}

function placementOf({ endpoints, member_count: size }: EtcdHealth, view: ClusterView): EtcdPlacement | undefined {
  if (size === null) return undefined;
  const members = [...new Map(endpoints.map((each) => [each.member_id ?? each.url, each])).values()];
  const sites = members.filter(({ state }) => state === 'healthy').map(({ url }) => siteOfHost(hostOf(url), view));
  // Members behind a proxy have no endpoint.
  const unseen = Array.from({ length: Math.max(0, size - members.length) }, () => undefined);
  return { size, sites: [...sites, ...unseen] };
}

function hostOf(url = ''): string {
  return URL.canParse(url) ? new URL(url).hostname.replace(/^\[(.*)]$/, '$1').toLowerCase() : '';
}

function siteOfHost(host: string, { config, members }: ClusterView): string | undefined {
  const stated = config.value?.etcdSites.find((each) => each.host.toLowerCase() === host);
  const neighbors = members
    .map(({ data }) => data)
    .filter((it) => [hostOf(it.apiUrl), hostOf(it.connUrl)].includes(host));
  const sites = siteNames(stated === undefined ? neighbors : [stated]);
  return sites.length === 1 ? sites[0] : undefined;
}

export function siteLossText({ etcd_keeps_majority: keeps, outcome, may_lose_commits: mayLose }: SiteLoss): string {
  const etcd = keeps === null ? 'may lose' : keeps ? 'keeps' : 'loses';
  return `etcd ${etcd} its majority; ${outcome}; ${mayLose ? 'commits can be lost' : 'no commit is lost'}`;
}

/** These are notices, because such a layout may be intended. A cluster in a single site gets none. */
export function siteFindings(evidence: SiteEvidence & Pick<Evidence, 'cluster'>): readonly Finding[] {
  const losses = siteReport(evidence);
  const fatal = losses.length < 2 ? [] : losses.filter((loss) => !loss.accepts_writes || loss.may_lose_commits);
  return [
    ...unknownSites(evidence, losses),
    ...fatal.map((loss) => lossFinding(loss, evidence.cluster, evidence.view)),
  ];
}

function lossFinding(loss: SiteLoss, cluster: string, view: ClusterView | undefined): Finding {
  const fixes = [
    ...(loss.etcd_keeps_majority === false
      ? ['Run etcd in three sites, with fewer than half of its members in each.']
      : []),
    ...(loss.may_lose_commits ? ['Make commits wait for a synchronous standby in another site.'] : []),
  ];
  const { synchronousMode, synchronousCrossSite } = view?.config.value ?? {};
  const needsPolicy = loss.may_lose_commits && synchronousMode !== 'off' && synchronousCrossSite === 'any';
  return {
    id: 'site-loss',
    severity: 'notice',
    member: null,
    summary: `the loss of site ${loss.site} ${loss.accepts_writes ? 'could lose commits' : 'would stop writes'}`,
    evidence: [siteLossText(loss)],
    fix:
      fixes.join(' ') || 'Outside this site, run a member that can be promoted, and in strict mode a standby for it.',
    commands: needsPolicy ? [editCommand(cluster, 'synchronous_cross_site=prefer_remote')] : [],
  };
}

function unknownSites({ view }: SiteEvidence, losses: readonly SiteLoss[]): readonly Finding[] {
  const members = view?.members ?? [];
  const sites = siteNames(members.map(({ data }) => data));
  const preferred = view?.config.value?.preferredSite;
  const evidence = members
    .filter(({ data }) => sites.length > 0 && data.site === undefined)
    .map(({ name }) => `${name} has no site`);
  if (preferred !== undefined && !sites.includes(preferred))
    evidence.push(`kornak.preferred_site is ${preferred}, but no registered member has that site`);
  if (losses.length > 1 && losses.some((loss) => loss.etcd_keeps_majority === null))
    evidence.push('the site of an etcd member is unknown');
  if (evidence.length === 0) return [];
  const fix = 'Set "site" in the file of every member. List the etcd hosts that run no member in kornak.etcd_sites.';
  return [
    {
      id: 'site-unknown',
      severity: 'notice',
      member: null,
      summary: 'some sites are unknown',
      evidence,
      fix,
      commands: [],
    },
  ];
}
