import type { Tags } from '../model/cluster.ts';
import type { Detour } from '../model/healing.ts';

/**
 * A member's effective tags. While it bypasses its cascading upstream, it omits `replicatefrom`, so that the leader
 * keeps its slot as for any standby. It also sets `nosync`, because it will switch back without notice.
 */
export function tagsInEffect(tags: Tags, detour: Detour | undefined): Tags {
  if (detour === undefined || detour.hasFailed) return tags;
  const { replicatefrom: _upstream, ...others } = tags;
  return { ...others, nosync: true, sync_priority: 0 };
}
