// What etcd remembers of the last leader's WAL, and how far a member is behind it. LSNs on different timelines cannot simply be
// subtracted, because the same LSN holds different WAL after a fork. In these drawings, LSNs grow to the right, and
// `published` is the last leader's position in `kornak/last`.
//
// 1. The member is on an older timeline (sharedReach). Its WAL counts only up to the fork, however far it goes on.
//
//      timeline 1  ────────┬──────────────────── member
//      timeline 2          └──────────── published
//                          ├── behind ──┤
//
// 2. The member is on a timeline that the leader's history does not contain (leftOlderAt). Where it forked is not known, so its WAL
//    counts up to the first known fork. If it forked earlier, as at `?`, the lag is underestimated. If the known history begins
//    after its timeline, none of its WAL counts.
//
//      timeline 2      ┌──────────────────────── member
//      timeline 1  ────?───┐
//      timeline 3          └──────────── published
//                          ├── behind ──┤
//
// 3. The member is on a newer timeline, whose leader has published nothing yet (reachOfNewer). If the latest term began that
//    timeline, or began on it, its election gave up the WAL after `term.from`, where the winner's WAL ended. A member that has
//    reached that point is not behind, unless a Patroni leader has published a position since.
//
//      timeline 1  ────────┬──────────── published
//      timeline 2          └──── member
//                      term.from
import type { ClusterView } from '../model/cluster.ts';
import { type Lsn, LSN_ZERO, type WalPosition } from '../model/lsn.ts';

/** The last leader's WAL position, as recorded in etcd. */
export interface Remembered {
  readonly lsn: Lsn;
  /** Undefined if the position comes from a /status without a timeline, such as Patroni's. */
  readonly timeline: number | undefined;
  /** The last leader wrote nothing after this position. */
  readonly final: boolean;
  /** Only a WAL switch lies between this position and `lsn`. */
  readonly switchLsn?: Lsn;
}

export function rememberedOf({ last, status, term }: ClusterView): Remembered | undefined {
  const { optime } = status;
  const record = last.value;
  // A Patroni leader writes only /status.
  if (record === undefined || (optime !== undefined && optime > record.lsn))
    return optime === undefined ? undefined : { lsn: optime, timeline: undefined, final: false };
  const { lsn, timeline, checkpoint } = record;
  const end = checkpoint === undefined ? { lsn } : { lsn: checkpoint, switchLsn: lsn };
  return { ...end, timeline, final: record.final && record.term === term.revision };
}

/**
 * This member published its position in the latest term, and no other member has led since. A Patroni leader would show
 * in /status.
 */
export function ledLast(name: string, { last, term, status }: ClusterView): boolean {
  const record = last.value;
  if (record?.name !== name || record.term !== term.revision) return false;
  return (status.optime ?? record.lsn) <= record.lsn;
}

/** Kornak writes the same position to both keys. A Patroni leader writes only /status, which then gets ahead. */
export function hasPatroniReported({ last, status }: ClusterView): boolean {
  return (status.optime ?? LSN_ZERO) > (last.value?.lsn ?? LSN_ZERO);
}

/** Patroni writes no term record, so only /status and /history show that a Patroni member was promoted past this timeline. */
export function hasPatroniLedBeyond(view: ClusterView, timeline: number): boolean {
  const isReportedSince = hasPatroniReported(view) || view.history.revision > view.last.revision;
  return isReportedSince && timeline < clusterTimeline(view);
}

/** The member that was promoted in place of a primary on this timeline, for use in messages. Undefined if etcd shows none. */
export function whoLedSince(name: string, view: ClusterView, timeline: number): string | undefined {
  const term = view.term.value;
  if (term === undefined || term.name === name)
    return hasPatroniLedBeyond(view, timeline) ? 'a Patroni member' : undefined;
  const isLeftBehind = timeline <= (term.from?.timeline ?? 0) || timeline < (view.last.value?.timeline ?? 0);
  return isLeftBehind ? term.name : undefined;
}

/** A crash can lose an incomplete last record. No record is assumed to be longer than this. */
const LAST_RECORD_MAX = 16n * 1024n * 1024n;

