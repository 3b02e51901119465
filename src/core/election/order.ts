import type { FitnessRank } from '../model/fitness.ts';
import { comparePositions, type WalPosition } from '../model/lsn.ts';
import type { Readiness } from '../model/readiness.ts';

/** Backlogs are compared in steps of this size, which take about as long to replay as it takes to end a stall. */
const BACKLOG_STEP_BYTES = 16_777_216;

/** The fields that candidates are ranked by. */
export interface Ranked {
  readonly name: string;
  readonly position: WalPosition;
  /** `failover_priority`. */
  readonly priority: number;
  readonly fitness?: FitnessRank | undefined;
  /** From the member's vote. */
  readonly readiness?: Readiness | undefined;
  /** It is in the last leader's site. */
  readonly isLocal?: boolean | undefined;
}

/** Most WAL first, then higher priority, then the last leader's site, then name. Negative if `a` ranks first. */
export function compareRanked(a: Ranked, b: Ranked): number {
  return compareMerit(a, b) || compareSites(a, b) || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
}

/**
 * The total order of an election among `field`: as `compareRanked`, but readiness comes before the site. A tie that includes a
 * member without readiness is broken without it. That member sorts by name itself, and skipping readiness only for its own
 * comparisons would allow cycles. In the same way, damage or a mismatch loses a tie of WAL positions only if every tied member ranks by that.
 */
export function electionOrder(field: readonly Ranked[]): (a: Ranked, b: Ranked) => number {
  const usesReadiness = (one: Ranked): boolean =>
    field.every((each) => each.readiness !== undefined || compareMerit(each, one) !== 0);
  const uses = (flaw: keyof FitnessRank, one: Ranked): boolean =>
    field.every((each) => each.fitness?.[flaw] !== undefined || comparePositions(each.position, one.position) !== 0);
  return (a, b) =>
    comparePositions(b.position, a.position) ||
    (uses('isDamaged', a) ? compareFitness('isDamaged', a, b) : 0) ||
    (uses('isMismatched', a) ? compareFitness('isMismatched', a, b) : 0) ||
    compareMerit(a, b) ||
    (usesReadiness(a) ? compareReadiness(a, b) : 0) ||
    compareRanked(a, b);
}

function compareMerit(a: Ranked, b: Ranked): number {
  return comparePositions(b.position, a.position) || b.priority - a.priority;
}

function compareFitness(flaw: keyof FitnessRank, a: Ranked, b: Ranked): number {
  return Number(a.fitness?.[flaw] === true) - Number(b.fitness?.[flaw] === true);
}

function compareSites(a: Ranked, b: Ranked): number {
  return Number(b.isLocal === true) - Number(a.isLocal === true);
}

function compareReadiness({ readiness: a }: Ranked, { readiness: b }: Ranked): number {
  if (a === undefined || b === undefined) return 0;
  const steps = ({ backlogBytes }: Readiness): number => Math.floor(backlogBytes / BACKLOG_STEP_BYTES);
  return steps(a) - steps(b) || Number(a.isStalled) - Number(b.isStalled);
}

/** Why `first` ranks above `second`, from the point of view of `second`. The texts on position and priority are Patroni's. */
export function precedence(first: Ranked, second: Ranked): string {
  if (comparePositions(first.position, second.position) > 0)
    return `Wal position of ${first.name} is ahead of my wal position`;
  if (compareFitness('isDamaged', first, second) < 0)
    return `${first.name} has the same WAL position, and this member has damaged pages`;
  if (compareFitness('isMismatched', first, second) < 0)
    return `${first.name} has the same WAL position, and this member lacks a library or has another collation version`;
  if (compareMerit(first, second) === 0 && compareReadiness(first, second) < 0)
    return `${first.name} has the same WAL position and priority, and can be promoted sooner`;
  if (compareMerit(first, second) === 0 && compareSites(first, second) < 0)
    return `${first.name} has the same WAL position and priority, and is in the last leader's site`;
  return `${first.name} has equally tolerable WAL position and priority ${first.priority}, while this node has priority ${second.priority}`;
}
