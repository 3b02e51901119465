import type { Member } from '../model/cluster.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import { isNeverSync } from '../model/sync-tags.ts';

/** A warning if synchronous mode is on and the cluster has too few eligible members for synchronous_node_count. */
export function tooManyStandbys(config: DynamicConfig, members: readonly Member[]): string | undefined {
  const able = members.filter(({ data }) => !isNeverSync(data.tags)).length - 1;
  const wanted = config.synchronousNodeCount;
  if (config.synchronousMode === 'off' || members.length === 0 || wanted <= able) return undefined;
  return `synchronous_node_count: ${wanted}: only ${Math.max(0, able)} other members could be synchronous standbys; commits wait only for those`;
}
