import { slotNameOf } from '../basics/slot-name.ts';
import { isNostream, type Topology } from '../topology/whom-to-follow.ts';
import type { MemberSlotsSeen } from '../model/memory/slots.ts';

export interface MemberObservation {
  readonly term: number;
  readonly nowMs: number;
  readonly ttlMs: number;
  readonly topology: Topology;
  /** The slots that the previous leader retained. A new term starts with these. */
  readonly retained: readonly string[];
  /** etcd was unreachable until now, so no member could be seen. That time does not count toward the TTL. */
  readonly wasSilent: boolean;
}

/** A new term gives every slot its full TTL. A present member renews its TTL, and expired slots are forgotten. */
export function memberSlotsSeen(before: MemberSlotsSeen | undefined, sight: MemberObservation): MemberSlotsSeen {
  const { nowMs, term, topology, ttlMs } = sight;
  const known = before?.term === term ? before.atMs : Object.fromEntries(sight.retained.map((name) => [name, nowMs]));
  const atMs: Record<string, number> = {};
  for (const [name, seenMs] of Object.entries(known))
    if (sight.wasSilent || nowMs - seenMs <= ttlMs) atMs[name] = sight.wasSilent ? nowMs : seenMs;
  for (const { name } of topology.members) atMs[slotNameOf(name)] = nowMs;
  for (const { name } of topology.members) if (isNostream(topology, name)) delete atMs[slotNameOf(name)];
  return { term, atMs };
}
