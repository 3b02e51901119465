import { compareRanked } from '../election/order.ts';
import { bytesBehind, hasPatroniReported, holdsEverything, wasPutBack, whoLedSince } from '../election/remembered.ts';
import { containsName, unionOf } from '../election/union.ts';
import { unlistedBar } from '../election/unlisted.ts';
import type { ClusterView } from '../model/cluster.ts';
import { positionToText, type WalPosition } from '../model/lsn.ts';
import { sizeText } from '../model/size-text.ts';

/** What a member tells of its data. */
export interface RecoveryFacts {
  readonly name: string;
  readonly systemId: string | undefined;
  /** What runs there: `primary`, `standby`, `starting`, `down`; or `no data`. */
  readonly server: string;
  /** pg_control's word for how it stopped or runs. */
  readonly controlState: string | undefined;
  readonly position: WalPosition | undefined;
  /** Its WAL reaches no further than `position`; else at least as far. */
  readonly isExact: boolean;
  /** It was a primary when it last ran. */
  readonly wasPrimary: boolean;
  readonly priority: number;
  /** Why it may never lead, by its tags. */
  readonly neverLeader: string | undefined;
  /** What its agent is doing now. */
  readonly why: string | undefined;
}

export interface RecoveryPlan {
  /** Who can lead without a loss, as far as is known; undefined: nobody who answers. */
  readonly winner: string | undefined;
  readonly why: string;
  /** What would have to come back for a safe winner. */
  readonly missing: string | undefined;
  /** Who could lead at a price, and the price. */
  readonly fallback: { readonly name: string; readonly price: string } | undefined;
}

type Candidate = RecoveryFacts & { readonly position: WalPosition };

/** The safe winner among those who answered. Pure; without the store only a primary that serves is one. */
export function planRecovery(all: readonly RecoveryFacts[], view: ClusterView | undefined): RecoveryPlan {
  const serving = all.find((each) => each.server === 'primary' && isOfNewestLine(each, all, view));
  if (serving !== undefined)
    return settled(serving.name, `${serving.name} serves as primary: nothing is to be recovered`);
  const fit = candidatesOf(all, view).toSorted(compareRanked);
  if (fit.length === 0)
    return {
      winner: undefined,
      why: 'nobody who answered has data and may lead',
      missing: 'any member with data',
      fallback: undefined,
    };
  if (view === undefined) return withoutStore(fit);
  return withBars(unionOf(view).length > 0 ? synchronous(fit, view) : asynchronous(fit, view), view);
}

/** A primary that was replaced may run on, in pause or without its agent. */
function isOfNewestLine(one: RecoveryFacts, all: readonly RecoveryFacts[], view: ClusterView | undefined): boolean {
  const timeline = one.position?.timeline ?? 0;
  if (view === undefined) return all.every(({ position }) => (position?.timeline ?? 0) <= timeline);
  if (view.leader !== undefined) return view.leader.name === one.name;
  return !isForeign(one, view) && whoLedSince(one.name, view, timeline) === undefined;
}

/** Whose data would do may be kept from the key all the same. */
function withBars(plan: RecoveryPlan, view: ClusterView): RecoveryPlan {
  const told = (text: string, name: string | undefined): string => {
    const bar = name === undefined ? undefined : unlistedBar(view, name);
    return bar === undefined ? text : `${text}. But ${name} is ${bar}`;
  };
  const { why, winner, fallback } = plan;
  return {
    ...plan,
    why: told(why, winner),
    fallback: fallback && { ...fallback, price: told(fallback.price, fallback.name) },
  };
}

function settled(winner: string, why: string): RecoveryPlan {
  return { winner, why, missing: undefined, fallback: undefined };
}

/** Data of another cluster are no candidate's. */
function candidatesOf(all: readonly RecoveryFacts[], view: ClusterView | undefined): readonly Candidate[] {
  return all.flatMap((each) =>
    each.position === undefined || each.neverLeader !== undefined || isForeign(each, view)
      ? []
      : [{ ...each, position: each.position }],
  );
}

function isForeign({ systemId }: RecoveryFacts, view: ClusterView | undefined): boolean {
  const own = view?.initialize.value;
  return own !== undefined && own !== '' && systemId !== own;
}

