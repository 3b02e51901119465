import { isTableSyncSlot, type LogicalSlot, type LogicalSlotWork } from '../model/logical-slot.ts';
import type { Slot } from '../model/local-postgres.ts';
import { type Lsn } from '../model/lsn.ts';
import type { Step, StepKind } from '../model/plan.ts';
import type { SlotMatcher } from '../settings/slot-settings.ts';
import type { WantedSlot, WantedSlots } from './wanted-slots.ts';

/** The actual and the wanted slots of a standby or the primary. */
export interface SlotInput {
  readonly wanted: WantedSlots;
  readonly actual: readonly Slot[];
  readonly ignored: readonly SlotMatcher[];
  /** The slot names of the current members. */
  readonly memberSlots?: ReadonlySet<string>;
  readonly isPrimary: boolean;
  /** A standby with `sync_replication_slots` on. */
  readonly syncsSlots?: boolean;
  /** Drop nothing: the cluster is paused, or no leader is running. */
  readonly keepsAll: boolean;
  /** The names of unwanted slots that may be dropped; undefined if Kornak manages slots and may drop any. */
  readonly droppable: ReadonlySet<string> | undefined;
  /** No slot is advanced beyond the replay position, or the flush position on a primary. */
  readonly reachedLsn: Lsn;
  /** Logical slots that only a new copy can fix. */
  readonly broken: Readonly<Record<string, string>>;
  /** On a primary, for carried and invalidated slots: why to drop one, or undefined to keep it. */
  readonly fates?: ReadonlyMap<string, string | undefined> | undefined;
}

export interface SlotPlan {
  readonly steps: readonly Step[];
  /** A description for the log; empty if slots are only advanced. */
  readonly why: string;
}

const SLOT_STEPS: ReadonlySet<StepKind | undefined> = new Set<StepKind>([
  'createSlot',
  'dropSlot',
  'advanceSlots',
  'tendLogicalSlots',
]);

/** The steps that turn the actual slots into the wanted ones; undefined if they already match. */
export function planSlots(input: SlotInput): SlotPlan | undefined {
  const there = new Map(input.actual.map((slot) => [slot.name, slot]));
  const drops = input.keepsAll ? [] : input.actual.filter((slot) => reasonToDrop(input, slot) !== undefined);
  const creates = [...input.wanted.slots.values()].filter((slot) => slot.kind === 'physical' && !there.has(slot.name));
  const moves = movesOf(input, there, new Set(drops.map((slot) => slot.name)));
  const logical = logicalWork(input, there);
  const steps: Step[] = [
    ...drops.map(({ name, active }) => ({ kind: 'dropSlot', name, ...(active && { endsConsumer: true }) }) as const),
    ...creates.map((slot) => ({ kind: 'createSlot', name: slot.name }) as const),
    ...(Object.keys(moves).length === 0 ? [] : [{ kind: 'advanceSlots', to: moves } as const]),
    ...(logical.length === 0 ? [] : [{ kind: 'tendLogicalSlots', work: logical } as const]),
  ];
  return steps.length === 0 ? undefined : { steps, why: wording(input, drops, creates, logical) };
}

function wording(
  input: SlotInput,
  drops: readonly Slot[],
  creates: readonly WantedSlot[],
  logical: readonly LogicalSlotWork[],
): string {
  const made = [...creates, ...logical.filter((work) => work.to === undefined)].map(({ name }) => name);
  return [
    ...drops.map((slot) => `dropping replication slot ${slot.name}: ${reasonToDrop(input, slot) ?? ''}`),
    ...(made.length === 0 ? [] : [`creating replication slots: ${made.join(', ')}`]),
  ].join('; ');
}

/** Why a slot must be dropped; undefined if it may stay. A slot in use is dropped only if that is its fate. */
export function reasonToDrop(input: SlotInput, slot: Slot): string | undefined {
  if (input.fates?.has(slot.name) === true) return input.fates.get(slot.name);
  return slot.active ? undefined : usualReasonToDrop(input, slot);
}

function usualReasonToDrop(input: SlotInput, slot: Slot): string | undefined {
  if (slot.isFailover === true) {
    // After a switchover, PostgreSQL refuses to synchronize a slot that its own slot sync did not create.
    const isStale = !input.isPrimary && slot.kind === 'logical' && slot.isSynced === false;
    return isStale ? 'it is a failover slot from an earlier term, which PostgreSQL cannot synchronize' : undefined;
  }
  if (isProtected(input, slot)) return undefined;
  const wanted = input.wanted.slots.get(slot.name);
  if (wanted === undefined) return isUnmanaged(input, slot) ? undefined : 'it is no longer needed';
  if (slot.kind !== wanted.kind) return `it is ${slot.kind} but should be ${wanted.kind}`;
  return wanted.kind === 'physical' ? reasonToRemake(slot, wanted) : reasonToRedefine(input, slot, wanted);
}

/** A takeover ignores the slot of a standby that may join later. From then on it needs a member's upkeep, or it would retain WAL forever. */
function isProtected({ ignored, memberSlots, wanted }: SlotInput, slot: Slot): boolean {
  const isMemberSlot = slot.kind === 'physical' && memberSlots?.has(slot.name) === true && wanted.slots.has(slot.name);
  return !isMemberSlot && isIgnored(slot, ignored);
}

function isUnmanaged(input: SlotInput, slot: Slot): boolean {
  return input.droppable?.has(slot.name) === false || servesTableCopy(input, slot);
}

