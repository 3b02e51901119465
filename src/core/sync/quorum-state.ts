/** The state of quorum commit, with `me` as the leader. All names use the same spelling. */
export interface QuorumState {
  readonly me: string;
  /** `/sync`: its leader, quorum and voters. */
  readonly leader: string;
  readonly quorum: number;
  readonly voters: ReadonlySet<string>;
  /** `synchronous_standby_names`: commits wait for any `count` of `names`. */
  readonly count: number;
  readonly names: ReadonlySet<string>;
  /** How many of `names` are known to hold every acknowledged commit. */
  readonly confirmed: number;
  /** Standbys that are eligible and connected. */
  readonly active: ReadonlySet<string>;
  /** `synchronous_node_count`. */
  readonly wanted: number;
}

/** One change, either of `synchronous_standby_names` or of /sync. */
export type QuorumOp =
  | { readonly kind: 'names'; readonly count: number; readonly names: ReadonlySet<string> }
  | {
      readonly kind: 'voters';
      readonly leader: string;
      readonly quorum: number;
      readonly voters: ReadonlySet<string>;
    };

export const union = (a: ReadonlySet<string>, b: ReadonlySet<string>): Set<string> => new Set([...a, ...b]);
export const common = (a: ReadonlySet<string>, b: ReadonlySet<string>): Set<string> =>
  new Set([...a].filter((name) => b.has(name)));
export const minus = (a: ReadonlySet<string>, b: ReadonlySet<string>): Set<string> =>
  new Set([...a].filter((name) => !b.has(name)));
export function isWithin(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  for (const name of a) if (!b.has(name)) return false;
  return true;
}
export const isSame = (a: ReadonlySet<string>, b: ReadonlySet<string>): boolean => a.size === b.size && isWithin(a, b);
export const isStrictlyWithin = (a: ReadonlySet<string>, b: ReadonlySet<string>): boolean =>
  a.size < b.size && isWithin(a, b);

/** The part of the state that the overlap invariant covers. */
export type OverlapState = Pick<QuorumState, 'me' | 'leader' | 'quorum' | 'voters' | 'count' | 'names'>;

/**
 * The overlap that upholds I6: any `count` of the names and any `quorum + 1` of the voters, each with their leader, share a
 * member.
 */
export function hasOverlap({ me, leader, quorum, voters, count, names }: OverlapState): boolean {
  if (voters.size === 0) return true;
  const electors = union(voters, new Set([leader]));
  const holders = union(names, new Set([me]));
  const all = union(electors, holders);
  return all.size <= quorum + count + 1 && (isSame(all, electors) || isSame(all, holders));
}
