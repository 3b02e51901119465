// A member's key and the leader lock have separate leases, so the key of a leader that has lost its agent or etcd can expire first.
// Its standbys must go on streaming from it, and must still be able to replace it, so they keep the last value for the term.
import type { ClusterView } from '../../model/cluster.ts';
import type { Memory } from '../../model/memory.ts';

export function noteLeader({ leaderSeen }: Memory, view: ClusterView, me: string): Memory['leaderSeen'] {
  const { leader } = view;
  if (leader === undefined || leader.name === me) return undefined;
  const before = leaderSeen?.term === leader.term ? leaderSeen : undefined;
  const member = view.members.find(({ name }) => name === leader.name);
  return member === undefined || member === before?.member ? before : { term: leader.term, member };
}
