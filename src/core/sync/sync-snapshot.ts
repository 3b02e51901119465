import type { SyncState } from '../model/cluster.ts';
import type { SyncNames } from './sync-names.ts';

/** The state that the next change of synchronous replication is based on. Names use the members' own spelling. */
export interface SyncSnapshot {
  readonly me: string;
  readonly sync: SyncState & { readonly leader: string };
  /** `synchronous_standby_names`, as the server reports it. */
  readonly names: SyncNames;
  /** Standbys that have flushed the mark, an LSN taken while `names` was in effect; undefined if there is no mark. */
  readonly holders: ReadonlySet<string> | undefined;
}

/** The other members in /sync. Any quorum of them must include one that has every acknowledged commit. */
function electorsOf({ me, sync }: SyncSnapshot): ReadonlySet<string> {
  const electors = new Set([...sync.voters, sync.leader]);
  electors.delete(me);
  return electors;
}

/** Whether both /sync and the setting list the standby. */
export function isEstablished(name: string, { sync, names }: SyncSnapshot): boolean {
  return sync.voters.includes(name) && names.names.includes(name);
}

/** The size of the union. */
function sizeOfBoth(a: Iterable<string>, b: Iterable<string>): number {
  return new Set([...a, ...b]).size;
}

/**
 * Commits wait for fewer standbys than /sync assumes. The setting was changed externally, so the voters cannot be
 * trusted.
 */
export function isBroken(snapshot: SyncSnapshot): boolean {
  const electors = electorsOf(snapshot);
  const { names, sync } = snapshot;
  return electors.size > 0 && sizeOfBoth(electors, names.names) > sync.quorum + names.count;
}

/**
 * The smallest quorum with which /sync may list `voters`, so that any `quorum + 1` of them include one that has every
 * acknowledged commit. That holds if they include enough of the current voters, whatever the setting is. It also holds
 * once the setting is in effect: standbys past the mark have all earlier commits, and `count` of the names have each
 * later one.
 */
export function leastQuorum(voters: readonly string[], snapshot: SyncSnapshot): number {
  const { names, sync, holders } = snapshot;
  const electors = electorsOf(snapshot);
  const kept = voters.filter((name) => electors.has(name));
  const byElectors = voters.length - kept.length + Math.min(sync.quorum, kept.length);
  const byNames = Math.max(0, sizeOfBoth(voters, names.names) - names.count);
  if (holders === undefined) return isBroken(snapshot) ? Math.max(byElectors, byNames) : byElectors;
  const lacking = voters.filter((name) => !holders.has(name));
  const keptLacking = lacking.filter((name) => electors.has(name)).length;
  const byMark = Math.max(lacking.length - keptLacking + Math.min(sync.quorum, keptLacking), byNames);
  return isBroken(snapshot) ? byMark : Math.min(byElectors, byMark);
}

/** Whether it is safe for commits to wait for any `count` of `names` with this /sync. */
export function mayWaitFor(count: number, names: readonly string[], sync: SyncState, me: string): boolean {
  const electors = new Set([...sync.voters, sync.leader ?? me]);
  electors.delete(me);
  // I6: any `count` standbys that confirm a commit must overlap any `quorum + 1` that vote. With more than `quorum +
  // count` members in all, the two groups could be disjoint, and the winner could lack the commit.
  return electors.size === 0 || sizeOfBoth(electors, names) <= sync.quorum + count;
}

/** The closest /sync to `wanted` that is safe to write now; undefined if it has to wait. */
export function safeSync(
  wanted: { readonly voters: readonly string[]; readonly quorum: number },
  snapshot: SyncSnapshot,
): (SyncState & { readonly leader: string }) | undefined {
  const { me } = snapshot;
  const nobody = { leader: me, voters: [], quorum: 0 };
  if (wanted.voters.length === 0) return nobody;
  // I6: with a smaller quorum, all the voters of an election could lack an acknowledged commit.
  const least = leastQuorum(wanted.voters, snapshot);
  const quorum = wanted.quorum < wanted.voters.length ? Math.max(wanted.quorum, least) : least;
  if (quorum < wanted.voters.length) return { leader: me, voters: wanted.voters.toSorted(), quorum };
  return isBroken(snapshot) ? nobody : undefined;
}
