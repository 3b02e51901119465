import type { ClusterView } from '../../../model/cluster.ts';

/** The candidate of an immediate request. A scheduled request waits until maintenance mode ends. */
export function namedInPause({ failover }: ClusterView): string | undefined {
  const { candidate, scheduledAt } = failover.value ?? {};
  return scheduledAt === undefined ? candidate : undefined;
}
