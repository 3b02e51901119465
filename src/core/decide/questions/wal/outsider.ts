// Whether only a manual failover can make a member the leader, because the votes of the sync set cannot.
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, MemberState } from '../../../model/cluster.ts';
import { forcedCandidate } from './wal-state.ts';

/** A member in one of these states takes part in the election, at the latest when its recovery ends. */
const WILL_VOTE: ReadonlySet<string> = new Set<MemberState>(['running', 'starting', 'restarting']);

/** The member may lack acknowledged commits, and no vote will show that it has them. False without synchronous replication. */
export function isOutsider(view: ClusterView, name: string): boolean {
  const syncSet = syncSetOf(view);
  return syncSet.length > 0 && (!containsName(syncSet, name) || isForcedWithoutQuorum(view, name));
}

/** An operator has named this quorum standby while too few of the sync set run for an election. The last leader needs no votes. */
function isForcedWithoutQuorum(view: ClusterView, name: string): boolean {
  const { leader, quorum } = view.sync.value;
  if (view.leader !== undefined || forcedCandidate(view) !== name || leader === name) return false;
  const running = view.members.filter(({ data }) => WILL_VOTE.has(data.state));
  const present = [name, ...[...running, ...currentVotes(view)].map((each) => each.name)];
  return syncSetOf(view).filter((each) => containsName(present, each)).length <= quorum;
}
