import { slotNameOf } from '../../src/core/basics/slot-name.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimSlot } from '../database/disk.ts';
import type { SimMember } from '../cluster/member.ts';

/** Describes a missing, unneeded or invalidated slot on a member after the faults have ended. */
export function slotProblemOf({ name, host }: SimMember, { members, options }: Cluster): string | undefined {
  const slots = host.server?.files.slots ?? new Map<string, SimSlot>();
  const others = members.filter((each) => each.name !== name).map((each) => slotNameOf(each.name));
  const permanent = Object.keys(options.permanentSlots);
  const stray = [...slots.keys()].find((slot) => !others.includes(slot) && !permanent.includes(slot));
  if (stray !== undefined) return `${name} keeps the unneeded slot ${stray}`;
  const lost = [...slots].find(([, slot]) => slot.isLost);
  if (lost !== undefined) return `${name} keeps the invalidated slot ${lost[0]}`;
  const wanted = [...(options.memberSlotsTtlS > 0 ? others : []), ...permanent];
  const missing = wanted.find((slot) => !slots.has(slot));
  return missing === undefined ? undefined : `${name} lacks the slot ${missing}`;
}
