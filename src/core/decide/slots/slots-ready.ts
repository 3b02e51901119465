import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { slotNameOf } from '../../layout/slot-name.ts';
import type { KornakCapabilities } from '../../model/cluster.ts';
import type { Memory } from '../../model/memory.ts';
import type { SlotMemory } from '../../slots/slot-memory.ts';
import { slotReadiness } from '../../slots/slot-readiness.ts';
import { upstreamsOf } from '../../topology/whom-to-follow.ts';
import { type Context, type EventDraft, memberOf } from '../context.ts';

function isPermanentLogical({ config }: Context, name: string): boolean {
  return config.permanentSlots[name]?.kind === 'logical';
}

/** The `catalog_xmin` of the leader's slots, published for its standbys if there are permanent logical slots. */
export function catalogXmins(ctx: Context): Pick<KornakCapabilities, 'catalogXmins'> {
  const { primary, config } = ctx;
  if (primary === undefined || !Object.values(config.permanentSlots).some(({ kind }) => kind === 'logical')) return {};
  const kept = primary.slots.filter(({ kind, name }) => kind === 'physical' || isPermanentLogical(ctx, name));
  const xmins = kept.flatMap(({ name, catalogXmin }) =>
    catalogXmin === undefined ? [] : [[name, catalogXmin] as const],
  );
  return { catalogXmins: Object.fromEntries(xmins) };
}

export function failoverSlots(ctx: Context): Pick<KornakCapabilities, 'failoverSlots'> {
  const positions = (ctx.primary?.slots ?? []).flatMap(({ name, isFailover, confirmedFlushLsn }) =>
    isFailover === true && isPermanentLogical(ctx, name) && confirmedFlushLsn !== undefined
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
  const copies = standby.slots.filter((slot) => isPermanentLogical(ctx, slot.name) && slot.isFailover !== true);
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

function unusableSlots({ obs: { postgres } }: Context): readonly string[] {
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
