import type { ClusterView, Vote } from '../model/cluster.ts';

/** The votes to replace the latest term. Votes about earlier terms are ignored. */
export function currentVotes(view: ClusterView): readonly Vote[] {
  return view.votes.filter((vote) => vote.term === view.term.revision);
}

/** The sync set: the leader and standbys in /sync, which together have every acknowledged commit. Empty without synchronous replication. */
export function syncSetOf(view: {
  readonly sync: { readonly value: ClusterView['sync']['value'] };
}): readonly string[] {
  const { leader, voters } = view.sync.value;
  return leader === undefined ? [] : [...new Set([leader, ...voters])];
}

/** Names in /sync are compared case-insensitively, as in PostgreSQL. */
export function containsName(list: readonly string[], name: string): boolean {
  return list.some((item) => item.toLowerCase() === name.toLowerCase());
}
