import type { ClusterView } from '../model/cluster.ts';
import { type Lsn, LSN_ZERO, type WalPosition } from '../model/lsn.ts';

/** How far the WAL of whoever led last reached, as far as the store remembers. */
export interface Remembered {
  readonly lsn: Lsn;
  /** undefined: it comes from a /status without a timeline, such as Patroni's. */
  readonly timeline: number | undefined;
  /** Nothing was written behind it by who led last. */
  readonly final: boolean;
}

export function rememberedOf({ last, status, term }: ClusterView): Remembered | undefined {
  const { optime } = status;
  const record = last.value;
  // A Patroni leader tells /status alone.
  if (record === undefined || (optime !== undefined && optime > record.lsn))
    return optime === undefined ? undefined : { lsn: optime, timeline: undefined, final: false };
  const { lsn, timeline } = record;
  return { lsn, timeline, final: record.final && record.term === term.revision };
}

/** Nobody has led since this member told its position in the newest reign, be it of Kornak or, by what it writes to /status, of Patroni. */
export function ledLast(name: string, { last, term, status }: ClusterView): boolean {
  const record = last.value;
  if (record?.name !== name || record.term !== term.revision) return false;
  return (status.optime ?? record.lsn) <= record.lsn;
}

/** Whoever told last told both keys, as ours do: a leader of Patroni's tells /status alone, and goes on behind what ours told. */
export function hasPatroniReported({ last, status }: ClusterView): boolean {
  return (status.optime ?? LSN_ZERO) > (last.value?.lsn ?? LSN_ZERO);
}

/** It makes no record of its reign: only /status and /history tell that one of Patroni was promoted past this timeline. */
export function hasPatroniLedBeyond(view: ClusterView, timeline: number): boolean {
  const isReportedSince = hasPatroniReported(view) || view.history.revision > view.last.revision;
  return isReportedSince && timeline < clusterTimeline(view);
}

/** Who was promoted in the place of a primary on this timeline, as people are told; undefined: nobody that the store knows of. */
export function whoLedSince(name: string, view: ClusterView, timeline: number): string | undefined {
  const term = view.term.value;
  if (term === undefined || term.name === name)
    return hasPatroniLedBeyond(view, timeline) ? 'a member of Patroni' : undefined;
  const isLeftBehind = timeline <= (term.from?.timeline ?? 0) || timeline < (view.last.value?.timeline ?? 0);
  return isLeftBehind ? term.name : undefined;
}

/** A crash cuts off a record that was not whole; no record is as long. */
const LAST_RECORD_MAX = 16n * 1024n * 1024n;

/** Its WAL ends far before what this very member told of it in the newest reign: its disk, or its machine, was put back. */
export function wasPutBack(name: string, view: ClusterView, position: WalPosition): boolean {
  return ledLast(name, view) && bytesBehind(view, position) > LAST_RECORD_MAX;
}

/** How many of the bytes that the store remembers are not in WAL that reaches to `position`. */
export function bytesBehind(view: ClusterView, position: WalPosition): bigint {
  const remembered = rememberedOf(view);
  if (remembered === undefined) return 0n;
  const { lsn, timeline } = remembered;
  const ahead = timeline !== undefined && position.timeline > timeline ? reachOfNewer(view, position, lsn) : lsn;
  const behind = ahead - sharedReach(view, position, timeline);
  return behind > 0n ? behind : 0n;
}

/**
 * On a timeline that began after `told` was told. Where the newest reign began that one, or began on it, whatever lay behind its
 * beginning was given up with it, by the race or by an order.
 */
function reachOfNewer(view: ClusterView, { timeline }: WalPosition, told: Lsn): Lsn {
  const reach = view.status.optime ?? told;
  const { timeline: claimed, from } = view.term.value ?? {};
  // Ours tell both keys alike: one of Patroni has led since.
  if (from === undefined || reach !== told) return reach;
  return (timeline === claimed || timeline === from.timeline) && from.lsn < reach ? from.lsn : reach;
}

/** Of a tail on an older timeline only what lies before the fork is part of the newer one. */
function sharedReach(view: ClusterView, position: WalPosition, timeline: number | undefined): bigint {
  if (timeline === undefined || position.timeline >= timeline) return position.lsn;
  const left = leftOlderAt(view, position.timeline);
  return left !== undefined && left < position.lsn ? left : position.lsn;
}

/**
 * No later than there the line of who led last parted from that timeline. What began last may not be in /history yet, but in the
 * record of the reign. A timeline that is not in the line has forked twice or more, nobody here knows where: it is taken to share
 * no more than any other, and nothing where all that is known of the line begins after it.
 */
function leftOlderAt({ history, term }: ClusterView, timeline: number): Lsn | undefined {
  const { from } = term.value ?? {};
  const ends = [...(history.value ?? []), ...(from === undefined ? [] : [from])];
  const end = ends.findLast((each) => each.timeline === timeline) ?? ends[0];
  return end !== undefined && end.timeline > timeline ? LSN_ZERO : end?.lsn;
}

/** WAL that reaches to `position` holds everything that who led last has written. */
export function holdsEverything(view: ClusterView, position: WalPosition): boolean {
  const remembered = rememberedOf(view);
  if (remembered === undefined || !remembered.final || remembered.timeline === undefined) return false;
  return position.timeline >= remembered.timeline && position.lsn >= remembered.lsn;
}

/** The newest timeline that the store knows somebody to have led on. */
export function clusterTimeline({ last, history }: ClusterView): number {
  const ended = (history.value ?? []).map((entry) => entry.timeline);
  return Math.max(last.value?.timeline ?? 0, ...ended.map((timeline) => timeline + 1));
}

/**
 * What `check_timeline` bars. Not whom /sync names as its leader since it took the key from this very timeline and that has not been
 * promoted yet: only an order let it, and there may be nobody else left who may lead.
 */
export function isOnOldTimeline(name: string, view: ClusterView, timeline: number): boolean {
  const newest = clusterTimeline(view);
  const term = view.term.value;
  const isYetToPromote = term?.name === name && term.from?.timeline === timeline && term.timeline > newest;
  return timeline < newest && !(isYetToPromote && view.sync.value.leader === name);
}
