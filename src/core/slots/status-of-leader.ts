import { slotNameOf } from '../basics/slot-name.ts';
import type { ClusterStatus } from '../model/cluster.ts';
import type { Slot } from '../model/local-postgres.ts';
import type { Lsn } from '../model/lsn.ts';
import type { MemberSlotsSeen } from '../model/memory/slots.ts';
import { keepsAllMemberSlots, type SlotContext } from './wanted-slots.ts';

/** The leader's /status. The other members advance their slots to these positions. */
export function statusOfLeader(
  context: SlotContext,
  leader: { readonly flushLsn: Lsn; readonly slots: readonly Slot[] },
  seen: MemberSlotsSeen | undefined,
): ClusterStatus & { readonly optime: Lsn } {
  const permanent = context.settings.permanentSlots;
  const reportsAll = keepsAllMemberSlots(context);
  const slots: Record<string, Lsn> = {};
  for (const slot of leader.slots) {
    const at = slot.kind === 'logical' ? slot.confirmedFlushLsn : slot.restartLsn;
    const isReported = reportsAll || Object.hasOwn(permanent, slot.name);
    if (at !== undefined && slot.isFailover !== true && isReported) slots[slot.name] = at;
  }
  const own = slotNameOf(context.me);
  if (reportsAll || Object.hasOwn(permanent, own)) slots[own] = leader.flushLsn;
  const retainSlots = reportsAll ? retained(seen, permanent) : [];
  return { optime: leader.flushLsn, slots, retainSlots };
}

function retained(seen: MemberSlotsSeen | undefined, permanent: object): readonly string[] {
  return Object.keys(seen?.atMs ?? {})
    .filter((name) => !Object.hasOwn(permanent, name))
    .toSorted();
}
