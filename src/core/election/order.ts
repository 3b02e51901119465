import { comparePositions, type WalPosition } from '../model/lsn.ts';

/** The fields that candidates are ranked by. */
export interface Ranked {
  readonly name: string;
  readonly position: WalPosition;
  /** `failover_priority`. */
  readonly priority: number;
}

/** A total order, so that all candidates agree: most WAL first, then higher priority, then name. Negative if `a` ranks first. */
export function compareRanked(a: Ranked, b: Ranked): number {
  const byPosition = comparePositions(b.position, a.position);
  if (byPosition !== 0) return byPosition;
  if (a.priority !== b.priority) return b.priority - a.priority;
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}

/** Why `first` ranks above `second`, from the point of view of `second`. The texts are Patroni's. */
export function precedence(first: Ranked, second: Pick<Ranked, 'position' | 'priority'>): string {
  if (comparePositions(first.position, second.position) > 0)
    return `Wal position of ${first.name} is ahead of my wal position`;
  return `${first.name} has equally tolerable WAL position and priority ${first.priority}, while this node has priority ${second.priority}`;
}
