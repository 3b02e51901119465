// Derives `kornak/slots` from its stored value and the primary's slots.
import { slotNameOf } from '../basics/slot-name.ts';
import type { PrimaryStatus, Slot } from '../model/local-postgres.ts';
import {
  GAP_TEXT,
  type GapCause,
  isCertain,
  named,
  type RecordedSlot,
  type SlotGap,
  type SlotRecord,
} from '../model/slot-record.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import { carriesSlots, isFeedSlot, isUsableFeedSlot } from './carried-slots.ts';
import { isIdle, lastingStall, slotsToGiveUp } from './idle-slots.ts';
import { isIgnored } from './plan-slots.ts';
import { type GapEvidence, judgedGap } from './possible-gaps.ts';
import type { SlotMemory } from '../model/memory/slots.ts';

const DROPPED_MAX = 64;
const GAPS_MAX = 256;

export interface RecordInput {
  readonly stored: SlotRecord;
  readonly me: string;
  readonly primary: PrimaryStatus;
  readonly config: DynamicConfig;
  readonly memory: SlotMemory;
  /** The recorded leader shut down cleanly, and this member has all of its WAL. */
  readonly wasHandedOver: boolean;
  readonly evidence: GapEvidence;
  /** Room for WAL; Infinity if unknown. */
  readonly freeBytes: number;
  readonly nowMs: number;
  readonly wallAt: string;
}

export function nextRecord(input: RecordInput): SlotRecord {
  const { stored, me, primary } = input;
  const slots = recordedSlots(input);
  const gone = stored.slots.map(({ name }) => name).filter((name) => named(primary.slots, name) === undefined);
  const dropped = [...new Set([...stored.dropped, ...gone])].filter((name) => named(slots, name) === undefined);
  return { leader: me, timeline: primary.timeline, slots, gaps: gapsOf(input), dropped: dropped.slice(-DROPPED_MAX) };
}

/** Exceptions to the usual rules for the primary's slots: why to drop one, or undefined to keep it. */
export function slotFates(input: RecordInput, next: SlotRecord): ReadonlyMap<string, string | undefined> {
  const own = input.primary.slots.filter(
    (slot) => isTracked(input, slot) && (slot.isLost === true || !isPermanent(input, slot.name)),
  );
  return new Map(own.map((slot) => [slot.name, whyToDrop(input, next, slot)]));
}

function whyToDrop(input: RecordInput, next: SlotRecord, slot: Slot): string | undefined {
  if (isStaleCopy(input, slot)) return 'its consumer dropped it on an earlier primary';
  if (slot.isLost === true)
    return !slot.active && named(next.gaps, slot.name)?.isAccepted === true
      ? 'it is invalid, and an operator accepted the gap'
      : undefined;
  const cause = named(input.stored.slots, slot.name)?.dropping;
  return cause !== undefined && named(next.slots, slot.name)?.dropping === cause ? GAP_TEXT[cause] : undefined;
}

function isPermanent({ config }: RecordInput, name: string): boolean {
  return config.permanentSlots[name]?.kind === 'logical';
}

function isTracked(input: RecordInput, slot: Slot): boolean {
  const { config } = input;
  if (!isFeedSlot(slot) || !config.useSlots) return false;
  if (Object.hasOwn(config.permanentSlots, slot.name)) return isPermanent(input, slot.name);
  return carriesSlots(config) && !isIgnored(slot, config.ignoreSlots);
}

/** A consumer that uses the copy, or creates a new slot of that name, changes the position. */
function isStaleCopy({ memory, stored }: RecordInput, { name, active, confirmedFlushLsn }: Slot): boolean {
  const copy = named(memory.staleCopies ?? [], name);
  return copy !== undefined && !active && copy.confirmedFlushLsn === confirmedFlushLsn && stored.dropped.includes(name);
}

