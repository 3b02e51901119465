import type { EtcdMember } from '../observe/facts.ts';

export type EtcdChange = 'add' | 'remove' | 'restart';

/** Why etcd cannot safely take this change of the member at `address`, or undefined if it can. */
export function quorumRisk(members: readonly EtcdMember[], change: EtcdChange, address: string): string | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter((member) => member.address !== address);
  const down = others.filter(({ isHealthy }) => !isHealthy).map((member) => `${member.name} (${member.address})`);
  const unhealthy = `${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} down`;
  // etcd itself accepts a new member only while all others are connected.
  if (change === 'add') return down.length > 0 ? unhealthy : undefined;
  // A learner has no vote, and a single member has to be restarted in place.
  if (others.length === voters.length || (change === 'restart' && others.length === 0)) return undefined;
  if (others.length === 0) return 'it is the only member';
  const size = change === 'remove' ? others.length : voters.length;
  const healthy = others.length - down.length;
  if (healthy > size / 2) return undefined;
  return `only ${healthy} of ${size} members would be left running${down.length > 0 ? `, because ${unhealthy}` : ''}`;
}
