// What a member publishes about its logical slots.
import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { PrimaryStatus, Slot, StandbyStatus } from '../../../model/local-postgres.ts';
import type { SlotReport } from '../../../model/logical-slot.ts';
import { carriesSlots, isUsableFeedSlot } from '../../../slots/carried-slots.ts';
import type { Context } from '../../context/context.ts';
import { slotSettingsOf } from '../slots/slot-context.ts';
import { slotsWanted, unusableSlots } from '../slots/slots-ready.ts';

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

export function namesOf(slots: readonly Pick<Slot, 'name'>[]): readonly string[] {
  return slots.map(({ name }) => name);
}
