import { whyNoPrimary } from '../../core/explain/no-primary.ts';
import type { ClusterView } from '../../core/model/cluster.ts';

/** Why the cluster has no primary and what to do about it. Empty if it has one. */
export function noPrimaryLines(cluster: string, view: ClusterView): readonly string[] {
  const outage = whyNoPrimary(view);
  return outage === undefined ? [] : [`Cluster ${cluster} has no primary: ${outage.reason}`, `  hint: ${outage.hint}`];
}
