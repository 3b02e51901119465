import type { Slot } from '../model/local-postgres.ts';
import type { SlotReadiness } from '../model/memory/slots.ts';

export interface ReadinessInput {
  readonly term: number;
  readonly startedAt: string;
  /** The published `catalog_xmin` of the leader's slots, by slot. */
  readonly published: Readonly<Record<string, number>>;
  /** The slot on the leader that receives this standby's feedback, directly or through a cascade. */
  readonly feedbackSlot: string;
  /** The local copies of logical slots. */
  readonly copies: readonly Slot[];
  /** Copies that cannot be decoded from, regardless of what the leader retains. */
  readonly unusable?: readonly string[];
}

/** Compares transaction IDs modulo 2^32, because they wrap around. */
function isUpTo(a: number, b: number): boolean {
  return ((b - a) | 0) >= 0;
}

export function slotReadiness(before: SlotReadiness | undefined, input: ReadinessInput): SlotReadiness | undefined {
  const { term, startedAt, published, feedbackSlot, copies, unusable = [] } = input;
  if (copies.length === 0) return undefined;
  const kept = published[feedbackSlot];
  const isSame = before?.term === term && before.startedAt === startedAt && kept !== undefined;
  const floors = isSame ? before.floors : {};
  const found = copies.map(({ name, catalogXmin, isLost }) => {
    const floor = kept === undefined ? undefined : (floors[name] ?? published[name]);
    const isKept = kept !== undefined && floor !== undefined && catalogXmin !== undefined;
    // The feedback is that of the oldest copy, so it says nothing about the floor of the others.
    const isNew = isKept && isUpTo(floor, catalogXmin) && isUpTo(kept, catalogXmin);
    const isUsable = isLost !== true && !unusable.includes(name);
    return { name, floor, isReady: isUsable && (isNew || (isSame && before.ready.includes(name))) };
  });
  return {
    term,
    startedAt,
    floors: Object.fromEntries(found.flatMap(({ name, floor }) => (floor === undefined ? [] : [[name, floor]]))),
    ready: found.filter(({ isReady }) => isReady).map(({ name }) => name),
    unready: found.filter(({ isReady }) => !isReady).map(({ name }) => name),
  };
}
