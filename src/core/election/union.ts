import type { ClusterView, Vote } from '../model/cluster.ts';

/** Pledges that stand against the reign that ended. Those of an earlier one say nothing. */
export function currentVotes(view: ClusterView): readonly Vote[] {
  return view.votes.filter((vote) => vote.term === view.term.revision);
}

/** `U`: those who together hold every acknowledged commit; empty where synchronous replication is not active. */
export function unionOf(view: { readonly sync: { readonly value: ClusterView['sync']['value'] } }): readonly string[] {
  const { leader, voters } = view.sync.value;
  return leader === undefined ? [] : [...new Set([leader, ...voters])];
}

/** Names in /sync are compared without regard to capitals, as PostgreSQL compares them. */
export function containsName(list: readonly string[], name: string): boolean {
  return list.some((item) => item.toLowerCase() === name.toLowerCase());
}
