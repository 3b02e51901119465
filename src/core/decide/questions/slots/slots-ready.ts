import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { LogicalSlotCopy } from '../../../model/logical-slot.ts';
import { slotsToCopy } from '../../../slots/plan-slots.ts';
import type { WantedSlot } from '../../../slots/wanted-slots.ts';
import { type Context, leaderServes } from '../../context/context.ts';
import { slotInputOf, slotSettingsOf } from './slot-context.ts';

/** The names of the permanent and carried logical slots. */
export function copiedSlots(ctx: Context): readonly string[] {
  return Object.entries(slotSettingsOf(ctx).permanentSlots).flatMap(([name, { kind }]) =>
    kind === 'logical' ? [name] : [],
  );
}

/** The `catalog_xmin` of the leader's slots, published for its standbys if they keep copies of logical slots. */
export function catalogXmins(ctx: Context): Pick<KornakCapabilities, 'catalogXmins'> {
  const { primary } = ctx;
  const copied = copiedSlots(ctx);
  if (primary === undefined || copied.length === 0) return {};
  const kept = primary.slots.filter(({ kind, name }) => kind === 'physical' || copied.includes(name));
  const xmins = kept.flatMap(({ name, catalogXmin }) =>
    catalogXmin === undefined ? [] : [[name, catalogXmin] as const],
  );
  return { catalogXmins: Object.fromEntries(xmins) };
}

export function failoverSlots(ctx: Context): Pick<KornakCapabilities, 'failoverSlots'> {
  const copied = copiedSlots(ctx);
  const positions = (ctx.primary?.slots ?? []).flatMap(({ name, isFailover, confirmedFlushLsn }) =>
    isFailover === true && copied.includes(name) && confirmedFlushLsn !== undefined
      ? [[name, confirmedFlushLsn] as const]
      : [],
  );
  return positions.length === 0 ? {} : { failoverSlots: Object.fromEntries(positions) };
}

export function unusableSlots({ obs: { postgres } }: Context): readonly string[] {
  return [...Object.keys(postgres.brokenSlots ?? {}), ...(postgres.slotsWithoutWal ?? [])];
}

/** Only slots that the leader publishes, and whose catalog rows it retains for this member. */
export function slotsWanted(ctx: Context, standby: StandbyStatus): readonly LogicalSlotCopy[] {
  const isFed = standby.receiver?.status === 'streaming' && standby.replayedAll && ctx.mem.appliedFeedback;
  if (!isFed || !leaderServes(ctx) || ctx.config.paused) return [];
  const input = slotInputOf(ctx, true);
  if (input === undefined) return [];
  const there = new Set(input.actual.map(({ name }) => name));
  return slotsToCopy(input).flatMap((slot: WantedSlot) => {
    if (slot.kind !== 'logical') return [];
    const { name, database, plugin } = slot;
    return [{ name, database, plugin, isThere: there.has(name) }];
  });
}
