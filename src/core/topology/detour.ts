import type { Tags } from '../model/cluster.ts';
import type { Detour } from '../model/healing.ts';

/**
 * A member's tags as they are in force. On a detour it tells no `replicatefrom`, so that the leader keeps its slot as for any
 * standby; and `nosync`, since it will go back without asking.
 */
export function tagsInEffect(tags: Tags, detour: Detour | undefined): Tags {
  if (detour === undefined || detour.hasFailed) return tags;
  const { replicatefrom: _upstream, ...others } = tags;
  return { ...others, nosync: true, sync_priority: 0 };
}
