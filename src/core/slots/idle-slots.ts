// When a consumer counts as stalled, and when its slot must be dropped to keep the primary running.
import type { Slot } from '../model/local-postgres.ts';
import type { Lsn } from '../model/lsn.ts';
import type { DropCause } from '../model/slot-record.ts';
import type { SlotStall, SlotStalls } from '../model/memory/slots.ts';

/** A subscriber needs up to `wal_receiver_timeout`, a minute by default, to notice that its primary is gone. */
const IDLE_MS = 70_000;
/** A slot may use nine tenths of the room that it had. */
const RETAINED_PER_FREE_BYTE = 9;
const AMPLE_BYTES = 32 * 2 ** 30;
const WORTH_DROPPING_BYTES = 128 * 2 ** 20;
/** PostgreSQL's emergency vacuum starts at 1.6 billion, and writes stop at 2.1 billion. */
const XMIN_AGE_MAX = 1_500_000_000;
const CONNECTED_WRAPAROUND_MS = 3_600_000;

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
    stalls.set(name, last?.lsn === lsn ? last : { lsn, sinceMs: nowMs, flushLsn });
  }
  return stalls.size === 0 ? undefined : stalls;
}

/** The slot's stall, once it has lasted longer than a reconnection takes. */
export function lastingStall(slot: Slot, stalls: SlotStalls | undefined, nowMs: number): SlotStall | undefined {
  const stall = stalls?.get(slot.name);
  return stall !== undefined && stall.lsn === slot.confirmedFlushLsn && nowMs - stall.sinceMs >= IDLE_MS
    ? stall
    : undefined;
}

/**
 * Whether a stalled slot may be given up. A connected consumer may only be slow, or busy with one large transaction. It
 * therefore gets half of the room that was left when it last confirmed, or an hour if wraparound is near.
 */
export function isIdle(
  slot: Slot,
  stall: SlotStall,
  now: { readonly flushLsn: Lsn; readonly freeBytes: number; readonly nowMs: number },
): boolean {
  if (!slot.active || Number(now.flushLsn - stall.flushLsn) > now.freeBytes) return true;
  return (slot.catalogXminAge ?? 0) > XMIN_AGE_MAX && now.nowMs - stall.sinceMs >= CONNECTED_WRAPAROUND_MS;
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
