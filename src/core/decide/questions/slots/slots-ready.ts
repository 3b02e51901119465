import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { slotNameOf } from '../../../basics/slot-name.ts';
import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { Memory } from '../../../model/memory.ts';
import type { SlotMemory } from '../../../model/memory/slots.ts';
import { slotReadiness } from '../../../slots/slot-readiness.ts';
import { upstreamsOf } from '../../../topology/whom-to-follow.ts';
import { type Context, type EventDraft, memberOf } from '../../context/context.ts';
import { slotSettingsOf } from './slot-context.ts';

/** The names of the permanent and carried logical slots. */
function copiedSlots(ctx: Context): readonly string[] {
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

/**
 * Tracks which copied slots would be usable after a failover. Without a leader the last result is kept, for the
 * promotion.
 */
export function withReadiness(ctx: Context): SlotMemory {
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

export function unusableSlots({ obs: { postgres } }: Context): readonly string[] {
  return [...Object.keys(postgres.brokenSlots ?? {}), ...(postgres.slotsWithoutWal ?? [])];
}

/** Reported at promotion, when the old leader can no longer be asked. */
export function unreadySlots({ slots }: Memory): readonly EventDraft[] {
  const unready = slots.readiness?.unready ?? [];
  if (unready.length === 0) return [];
  const names = unready.join(', ');
  const problem = REPLICATION_ERRORS.slotsUnready({ slots: names });
  return [{ kind: 'slots.unready', text: problem.message, problem, evidence: { slots: names } }];
}
