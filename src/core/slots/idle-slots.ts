// When a consumer counts as away, and when its slot must be dropped to keep the primary running.
import type { Slot } from '../model/local-postgres.ts';
import type { Lsn } from '../model/lsn.ts';
import type { DropCause } from '../model/slot-record.ts';

/** A subscriber needs up to `wal_receiver_timeout`, a minute by default, to notice that its primary is gone. */
const IDLE_MS = 70_000;
/** A slot may use nine tenths of the room that it had. */
const RETAINED_PER_FREE_BYTE = 9;
const AMPLE_BYTES = 32 * 2 ** 30;
const WORTH_DROPPING_BYTES = 128 * 2 ** 20;
/** PostgreSQL's emergency vacuum starts at 1.6 billion, and writes stop at 2.1 billion. */
const XMIN_AGE_MAX = 1_500_000_000;

/** Since when a slot has had WAL to read, without its consumer confirming any. */
export interface SlotStall {
  readonly lsn: Lsn;
  readonly sinceMs: number;
}

export type SlotStalls = ReadonlyMap<string, SlotStall>;

interface Server {
  readonly slots: readonly Slot[];
  readonly flushLsn: Lsn;
}

/** Progress counts, not connections: a failing consumer reconnects all the time, and a polling one is rarely connected. */
export function slotStalls(
  before: SlotStalls | undefined,
  { slots, flushLsn }: Server,
  nowMs: number,
): SlotStalls | undefined {
  const stalls = new Map<string, SlotStall>();
  for (const { name, confirmedFlushLsn: lsn } of slots) {
    if (lsn === undefined || lsn >= flushLsn) continue;
    const last = before?.get(name);
    stalls.set(name, last?.lsn === lsn ? last : { lsn, sinceMs: nowMs });
  }
  return stalls.size === 0 ? undefined : stalls;
}

export function isIdle(slot: Slot, stalls: SlotStalls | undefined, nowMs: number): boolean {
  const stall = stalls?.get(slot.name);
  return (
    !slot.active && stall !== undefined && stall.lsn === slot.confirmedFlushLsn && nowMs - stall.sinceMs >= IDLE_MS
  );
}

/** Which of the `idle` slots to drop. WAL that another slot retains too does not count, because it would stay. */
export function slotsToGiveUp(
  idle: readonly Slot[],
  { slots, flushLsn }: Server,
  freeBytes: number,
): ReadonlyMap<string, DropCause> {
  const retained = ({ restartLsn = flushLsn }: Slot): number => Number(flushLsn - restartLsn);
  const others = slots.filter((slot) => !idle.includes(slot) && slot.isLost !== true);
  const staying = Math.max(0, ...others.map(retained));
  const freed = (slot: Slot): number => retained(slot) - staying;
  const most = Math.max(0, ...idle.map(freed));
  const isFilling =
    freeBytes < AMPLE_BYTES && most > Math.max(WORTH_DROPPING_BYTES, RETAINED_PER_FREE_BYTE * freeBytes);
  const causes = new Map<string, DropCause>();
  for (const slot of idle) {
    if ((slot.catalogXminAge ?? 0) > XMIN_AGE_MAX) causes.set(slot.name, 'wraparound');
    // Releasing half of the WAL is enough, so slots that retain less are spared.
    else if (isFilling && freed(slot) > most / 2) causes.set(slot.name, 'disk');
  }
  return causes;
}
