// The key `kornak/slots`: which logical slots the primary has, and which consumers may have missed changes. It outlives the
// leader, so that a successor can tell a slot that was lost from one that was dropped.
import type { LogicalSlot } from './logical-slot.ts';
import type { Lsn } from './lsn.ts';
import { sizeText } from './units.ts';

export const DROP_CAUSES = ['disk', 'wraparound'] as const;
export const GAP_CAUSES = [...DROP_CAUSES, 'invalidated', 'missing', 'ahead'] as const;

export type DropCause = (typeof DROP_CAUSES)[number];
export type GapCause = (typeof GAP_CAUSES)[number];

export interface RecordedSlot extends LogicalSlot {
  /** For a failover slot: the members' slots that get all WAL before its consumer does. */
  readonly waitsFor?: readonly string[] | undefined;
  /** Its consumer has stopped confirming at this position, whether or not it is connected. */
  readonly stalledAt?: Lsn | undefined;
  /** Its consumer is away, and has confirmed nothing beyond this position. */
  readonly idleAt?: Lsn | undefined;
  /** Recorded before the leader drops the slot, so that a crash cannot hide the gap. */
  readonly dropping?: DropCause | undefined;
}

export interface SlotGap {
  readonly name: string;
  readonly cause: GapCause;
  /** When it was found, as ISO 8601. */
  readonly at: string;
  /** Set by an operator. The leader then drops what is left of the slot, and removes the gap. */
  readonly isAccepted: boolean;
  /** The former primary, whose WAL can still rule out an `ahead` gap, and the timeline that it wrote. */
  readonly awaits?: { readonly member: string; readonly timeline: number } | undefined;
  /** How much WAL the former primary turned out to have beyond the failover. Only for an `ahead` gap. */
  readonly lostBytes?: number | undefined;
}

export interface SlotRecord {
  /** The primary that `slots` describes. */
  readonly leader: string;
  readonly timeline: number;
  /** Only usable slots. */
  readonly slots: readonly RecordedSlot[];
  readonly gaps: readonly SlotGap[];
  /** The slots that were dropped most recently. A replica that was down may still have a copy. */
  readonly dropped: readonly string[];
}

export const NO_SLOT_RECORD: SlotRecord = { leader: '', timeline: 0, slots: [], gaps: [], dropped: [] };

export const GAP_TEXT: Readonly<Record<GapCause, string>> = {
  disk: 'the stalled slot was dropped before its WAL filled the disk',
  wraparound: 'the stalled slot was dropped to prevent transaction ID wraparound',
  invalidated: 'PostgreSQL invalidated the slot',
  missing: 'the new primary did not have the slot',
  ahead: 'it may have read further than the new primary at an unplanned failover',
};

export function gapText({ cause, awaits, lostBytes }: SlotGap): string {
  if (lostBytes !== undefined)
    return `an unplanned failover lost ${sizeText(lostBytes)} of the former primary's WAL, which it may have read`;
  const outlook =
    awaits && `; this clears by itself if ${awaits.member} returns with no WAL that the new primary lacks`;
  return `${GAP_TEXT[cause]}${outlook ?? ''}`;
}

/** The slot itself was lost. Otherwise it works, and the gap is only possible. */
export function isCertain({ cause }: SlotGap): boolean {
  return cause !== 'ahead';
}

export function named<T extends { readonly name: string }>(items: readonly T[], name: string): T | undefined {
  return items.find((item) => item.name === name);
}