/** Without `carry_logical_slots`, a slot is recorded only to show that it works again despite its gap. */
function recordedSlots(input: RecordInput): readonly RecordedSlot[] {
  const { stored, primary, config, memory, nowMs, freeBytes } = input;
  const usable = primary.slots
    .filter((slot) => isUsableFeedSlot(slot) && isTracked(input, slot) && !isStaleCopy(input, slot))
    .filter(({ name }) => carriesSlots(config) || named(stored.gaps, name) !== undefined);
  const idle = usable.filter((slot) => {
    const stall = lastingStall(slot, memory.stalls, nowMs);
    return stall !== undefined && isIdle(slot, stall, { flushLsn: primary.flushLsn, freeBytes, nowMs });
  });
  const droppable = config.paused ? [] : idle.filter(({ name }) => !isPermanent(input, name));
  const givenUp = slotsToGiveUp(droppable, primary, freeBytes);
  return usable.map((slot) => {
    const { name, database = '', plugin = '', confirmedFlushLsn } = slot;
    const stall = lastingStall(slot, memory.stalls, nowMs);
    const before = named(stored.slots, name);
    const isStalled = stall !== undefined || before?.stalledAt === confirmedFlushLsn;
    const isOverdue = stall !== undefined && nowMs - stall.sinceMs >= config.slotAwayDelayMs;
    const isAway = (isOverdue && !slot.active) || before?.idleAt === confirmedFlushLsn;
    return {
      name,
      database,
      plugin,
      waitsFor: slot.isFailover === true ? primary.standbySlots : undefined,
      stalledAt: isStalled ? confirmedFlushLsn : undefined,
      idleAt: isAway ? confirmedFlushLsn : undefined,
      dropping: givenUp.get(name),
    };
  });
}

function gapsOf(input: RecordInput): readonly SlotGap[] {
  const { stored, primary, config, wallAt } = input;
  const lost = primary.slots.filter(
    (slot) => slot.isLost === true && isTracked(input, slot) && !isStaleCopy(input, slot),
  );
  const open = stored.gaps.filter((gap) => !gap.isAccepted || (isCertain(gap) && named(lost, gap.name) !== undefined));
  const gaps = new Map(open.flatMap((gap) => judgedGap(gap, input.evidence) ?? []).map((gap) => [gap.name, gap]));
  const add = (name: string, cause: GapCause | undefined): void => {
    const earlier = gaps.get(name);
    if (cause === undefined || (earlier !== undefined && isCertain(earlier))) return;
    // The former primary cannot answer for an earlier gap, or for a primary that came between the two.
    const canAnswer = cause === 'ahead' && earlier === undefined && primary.timeline === stored.timeline + 1;
    const awaits = canAnswer ? { member: stored.leader, timeline: stored.timeline } : undefined;
    gaps.set(name, { name, cause, at: wallAt, isAccepted: false, awaits });
  };
  for (const { name } of lost) add(name, 'invalidated');
  if (carriesSlots(config)) for (const slot of stored.slots) add(slot.name, gapSinceRecord(input, slot));
  return [...gaps.values()].slice(-GAPS_MAX);
}

/** A slot that disappears from a running primary was dropped by its consumer, unless the leader announced the drop. */
function gapSinceRecord(input: RecordInput, slot: RecordedSlot): GapCause | undefined {
  const { stored, me, primary, wasHandedOver } = input;
  const isSuccessor = stored.leader !== me;
  const found = named(primary.slots, slot.name);
  if (found === undefined)
    return slot.dropping ?? (isSuccessor || stored.timeline !== primary.timeline ? 'missing' : undefined);
  if (wasReplacedAfterDrop(slot, found)) return slot.dropping;
  if (!isSuccessor) return undefined;
  if (wasRecreated(input, found)) return 'missing';
  return !wasHandedOver && slot.waitsFor?.includes(slotNameOf(me)) !== true ? 'ahead' : undefined;
}

/** A disconnected consumer can create its slot again before the next cycle. The new slot starts after the old one's position. */
function wasReplacedAfterDrop({ dropping, stalledAt }: RecordedSlot, { restartLsn }: Slot): boolean {
  return dropping !== undefined && stalledAt !== undefined && (restartLsn === undefined || restartLsn > stalledAt);
}

/** Some consumers create a missing slot as soon as they connect. A failover slot may have been synchronized at the last moment. */
function wasRecreated({ memory }: RecordInput, { name, isSynced }: Slot): boolean {
  return memory.promotedWith?.includes(name) === false && isSynced !== true;
}