/**
 * The member's WAL ends well before the position that it published in the latest term: its disk or host was restored
 * from a snapshot.
 */
export function wasPutBack(name: string, view: ClusterView, position: WalPosition): boolean {
  return ledLast(name, view) && bytesBehind(view, position) > LAST_RECORD_MAX;
}

/** How many bytes up to the last leader position in etcd are missing from WAL that ends at `position`. */
export function bytesBehind(view: ClusterView, position: WalPosition): bigint {
  const remembered = rememberedOf(view);
  if (remembered === undefined) return 0n;
  const { lsn, timeline, switchLsn = lsn } = remembered;
  const reach = sharedReach(view, position, timeline);
  // The unused rest of a segment is no lag for a member that has everything before it.
  const end = reach >= switchLsn ? switchLsn : lsn;
  const ahead = timeline !== undefined && position.timeline > timeline ? reachOfNewer(view, position, switchLsn) : end;
  const behind = ahead - reach;
  return behind > 0n ? behind : 0n;
}

/**
 * The reference position for a member on a timeline that began after `published` was written. If the latest term began
 * that timeline, or began on it, the WAL after the term's starting point was already given up by the election or by a
 * manual failover.
 */
function reachOfNewer(view: ClusterView, { timeline }: WalPosition, published: Lsn): Lsn {
  const reach = view.status.optime ?? published;
  const { timeline: claimed, from } = view.term.value ?? {};
  // Kornak writes the same position to both keys, so a difference means that a Patroni member has led since.
  if (from === undefined || reach !== published) return reach;
  return (timeline === claimed || timeline === from.timeline) && from.lsn < reach ? from.lsn : reach;
}

/** WAL on an older timeline counts only up to the point where the newer timeline forked. */
function sharedReach(view: ClusterView, position: WalPosition, timeline: number | undefined): bigint {
  if (timeline === undefined || position.timeline >= timeline) return position.lsn;
  const left = leftOlderAt(view, position.timeline);
  // I3: a diverged member with a high LSN would otherwise seem to have WAL that it lacks, and pass the check of its
  // lag.
  return left !== undefined && left < position.lsn ? left : position.lsn;
}

/**
 * The latest point at which the last leader's history left this timeline. The newest fork may be only in the term
 * record and not yet in /history. A timeline outside that history has forked at least twice at unknown points. It is
 * assumed to share no more than any other timeline, and nothing if the known history begins after it.
 */
function leftOlderAt({ history, term }: ClusterView, timeline: number): Lsn | undefined {
  const { from } = term.value ?? {};
  const ends = [...(history.value ?? []), ...(from === undefined ? [] : [from])];
  const end = ends.findLast((each) => each.timeline === timeline) ?? ends[0];
  return end !== undefined && end.timeline > timeline ? LSN_ZERO : end?.lsn;
}

/** Whether WAL that ends at `position` contains everything that the last leader wrote. */
export function holdsEverything(view: ClusterView, position: WalPosition): boolean {
  const remembered = rememberedOf(view);
  if (remembered === undefined || !remembered.final || remembered.timeline === undefined) return false;
  return position.timeline >= remembered.timeline && position.lsn >= remembered.lsn;
}

/** The newest timeline on which etcd shows a leader. */
export function clusterTimeline({ last, history }: ClusterView): number {
  const ended = (history.value ?? []).map((entry) => entry.timeline);
  return Math.max(last.value?.timeline ?? 0, ...ended.map((timeline) => timeline + 1));
}

/**
 * Whether `check_timeline` excludes the member. It does not exclude the leader in /sync that acquired the lock on this
 * timeline and has not been promoted yet: a manual failover chose it, and no other member may be eligible.
 */
export function isOnOldTimeline(name: string, view: ClusterView, timeline: number): boolean {
  const newest = clusterTimeline(view);
  const term = view.term.value;
  const isYetToPromote = term?.name === name && term.from?.timeline === timeline && term.timeline > newest;
  return timeline < newest && !(isYetToPromote && view.sync.value.leader === name);
}