function synchronous(fit: readonly Candidate[], view: ClusterView): RecoveryPlan {
  const union = unionOf(view);
  const { leader, quorum } = view.sync.value;
  const voters = fit.filter((each) => containsName(union, each.name) && isAsRemembered(each, view));
  const [best] = voters;
  const inexact = voters.filter((each) => !each.isExact).map((each) => each.name);
  const last = voters.find((each) => each.name === leader);
  if (best !== undefined && voters.length > quorum && inexact.length === 0)
    return settled(
      best.name,
      `${voters.length} of the synchronous members ${union.join(', ')} answer, ${quorum + 1} are enough, and ${best.name} reaches furthest`,
    );
  if (last !== undefined)
    return settled(
      last.name,
      `/sync names ${last.name} as the leader: nobody has led since, and it has every acknowledged commit`,
    );
  const lacking = quorum + 1 - voters.length;
  const missing =
    lacking > 0
      ? `${lacking} more of ${union.filter((name) => !voters.some((each) => each.name === name)).join(', ')}`
      : `PostgreSQL running on ${inexact.join(', ')}, to know how far its WAL reaches`;
  const [first] = fit;
  return {
    winner: undefined,
    why: `of the synchronous members ${union.join(', ')} too little is known to tell who has every acknowledged commit`,
    missing,
    fallback: first && { name: first.name, price: 'commits that were acknowledged may be lost' },
  };
}

function asynchronous(fit: readonly Candidate[], view: ClusterView): RecoveryPlan {
  const ours = fit.find((each) => each.name === view.term.value?.name);
  const whole = fit.find((each) => each.isExact && holdsEverything(view, each.position));
  if (whole !== undefined)
    return settled(
      whole.name,
      `it has everything up to the clean shutdown of ${view.last.value?.name ?? 'the last leader'}`,
    );
  if (hasPatroniReported(view)) return withoutLastLeader(fit, view, 'a member of Patroni');
  if (ours !== undefined && isAsRemembered(ours, view))
    return settled(ours.name, `${ours.name} led last: nobody can have more`);
  const since = ours && whoLedSince(ours.name, view, ours.position.timeline);
  return withoutLastLeader(fit, view, since ?? view.term.value?.name);
}

function withoutLastLeader([best]: readonly Candidate[], view: ClusterView, last: string | undefined): RecoveryPlan {
  if (best === undefined) return { winner: undefined, why: 'nobody answered', missing: last, fallback: undefined };
  const behind = bytesBehind(view, best.position);
  const price =
    behind > 0n
      ? `at least ${sizeText(behind)} of WAL that ${last ?? 'the last leader'} told of are lost`
      : `what ${last ?? 'the last leader'} wrote after it last told its position is lost`;
  return {
    winner: undefined,
    why: `without synchronous replication only ${last ?? 'the last leader'}, who led last, surely has everything, and it does not answer`,
    missing: last ?? 'the last leader',
    fallback: { name: best.name, price },
  };
}

/** Its data were not put back; and if it passes for the leader, nobody has replaced it. */
function isAsRemembered({ name, position, isExact, server }: Candidate, view: ClusterView): boolean {
  if (isExact && wasPutBack(name, view, position)) return false;
  const passesForLeader = server === 'primary' || [view.term.value?.name, view.sync.value.leader].includes(name);
  return !passesForLeader || whoLedSince(name, view, position.timeline) === undefined;
}

/** Only the store knows who led last: whoever does not answer may have. */
function withoutStore(fit: readonly Candidate[]): RecoveryPlan {
  const newest = Math.max(...fit.map((each) => each.position.timeline));
  const primary = fit.find((each) => each.wasPrimary && each.position.timeline === newest);
  const best = primary ?? fit[0];
  const merit = primary === undefined ? 'reaches furthest' : 'was the primary of the newest timeline';
  return {
    winner: undefined,
    why: 'the store does not answer, and only it knows who led last',
    missing: 'the store',
    fallback: best && {
      name: best.name,
      price: `of those who answered it ${merit}, ${positionToText(best.position)}; more may be elsewhere (add members with --url)`,
    },
  };
}
