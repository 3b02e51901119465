// Consumers' own slots are handled as permanent slots that the leader never creates.
import type { ClusterView } from '../model/cluster.ts';
import type { Slot } from '../model/local-postgres.ts';
import { isTableSyncSlot } from '../model/logical-slot.ts';
import { isCertain, named, type SlotRecord } from '../model/slot-record.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import type { PermanentSlot } from '../settings/slot-settings.ts';

export function carriesSlots({ carryLogicalSlots, useSlots }: DynamicConfig): boolean {
  return carryLogicalSlots && useSlots;
}

/** A logical slot that belongs to a change feed, as opposed to the first copy of a table. */
export function isFeedSlot({ kind, name }: Slot): boolean {
  return kind === 'logical' && !isTableSyncSlot(name);
}

/** A slot has no confirmed position until its creation has finished. */
export function isUsableFeedSlot(slot: Slot): boolean {
  return isFeedSlot(slot) && slot.isLost !== true && slot.confirmedFlushLsn !== undefined;
}

/** The record that replicas follow. Under Patroni, which does not maintain it, their copies would retain WAL forever. */
export function followedRecord(view: ClusterView | undefined): SlotRecord | undefined {
  if (view?.slots === undefined) return undefined;
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  return leader === undefined || leader.data.kornak !== undefined ? view.slots.value : undefined;
}

/** Adds the carried slots to the permanent ones, and removes those that stay broken until an operator accepts their gap. */
export function withCarriedSlots(config: DynamicConfig, record: SlotRecord | undefined): DynamicConfig {
  if (record === undefined) return config;
  const broken = record.gaps.filter((gap) => isCertain(gap) && named(record.slots, gap.name) === undefined);
  const permanent = Object.entries(config.permanentSlots).filter(
    ([name, { kind }]) => kind === 'physical' || named(broken, name) === undefined,
  );
  const carried = record.slots.map(({ name, database, plugin }): [string, PermanentSlot] => [
    name,
    { kind: 'logical', database, plugin },
  ]);
  return { ...config, permanentSlots: Object.fromEntries([...carried, ...permanent]) };
}
