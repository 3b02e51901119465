// Whether commits reach another site, and whether the cluster would survive the loss of each site.
import { type EtcdPlacement, haveEveryCommit, type SiteLoss, siteLosses } from '../../../core/explain/site-loss.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { siteNames, siteOf, wantsRemote } from '../../../core/model/sites.ts';
import { type Conditions, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import type { EtcdHealth } from '../etcd/etcd-health.ts';
import { bySetup, editCommand } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import { hostOf } from '../topology.ts';

export const SITE_CONDITIONS = {
  sync_not_remote: {
    title: 'no synchronous standby in another site',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl list", and repair a replica in another site or the network to it',
    detect: wholeCluster(notRemote),
  },
  site_unknown: {
    title: 'site unknown',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'set "site" in the file of every member. List the etcd hosts that run no member in kornak.etcd_sites',
    detect: wholeCluster(unknownSites),
  },
  site_loss: {
    title: 'cluster depends on one site',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'outside this site, run a member that can be promoted, and in strict mode a standby for it',
    detect: wholeCluster((snapshot) => {
      const losses = siteReport(snapshot);
      const fatal = losses.length < 2 ? [] : losses.filter((loss) => !loss.accepts_writes || loss.may_lose_commits);
      return fatal.map((loss) => lossSymptom(loss, snapshot));
    }),
  },
} satisfies Conditions;

function notRemote({ view }: Snapshot): Symptoms {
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

export function siteReport({ view, etcd }: Pick<Snapshot, 'view' | 'etcd'>): readonly SiteLoss[] {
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

function lossSymptom(loss: SiteLoss, snapshot: Snapshot): Symptom {
  const { cluster, view } = snapshot;
  const fixes = [
    ...(loss.etcd_keeps_majority === false
      ? ['Run etcd in three sites, with fewer than half of its members in each.']
      : []),
    ...(loss.may_lose_commits ? ['Make commits wait for a synchronous standby in another site.'] : []),
  ];
  const { synchronousMode, synchronousCrossSite } = view?.config.value ?? {};
  const needsPolicy = loss.may_lose_commits && synchronousMode !== 'off' && synchronousCrossSite === 'any';
  return {
    summary: `the loss of site ${loss.site} ${loss.accepts_writes ? 'could lose commits' : 'would stop writes'}`,
    evidence: [siteLossText(loss)],
    ...(fixes.length > 0 && { fix: fixes.join(' ') }),
    commands: needsPolicy ? [editCommand(cluster, 'synchronous_cross_site=prefer_remote')] : [],
    ...(needsPolicy && bySetup(snapshot, `${fixes.join(' ')} Set postgresql.synchronous_cross_site to prefer_remote.`)),
  };
}

function unknownSites(snapshot: Snapshot): Symptoms {
  const { view } = snapshot;
  const losses = siteReport(snapshot);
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
  return [
    { summary: 'some sites are unknown', evidence, commands: [], ...bySetup(snapshot, 'Give every host a site.') },
  ];
}
