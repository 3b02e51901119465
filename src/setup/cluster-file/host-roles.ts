// Decides which host runs what.
import { refuse, type Report } from '../../config/report.ts';
import { siteNames } from '../../core/model/sites.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { type Host, type Role, ROLES, slotClashes } from './cluster-spec.ts';
import type { ClusterFile, HostEntry } from './declarations.ts';

type HostsByRole = Readonly<Record<Role, readonly (string | HostEntry)[]>>;

/** Reports duplicate addresses, unknown names, shared replication slots, missing sites and an even number of etcd members. */
export function assignRoles(file: ClusterFile, report: Report): readonly Host[] {
  const { nodes, etcd, proxy } = file;
  const listed: HostsByRole = {
    database: nodes,
    etcd: etcd.existing === undefined ? (etcd.hosts ?? defaultEtcdHosts(nodes)) : [],
    proxy: proxy.hosts ?? nodes,
  };
  const hosts: Host[] = [];
  for (const role of ROLES) for (const entry of listed[role]) addRole(hosts, { role, entry }, report);
  for (const { name, other, slot } of slotClashes(hosts))
    refuse(report, 'invalidValue', {
      path: ['nodes', name],
      reason: `would share the replication slot ${slot} with ${other}`,
      remedy: 'choose names that differ in more than letter case, dots, hyphens and underscores',
    });
  checkCounts(file, hosts, report);
  checkHostSites(listed, hosts, report);
  checkSiteSettings(file, report);
  return hosts;
}

function hostPath(role: Role, name: string): readonly string[] {
  return role === 'database' ? ['nodes', name] : [role, 'hosts', name];
}

/** A host's first entry states its site. */
function checkHostSites(listed: HostsByRole, hosts: readonly Host[], report: Report): void {
  const invalid = (role: Role, name: string, reason: string, remedy: string): void =>
    refuse(report, 'invalidValue', { path: hostPath(role, name), reason, remedy });
  const hasSites = siteNames(hosts).length > 0;
  for (const { name, address, site, roles } of hosts) {
    const [first = 'database'] = roles;
    if (hasSites && site === undefined)
      invalid(first, name, 'has no site, but other hosts have one', `write {address: ${address}, site: NAME}`);
    const differs = (entry: string | HostEntry): boolean =>
      typeof entry !== 'string' && entry.name === name && (entry.site ?? site) !== site;
    for (const role of roles.filter((each) => listed[each].some(differs)))
      invalid(role, name, `has a different site than ${hostPath(first, name).join('.')}`, 'state the site only there');
  }
}

function checkSiteSettings({ nodes, postgres, proxy }: ClusterFile, report: Report): void {
  const sites = siteNames(nodes);
  const remedy = sites.length === 0 ? 'give each host a site' : `choose one of: ${sites.join(', ')}`;
  const invalid = (path: readonly string[], reason: string): void =>
    refuse(report, 'invalidValue', { path, reason, remedy });
  if (postgres.preferredSite !== undefined && !sites.includes(postgres.preferredSite))
    invalid(['postgresql', 'preferred_site'], 'is not the site of a node');
  if (sites.length > 0) return;
  if ((postgres.crossSite ?? 'any') !== 'any')
    invalid(['postgresql', 'synchronous_cross_site'], 'has no effect without sites');
  if (proxy.prefersLocalReads) invalid(['proxy', 'prefer_local_reads'], 'has no effect without sites');
}

function checkCounts({ nodes, etcd }: ClusterFile, hosts: readonly Host[], report: Report): void {
  const invalid = (path: readonly string[], reason: string, remedy: string): void =>
    refuse(report, 'invalidValue', { path, reason, remedy });
  if (nodes.length === 0) invalid(['nodes'], 'must have at least one node', 'write NAME: ADDRESS for each');
  if (etcd.existing !== undefined && etcd.hosts !== undefined)
    invalid(['etcd'], 'has both hosts and existing', 'remove one of them');
  const members = hosts.filter(({ roles }) => roles.includes('etcd')).map(({ name }) => name);
  if (etcd.hosts?.length === 0)
    invalid(['etcd', 'hosts'], 'has no members', 'list 1, 3 or 5 hosts, or use etcd.existing');
  if (members.length > 0 && members.length % 2 === 0)
    invalid(
      etcd.hosts === undefined ? ['nodes'] : ['etcd', 'hosts'],
      `etcd would have an even number of members (${members.join(', ')}), and survive no more failures than with one fewer`,
      'list 1, 3 or 5 hosts in etcd.hosts; a small machine that runs only etcd is enough as the third',
    );
}

/** Two nodes are kept, to be refused: with etcd on one of them, the failure of that node could not be survived. */
function defaultEtcdHosts(nodes: readonly HostEntry[]): readonly string[] {
  return nodes.slice(0, nodes.length >= 5 ? 5 : 3).map(({ name }) => name);
}

function addRole(hosts: Host[], { role, entry }: { role: Role; entry: string | HostEntry }, report: Report): void {
  const name = typeof entry === 'string' ? entry : entry.name;
  const path = hostPath(role, name);
  const invalid = (reason: string, remedy: string): void => refuse(report, 'invalidValue', { path, reason, remedy });
  const known = hosts.find((host) => host.name === name);
  if (known !== undefined) {
    if (typeof entry !== 'string' && entry.address !== known.address)
      return invalid(`${name} already has the address ${known.address}`, 'give each machine its own name');
    hosts[hosts.indexOf(known)] = { ...known, roles: [...new Set([...known.roles, role])] };
    return undefined;
  }
  if (typeof entry === 'string') {
    const near = nearestName(
      name,
      hosts.map((host) => host.name),
    );
    return invalid(
      'is not one of the nodes',
      near === undefined ? 'write a map of NAME: ADDRESS for other machines' : `did you mean ${near}?`,
    );
  }
  const twin = hosts.find(({ address }) => address === entry.address);
  if (twin !== undefined)
    invalid(`has the same address as ${twin.name}`, 'give each machine one name and its own address');
  hosts.push({ ...entry, roles: [role] });
  return undefined;
}
