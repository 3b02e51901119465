// What a member remembers and publishes about its logical slots.
import { changed } from '../../../basics/changed.ts';
import type { KornakCapabilities } from '../../../model/cluster.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { PrimaryStatus, Slot, StandbyStatus } from '../../../model/local-postgres.ts';
import type { SlotReport } from '../../../model/logical-slot.ts';
import type { SlotMemory } from '../../../model/memory/slots.ts';
import { named } from '../../../model/slot-record.ts';
import { carriesSlots, isUsableFeedSlot } from '../../../slots/carried-slots.ts';
import { slotStalls } from '../../../slots/idle-slots.ts';
import type { Context } from '../../context/context.ts';
import { slotSettingsOf } from '../slots/slot-context.ts';
import { unusableSlots, withReadiness } from '../slots/slots-ready.ts';
import { slotsWanted } from '../../rules/replica/copy-slots.ts';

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

export function crashEndOf({
  view,
  mem: {
    slots: { crashEnd },
  },
  me,
}: Context): Pick<KornakCapabilities, 'crashEnd'> {
  const isAwaited = view?.slots?.value?.gaps.some(({ awaits }) => awaits?.member === me) === true;
  return isAwaited && crashEnd !== undefined ? { crashEnd: { timeline: crashEnd.timeline, lsn: crashEnd.lsn } } : {};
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

export function slotReportOf(ctx: Context): Pick<KornakCapabilities, 'slots'> {
  const lists = Object.entries({ ...slotsNow(ctx), loading: loadingNow(ctx) }).filter(
    ([, names = []]) => names.length > 0,
  );
  return lists.length === 0 ? {} : { slots: Object.fromEntries(lists) };
}

/** The last report stays while PostgreSQL does not answer, because slots outlast a restart. */
function slotsNow(ctx: Context): SlotReport {
  if (ctx.primary !== undefined) return primaryReport(ctx, ctx.primary);
  if (ctx.standby !== undefined) return standbyReport(ctx, ctx.standby);
  return ctx.obs.postgres.data.kind === 'cluster' ? (ctx.mem.published?.data.kornak?.slots ?? {}) : {};
}

function primaryReport(ctx: Context, { slots }: PrimaryStatus): SlotReport {
  const usable = slots.filter(isUsableFeedSlot);
  const { permanentSlots, useSlots } = slotSettingsOf(ctx);
  const carried = usable.filter(
    ({ name, isFailover }) => isFailover === true || (useSlots && Object.hasOwn(permanentSlots, name)),
  );
  return { carried: namesOf(carried), uncarried: namesOf(usable.filter((slot) => !carried.includes(slot))) };
}

/** PostgreSQL keeps a synchronized slot temporary until it is ready, and temporary slots are not observed. */
function standbyReport(ctx: Context, { slots }: StandbyStatus): SlotReport {
  const usable = slots.filter(isUsableFeedSlot);
  const synced = usable.filter(({ isFailover, isSynced }) => isFailover === true && isSynced === true);
  const copies = namesOf(
    usable.filter(({ name, isFailover }) => isFailover !== true && !unusableSlots(ctx).includes(name)),
  );
  const isReady = (name: string): boolean => ctx.mem.slots.readiness?.ready.includes(name) === true;
  return { ready: [...namesOf(synced), ...copies.filter(isReady)], unproven: copies.filter((name) => !isReady(name)) };
}

function loadingNow(ctx: Context): readonly string[] {
  if (!carriesSlots(ctx.config)) return [];
  const job = ctx.obs.job?.job;
  if (job?.kind === 'copySlots') return namesOf(job.slots);
  const { copyWantedMs, copyHoldOffMs } = ctx.mem.slots;
  const isDue = copyWantedMs !== undefined && ctx.nowMs >= copyHoldOffMs;
  return isDue && ctx.standby !== undefined ? namesOf(slotsWanted(ctx, ctx.standby)) : [];
}

function namesOf(slots: readonly Pick<Slot, 'name'>[]): readonly string[] {
  return slots.map(({ name }) => name);
}
