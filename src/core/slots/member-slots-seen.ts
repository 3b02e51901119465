import { slotNameOf } from '../layout/slot-name.ts';
import { isNostream, type Topology } from '../topology/whom-to-follow.ts';

/** When the leader last saw each member whose slot is kept, by slot name; of one reign. */
export interface MemberSlotsSeen {
  readonly term: number;
  readonly atMs: Readonly<Record<string, number>>;
}

export interface SightOfMembers {
  readonly term: number;
  readonly nowMs: number;
  readonly ttlMs: number;
  readonly topology: Topology;
  /** As the last leader told them; this reign begins with them. */
  readonly retained: readonly string[];
  /** The store could not be read before, so nobody could be seen: nobody's time is up for that. */
  readonly wasSilent: boolean;
}

/** A reign begins with everybody's full time; who is there has it again, and whose time is up is forgotten. */
export function memberSlotsSeen(before: MemberSlotsSeen | undefined, sight: SightOfMembers): MemberSlotsSeen {
  const { nowMs, term, topology, ttlMs } = sight;
  const known = before?.term === term ? before.atMs : Object.fromEntries(sight.retained.map((name) => [name, nowMs]));
  const atMs: Record<string, number> = {};
  for (const [name, seenMs] of Object.entries(known))
    if (sight.wasSilent || nowMs - seenMs <= ttlMs) atMs[name] = sight.wasSilent ? nowMs : seenMs;
  for (const { name } of topology.members) atMs[slotNameOf(name)] = nowMs;
  for (const { name } of topology.members) if (isNostream(topology, name)) delete atMs[slotNameOf(name)];
  return { term, atMs };
}
