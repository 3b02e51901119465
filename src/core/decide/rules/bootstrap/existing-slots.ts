// Decides which replication slots of a server that was taken over are added to `ignore_slots`. They have consumers that
// the configuration does not know yet.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { slotNameOf } from '../../../basics/slot-name.ts';
import { isList } from '../../../layout/fields.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { Sender, Slot } from '../../../model/local-postgres.ts';
import { isTableSyncSlot } from '../../../model/logical-slot.ts';
import { carriesSlots } from '../../../slots/carried-slots.ts';
import { isIgnored } from '../../../slots/plan-slots.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asWarning, type Ruling } from '../../context/ruling.ts';
import { hasUnlistedSlots } from '../../questions/slots/slot-context.ts';

function unmanagedSlots(
  { config, me }: Context,
  { members, status }: ClusterView,
  slots: readonly Slot[],
): readonly Slot[] {
  const managed = new Set([
    ...members.map(({ name }) => slotNameOf(name)),
    ...status.retainSlots,
    ...Object.keys(config.permanentSlots),
  ]);
  // No member keeps a slot for itself.
  managed.delete(slotNameOf(me));
  return slots
    .filter(({ kind }) => kind === 'physical' || !carriesSlots(config))
    .filter(({ name }) => !managed.has(name) && !isTableSyncSlot(name));
}

/**
 * A member has no key while its agent is stopped. Patroni drops idle slots that it does not manage, so an idle physical slot is
 * a member's. So is one that is named after its standby. In `ignore_slots`, it would retain WAL forever after a failover.
 */
function isOfAbsentMember({ obs }: Context, slot: Slot, senders: readonly Sender[]): boolean {
  if (obs.self.isFromPatroni !== true || slot.kind !== 'physical') return false;
  return !slot.active || senders.some(({ name }) => slotNameOf(name) === slot.name);
}

/** Rule G40. Active slots count too, or they would be dropped when their consumer next disconnects. */
export function keepExistingSlots(ctx: Context): Ruling | undefined {
  const { view, config, mem } = ctx;
  const server = ctx.primary ?? ctx.standby;
  if (!hasUnlistedSlots(ctx) || server === undefined || view === undefined) return undefined;
  const existing = unmanagedSlots(ctx, view, server.slots).filter(
    (slot) => !isOfAbsentMember(ctx, slot, server.senders),
  );
  const added = existing.filter((slot) => !isIgnored(slot, config.ignoreSlots)).map(({ name }) => ({ name }));
  const slots = existing.map(({ name }) => name).join(', ');
  if (added.length > 0) return addToIgnored(view, added);
  const report =
    slots === ''
      ? ({ why: 'the server that was taken over has no unmanaged replication slots', level: 'DEBUG' } as const)
      : asWarning(REPLICATION_ERRORS.existingSlotsKept({ slots }));
  return { ...report, memory: { slots: { ...mem.slots, hasKeptExisting: true } }, wakeInMs: 0 };
}

function addToIgnored({ config }: ClusterView, added: readonly { readonly name: string }[]): Ruling | undefined {
  // A change to an invalid /config would not take effect.
  if (config.value === undefined) return undefined;
  const listed = config.raw?.['ignore_slots'];
  const value = { ...config.raw, ignore_slots: [...(isList(listed) ? listed : []), ...added] };
  return {
    why: `adding existing replication slots to ignore_slots: ${added.map(({ name }) => name).join(', ')}`,
    steps: [{ kind: 'writeConfig', value, revision: config.revision }],
    wakeInMs: LIMITS.paceMs,
  };
}
