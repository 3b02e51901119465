import type { ClusterView } from '../model/cluster.ts';
import type { FitnessRank } from '../model/fitness.ts';
import { comparePositions, type WalPosition } from '../model/lsn.ts';
import type { Readiness } from '../model/readiness.ts';
import { isSameSite } from '../model/sites.ts';

/** Backlogs are compared in steps of this size, which take about as long to replay as it takes to end a stall. */
const BACKLOG_STEP_BYTES = 16_777_216;

/** Where a member is, as far as that matters to its rank. */
export interface Placement {
  /** It is in the last leader's site. */
  readonly isLocal?: boolean | undefined;
  /** Undefined unless the election is held for a switchover to a site. */
  readonly isInRequestedSite?: boolean | undefined;
}

/** What the operator has configured or requested for a member. */
interface Preferred extends Placement {
  /** `failover_priority`. */
  readonly priority: number;
}

/** The fields that candidates are ranked by. */
export interface Ranked extends Preferred {
  readonly name: string;
  readonly position: WalPosition;
  readonly fitness?: FitnessRank | undefined;
  /** From the member's vote. */
  readonly readiness?: Readiness | undefined;
}

/** A Patroni leader names no candidate in a switchover to a site. It releases the lock, and leaves the choice to the election. */
export function placementOf(site: string | undefined, view: ClusterView | undefined): Placement {
  const requested = view?.leader === undefined ? view?.failover.value?.site : undefined;
  return {
    isLocal: isSameSite(site, view?.status.currentSite),
    ...(requested !== undefined && { isInRequestedSite: site === requested }),
  };
}

/** Most WAL first, then the site, then higher priority, then name. Negative if `a` ranks first. */
export function compareRanked(a: Ranked, b: Ranked): number {
  return compareMerit(a, b) || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
}

/**
 * The total order of an election among `field`: as `compareRanked`, but readiness comes before the name. A tie that includes a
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
  return comparePositions(b.position, a.position) || comparePreference(a, b);
}

/** The site, and then the priority, as in Patroni. With another order, members of the two products could wait for each other. */
export function comparePreference(a: Preferred, b: Preferred): number {
  return siteRank(a) - siteRank(b) || b.priority - a.priority;
}

function compareFitness(flaw: keyof FitnessRank, a: Ranked, b: Ranked): number {
  return Number(a.fitness?.[flaw] === true) - Number(b.fitness?.[flaw] === true);
}

/** Lower is better. An operator who requests a site wants the primary to leave the current one, so that comes last. */
function siteRank({ isLocal, isInRequestedSite }: Placement): number {
  if (isInRequestedSite === undefined) return isLocal === true ? 0 : 1;
  if (isInRequestedSite) return 0;
  return isLocal === true ? 2 : 1;
}

function siteText({ isInRequestedSite }: Placement): string {
  if (isInRequestedSite === undefined) return "is in the last leader's site";
  return isInRequestedSite ? 'is in the requested site' : 'another site than this one was requested';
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
  if (siteRank(first) < siteRank(second)) return `${first.name} has the same WAL position, and ${siteText(first)}`;
  if (compareMerit(first, second) === 0 && compareReadiness(first, second) < 0)
    return `${first.name} has the same WAL position and priority, and can be promoted sooner`;
  return `${first.name} has equally tolerable WAL position and priority ${first.priority}, while this node has priority ${second.priority}`;
}
