// One standby cannot tell a dead leader from a firewall in front of itself. It can if the streams of other replicas ended
// together with its own.
import { containsName } from '../../../election/sync-set.ts';
import type { Member } from '../../../model/cluster.ts';
import type { Context } from '../../context/context.ts';
import { reportsStream } from '../members/streaming.ts';

/** A member whose server does not answer its agent publishes no position, and may still be streaming. */
function hasLostStream(member: Member): boolean {
  return member.data.state === 'running' && member.data.receiveLsn !== undefined && !reportsStream(member);
}

/** Whether the members that lost their streams together, including this one, are a majority and include every synchronous standby. */
export function hasMajorityLostStream({ mem: { streamingPeers }, me, leader, view }: Context): boolean {
  if (view === undefined || streamingPeers === undefined || streamingPeers.term !== leader?.term) return false;
  const others = view.members.filter((member) => streamingPeers.names.includes(member.name) && hasLostStream(member));
  const names = [me, ...others.map(({ name }) => name)];
  const isMajority = others.length > 0 && names.length > view.members.length / 2;
  return isMajority && view.sync.value.voters.every((voter) => containsName(names, voter));
}
