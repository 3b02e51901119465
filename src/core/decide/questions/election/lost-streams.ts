// One standby cannot tell a dead leader from a firewall in front of itself. It can if the streams of other replicas ended
// together with its own.
import { containsName } from '../../../election/union.ts';
import type { Member } from '../../../model/cluster.ts';
import type { Memory } from '../../../model/memory.ts';
import { whomToFollow } from '../../../topology/whom-to-follow.ts';
import type { Context } from '../../context/context.ts';

function isStreaming({ data }: Member): boolean {
  return data.replicationState === 'streaming';
}

/** A member whose server does not answer its agent publishes no position, and may still be streaming. */
function hasLostStream(member: Member): boolean {
  return member.data.state === 'running' && member.data.receiveLsn !== undefined && !isStreaming(member);
}

export function noteStreamingPeers({ mem, me, leader, standby, topology, view }: Context): Memory['streamingPeers'] {
  const before = mem.streamingPeers;
  // The others disconnect because of this suspicion, and this member may then stream from one of them.
  if (mem.suspicion?.isSilent === true) return before;
  if (view === undefined || leader === undefined || standby?.receiver?.status !== 'streaming') return before;
  const names = view.members
    .filter((member) => member.name !== me && isStreaming(member))
    .map(({ name }) => name)
    .filter((name) => whomToFollow(topology, name) === leader.name);
  const isSame = before?.term === leader.term && before.names.join('/') === names.join('/');
  return isSame ? before : { term: leader.term, names };
}

/** Whether the members that lost their streams together, including this one, are a majority and include every synchronous standby. */
export function hasMajorityLostStream({ mem: { streamingPeers }, me, leader, view }: Context): boolean {
  if (view === undefined || streamingPeers === undefined || streamingPeers.term !== leader?.term) return false;
  const others = view.members.filter((member) => streamingPeers.names.includes(member.name) && hasLostStream(member));
  const names = [me, ...others.map(({ name }) => name)];
  const isMajority = others.length > 0 && names.length > view.members.length / 2;
  return isMajority && view.sync.value.voters.every((voter) => containsName(names, voter));
}
