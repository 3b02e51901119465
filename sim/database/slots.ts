import type { LogicalSlot, LogicalSlotWork } from '../../src/core/model/logical-slot.ts';
import type { SimSlot } from './disk.ts';
import type { PgServer } from './world.ts';

export function physicalSlot(restartLsn: number | undefined): SimSlot {
  return { logical: undefined, restartLsn, isLost: false };
}

export function isInUse(server: PgServer | undefined, name: string): boolean {
  return server?.senders.some((each) => each.slot === name) === true;
}

/** Why a slot cannot be used for streaming, or undefined if it is free. */
export function slotError(server: PgServer, name: string): string | undefined {
  const slot = server.files.slots.get(name);
  if (slot === undefined) return `replication slot "${name}" does not exist`;
  if (slot.isLost) return `can no longer get changes from replication slot "${name}"`;
  return isInUse(server, name) ? `replication slot "${name}" is active` : undefined;
}

/** Advances a slot, at most to the replay position. Returns an error text on failure. */
export function advance(server: PgServer, name: string, to: number): string | undefined {
  const slot = server.files.slots.get(name);
  if (slot === undefined) return `replication slot "${name}" does not exist`;
  if (isInUse(server, name)) return `replication slot "${name}" is active`;
  if (slot.restartLsn === undefined || slot.isLost) return `replication slot "${name}" cannot be advanced`;
  slot.restartLsn = Math.max(slot.restartLsn, Math.min(to, server.replayed().lsn));
  return undefined;
}

/** Creates logical slots on a primary, and advances them on a standby. */
export function tend(server: PgServer, work: readonly LogicalSlotWork[]): void {
  for (const { name, database, plugin, to } of work) {
    if (to !== undefined) advance(server, name, Number(to));
    else if (server.role === 'primary' && !server.files.slots.has(name))
      server.files.slots.set(name, { logical: { database, plugin }, restartLsn: server.log().lsn, isLost: false });
  }
}

/** A copy of the slot on the source, or the reason why it cannot be copied. */
export function copyOf(source: PgServer, wanted: LogicalSlot): SimSlot | string {
  const slot = source.files.slots.get(wanted.name);
  if (slot?.logical === undefined) return `the leader has no logical slot ${wanted.name} yet`;
  const isOther = slot.logical.plugin !== wanted.plugin || slot.logical.database !== wanted.database;
  return isOther ? `the leader's slot ${wanted.name} has a different definition` : { ...slot };
}
