// What the leader must still know about /failsafe and its standbys when etcd is unreachable.
import { changed } from '../../basics/changed.ts';
import type { ClusterView, FailsafeMembers } from '../../model/cluster.ts';
import type { Memory } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';

const NO_MEMBERS: FailsafeMembers = {};

/** The contents of /failsafe, and what an unanswered write may still put there. */
export function failsafeSeen(mem: Memory, view: ClusterView, obs: Observation): Memory['failsafe'] {
  const stored = view.failsafe.value;
  if (!obs.unsettled.has('failsafe')) return changed(mem.failsafe, { stored, asked: stored ?? NO_MEMBERS });
  const isKnown = mem.failsafe.stored !== undefined;
  return changed(mem.failsafe, { stored: isKnown ? stored : undefined, asked: { ...mem.failsafe.asked, ...stored } });
}

/** The synchronous standbys that can vote. If a member key has expired, its last known value applies. */
export function votingStandbys({ votingStandbys: before }: Memory, { sync, members }: ClusterView): readonly string[] {
  const now = sync.value.voters.filter((name) => {
    const member = members.find((each) => each.name === name);
    return member === undefined ? before.includes(name) : member.data.kornak !== undefined;
  });
  return now.length === before.length && now.every((name) => before.includes(name)) ? before : now;
}
