import type { ClusterView } from '../model/cluster.ts';
import { type FitnessReport, needsReindex } from '../model/fitness.ts';

/**
 * Why a member that needs a rebuild may not lead. A named candidate may. So may the last leader, because otherwise a cluster
 * whose hosts were all upgraded would never start.
 */
export function reindexBar(view: ClusterView, name: string, member: FitnessReport | undefined): string | undefined {
  const isExempt = view.failover.value?.candidate === name || (view.term.value?.name ?? name) === name;
  if (isExempt || !needsReindex(member)) return undefined;
  return 'it sorts text with another library, and would have to rebuild the indexes first';
}
