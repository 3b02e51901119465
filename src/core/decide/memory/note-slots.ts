// What a member remembers about its logical slots.
import { changed } from '../../basics/changed.ts';
import { slotNameOf } from '../../basics/slot-name.ts';
import { jobHas } from '../../model/job-kinds.ts';
import type { SlotMemory } from '../../model/memory/slots.ts';
import { named } from '../../model/slot-record.ts';
import { carriesSlots } from '../../slots/carried-slots.ts';
import { slotStalls } from '../../slots/idle-slots.ts';
import { slotReadiness } from '../../slots/slot-readiness.ts';
import { upstreamsOf } from '../../topology/whom-to-follow.ts';
import { type Context, memberOf } from '../context/context.ts';
import { namesOf } from '../questions/member-key/slot-report.ts';
import { copiedSlots, unusableSlots } from '../questions/slots/slots-ready.ts';

export function noteSlots(ctx: Context): SlotMemory {
  const memory = withReadiness(ctx);
  if (!carriesSlots(ctx.config)) return memory;
  return changed(memory, { stalls: stallsNow(ctx), crashEnd: crashEndNow(ctx), ...copiesNow(ctx) });
}

/** Forgotten whenever the server may write more WAL, and if some of its WAL is missing. */
function crashEndNow({ mem, obs, paused, mayWrite }: Context): SlotMemory['crashEnd'] {
  if (paused || mayWrite || mem.walLoss !== undefined || jobHas(obs.job?.job, 'opensForWrites')) return undefined;
  return mem.crashedWal ?? mem.slots.crashEnd;
}

/** The clocks start again after a slot was given up, so that its WAL is removed before the next slot is judged. */
function stallsNow({ primary, standby, view, obs, mem, nowMs }: Context): SlotMemory['stalls'] {
  const { stalls } = mem.slots;
  if (primary === undefined) return standby === undefined && obs.postgres.postmaster !== undefined ? stalls : undefined;
  const givenUp = view?.slots?.value?.slots.filter(({ dropping }) => dropping !== undefined) ?? [];
  const hasDropped = givenUp.some(({ name }) => named(primary.slots, name) === undefined);
  return slotStalls(hasDropped ? undefined : stalls, primary, nowMs);
}

/** The recorded leader has originals, even if it has restarted as a standby. */
function copiesNow({ standby, view, me }: Context): Partial<SlotMemory> {
  const record = view?.slots?.value;
  if (standby === undefined || record === undefined) return {};
  const staleCopies = record.leader === me ? [] : standby.slots.filter(({ name }) => record.dropped.includes(name));
  return { staleCopies, promotedWith: namesOf(standby.slots), carriedCopies: namesOf(record.slots) };
}

/**
 * Tracks which copied slots would be usable after a failover. Without a leader the last result is kept, for the
 * promotion.
 */
function withReadiness(ctx: Context): SlotMemory {
  const { mem, standby, leader, me } = ctx;
  if (standby === undefined || leader === undefined || leader.name === me) return mem.slots;
  const copied = copiedSlots(ctx);
  const copies = standby.slots.filter((slot) => copied.includes(slot.name) && slot.isFailover !== true);
  if (copies.length === 0 && mem.slots.readiness === undefined) return mem.slots;
  // With cascading replication, feedback reaches the leader through the member that streams directly from it.
  const feeding = upstreamsOf(ctx.topology, me).at(-2) ?? me;
  const readiness = slotReadiness(mem.slots.readiness, {
    term: leader.term,
    startedAt: standby.startedAt,
    published: memberOf(ctx, leader.name)?.data.kornak?.catalogXmins ?? {},
    feedbackSlot: slotNameOf(feeding),
    copies,
    unusable: unusableSlots(ctx),
  });
  return { ...mem.slots, readiness };
}
