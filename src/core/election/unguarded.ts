import type { ClusterView, UnguardedMark } from '../model/cluster.ts';

/** The last leader's maintenance marker, unless that leader is `me`. If the last leader is unknown, any marker counts. */
export function unguardedLeaderOf({ term, unguarded }: ClusterView, me?: string): UnguardedMark | undefined {
  const last = term.value?.name;
  return unguarded.find(({ name }) => name !== me && (last === undefined || name === last));
}
