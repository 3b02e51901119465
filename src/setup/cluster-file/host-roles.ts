// Decides which host runs what.
import { refuse, type Report } from '../../config/report.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { type Host, type Role, ROLES, slotClashes } from './cluster-spec.ts';
import type { ClusterFile, HostEntry } from './declarations.ts';

/** Reports duplicate addresses, unknown names, shared replication slots and an even number of etcd members. */
export function assignRoles(file: ClusterFile, report: Report): readonly Host[] {
  const { nodes, etcd, proxy } = file;
  const listed: Readonly<Record<Role, readonly (string | HostEntry)[]>> = {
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
  return hosts;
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
  const path = role === 'database' ? ['nodes', name] : [role, 'hosts', name];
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