/**
 * The slot for a subscriber's first copy of a table is inactive during that copy, and the subscriber drops it afterwards.
 * It is abandoned once its database has no slot that could be the subscription's. A standby's idle copy of one does not count.
 */
function servesTableCopy({ actual, wanted, isPrimary }: SlotInput, { name, kind, database }: Slot): boolean {
  if (kind !== 'logical' || !isTableSyncSlot(name)) return false;
  const isIdleCopy = (slot: Slot): boolean =>
    !isPrimary && !slot.active && (wanted.slots.has(slot.name) || slot.isSynced === true);
  return actual.some((slot) => slot.database === database && !isTableSyncSlot(slot.name) && !isIdleCopy(slot));
}

/** PostgreSQL cannot create its synchronized slot while our copy has the name. */
function isSyncedByServer({ syncsSlots }: SlotInput, wanted: WantedSlot): boolean {
  return wanted.kind === 'logical' && wanted.isFailover === true && syncsSlots === true;
}

function reasonToRedefine(
  input: SlotInput,
  { plugin, database }: Slot,
  wanted: WantedSlot & LogicalSlot,
): string | undefined {
  if (isSyncedByServer(input, wanted)) return 'PostgreSQL synchronizes this failover slot itself';
  const isOther = plugin !== wanted.plugin || database !== wanted.database;
  if (isOther)
    return `its plugin (${plugin ?? 'none'}) or database (${database ?? 'none'}) differs from the configuration`;
  // An invalidated slot stays, because a new one would hide the gap. On a standby, a new copy replaces it.
  return undefined;
}

function reasonToRemake(slot: Slot, wanted: WantedSlot): string | undefined {
  if (slot.isLost === true) return 'its WAL has been removed';
  if (slot.restartLsn === undefined) return 'it reserves no WAL';
  return slot.hasXmin === true && !wanted.isExpectedActive ? 'it is unused and holds back vacuum' : undefined;
}

/** A matcher applies if every attribute that it specifies matches the slot. */
export function isIgnored(slot: Slot, ignored: readonly SlotMatcher[]): boolean {
  const fits = (given: string | undefined, has: string | undefined): boolean => given === undefined || given === has;
  return ignored.some(
    ({ name, type, database, plugin }) =>
      fits(name, slot.name) && fits(type, slot.kind) && fits(database, slot.database) && fits(plugin, slot.plugin),
  );
}

function least(a: Lsn, b: Lsn): Lsn {
  return a < b ? a : b;
}

/**
 * Slots with no local consumer are advanced to the leader's published positions, so that they do not retain WAL
 * forever.
 */
function movesOf(
  { wanted, reachedLsn }: SlotInput,
  there: ReadonlyMap<string, Slot>,
  dropped: ReadonlySet<string>,
): Readonly<Record<string, Lsn>> {
  const moves = [...wanted.slots.values()].flatMap(({ kind, name, isExpectedActive, position }) => {
    const from = kind === 'logical' || isExpectedActive || dropped.has(name) ? undefined : movableFrom(there.get(name));
    const to = position === undefined ? undefined : least(position, reachedLsn);
    return from !== undefined && to !== undefined && to > from ? [[name, to] as const] : [];
  });
  return Object.fromEntries(moves);
}

function movableFrom(slot: Slot | undefined): Lsn | undefined {
  if (slot === undefined || slot.kind !== 'physical' || slot.active) return undefined;
  return slot.isLost === true || slot.hasXmin === true ? undefined : slot.restartLsn;
}

function logicalWork(input: SlotInput, there: ReadonlyMap<string, Slot>): readonly LogicalSlotWork[] {
  return [...input.wanted.slots.values()].flatMap((slot): LogicalSlotWork[] => {
    if (slot.kind !== 'logical' || isSyncedByServer(input, slot)) return [];
    const { name, database, plugin, position } = slot;
    const found = there.get(name);
    if (input.isPrimary) return found === undefined ? [{ name, database, plugin, to: undefined }] : [];
    const from = decodableFrom(input, slot, found);
    const to = position === undefined ? undefined : least(position, input.reachedLsn);
    return from !== undefined && to !== undefined && to > from ? [{ name, database, plugin, to }] : [];
  });
}

function decodableFrom({ broken }: SlotInput, wanted: LogicalSlot, slot: Slot | undefined): Lsn | undefined {
  if (slot === undefined || slot.active || slot.isLost === true || slot.isFailover === true) return undefined;
  const isIt = slot.kind === 'logical' && slot.plugin === wanted.plugin && slot.database === wanted.database;
  return isIt && broken[slot.name] === undefined ? slot.confirmedFlushLsn : undefined;
}

/** Logical slots that a standby lacks, or that only a new copy can fix. */
export function slotsToCopy(input: SlotInput): readonly WantedSlot[] {
  if (input.isPrimary) return [];
  const there = new Map(input.actual.map((slot) => [slot.name, slot]));
  return [...input.wanted.slots.values()].filter((slot) => {
    // The copy of a failover slot would look like a stale original, and be dropped again.
    if (slot.kind !== 'logical' || slot.position === undefined || slot.isFailover === true) return false;
    const found = there.get(slot.name);
    if (found?.isFailover === true) return false;
    return found === undefined || found.isLost === true || input.broken[slot.name] !== undefined;
  });
}

/** Slot steps come last in every plan, so a failed one has not blocked any other step. */
export function isSlotStep(kind: StepKind | undefined): boolean {
  return SLOT_STEPS.has(kind);
}
