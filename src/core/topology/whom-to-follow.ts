import type { Member, Tags } from '../model/cluster.ts';
import { flagOf } from '../model/tags.ts';

/** The members and the leader. The members' tags determine who streams from whom. */
export interface Topology {
  readonly members: readonly Member[];
  readonly leader: string | undefined;
}

export function tagsOf({ members }: Topology, name: string): Tags {
  return members.find((member) => member.name === name)?.data.tags ?? {};
}

export function isNostream(topology: Topology, name: string): boolean {
  return flagOf(tagsOf(topology, name)['nostream']) === true;
}

/** The member that `replicatefrom` names, if it exists and is not this member. */
function namedUpstream(topology: Topology, name: string): Member | undefined {
  const upstream = tagsOf(topology, name)['replicatefrom'];
  if (upstream === undefined || upstream === name) return undefined;
  return topology.members.find((member) => member.name === upstream);
}

/** Members whose `replicatefrom` tags form a cycle would never receive new WAL. */
function isInCycle(topology: Topology, name: string): boolean {
  if (namedUpstream(topology, name) === undefined) return false;
  const passed = new Set<string>();
  for (let at: string | undefined = name; at !== undefined && at !== topology.leader && !passed.has(at);) {
    passed.add(at);
    at = namedUpstream(topology, at)?.name;
    if (at === name) return true;
  }
  return false;
}

/** The leader's commits need a standby, and this one confirms none, whatever its member key says. */
export function isBypassed({ members, leader }: Topology, name: string): boolean {
  return members.find((member) => member.name === leader)?.data.kornak?.bypassed?.includes(name) === true;
}

/** Running and on the leader's timeline. A member on another timeline, or under repair, is not a safe upstream. */
function isUsableUpstream(topology: Topology, upstream: Member): boolean {
  const { members, leader } = topology;
  if (upstream.name === leader) return true;
  if (isBypassed(topology, upstream.name)) return false;
  const timeline = members.find((member) => member.name === leader)?.data.timeline;
  const { state, role, connUrl } = upstream.data;
  if (state !== 'running' || role === 'primary' || connUrl === undefined) return false;
  return timeline === undefined || upstream.data.timeline === undefined || upstream.data.timeline === timeline;
}

/**
 * The member that a standby streams from: its `replicatefrom` member while that is usable, otherwise the leader.
 * undefined if it is tagged `nostream` or no leader is known.
 */
export function whomToFollow(topology: Topology, name: string): string | undefined {
  const { leader } = topology;
  if (name === leader || isNostream(topology, name)) return undefined;
  const upstream = namedUpstream(topology, name);
  if (upstream === undefined || isInCycle(topology, name) || !isUsableUpstream(topology, upstream)) return leader;
  return upstream.name;
}

/** The members whose `replicatefrom` tags form a cycle. */
export function circles(topology: Topology): readonly string[] {
  return topology.members.map((member) => member.name).filter((name) => isInCycle(topology, name));
}

/** The member and its chain of upstreams up to the leader, without duplicates. */
export function upstreamsOf(topology: Topology, name: string): readonly string[] {
  const chain: string[] = [];
  for (let at: string | undefined = name; at !== undefined && !chain.includes(at); at = whomToFollow(topology, at))
    chain.push(at);
  return chain;
}
