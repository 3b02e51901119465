import { NO_SLOT_MEMORY, type SlotMemory } from './memory/slots.ts';
import { type CallbacksCalled, NO_CALLBACKS_CALLED } from './callback.ts';
import { type CrashMemory, INITIAL_CRASH_MEMORY } from './memory/crash.ts';
import { type ElectionMemory, INITIAL_ELECTION_MEMORY } from './memory/election.ts';
import { INITIAL_LEADER_MEMORY, type LeaderMemory } from './memory/leader.ts';
import { INITIAL_OPERATOR_MEMORY, type OperatorMemory } from './memory/operator.ts';
import { INITIAL_REPAIR_MEMORY, type RepairMemory } from './memory/repair.ts';
import { INITIAL_REPLICA_MEMORY, type ReplicaMemory } from './memory/replica.ts';
import { initialServerMemory, type ServerMemory } from './memory/server.ts';
import { INITIAL_SETTINGS_MEMORY, type SettingsMemory } from './memory/settings.ts';
import { INITIAL_STORE_MEMORY, type StoreMemory } from './memory/store.ts';
import { INITIAL_SYNC_MEMORY, type SyncMemory } from './memory/sync.ts';
import type { RuleId } from './rule.ts';
import { INITIAL_WAL_MEMORY, type WalMemory } from './memory/wal.ts';
import { differs } from '../basics/changed.ts';

/**
 * What the core remembers between cycles. Only the core writes it; the runtime passes it on. All times are boot-clock times.
 *
 * Each topic declares its fields and their initial values in `memory/`. They are merged into one flat record, so that a rule can
 * return just the fields that it changes.
 */
export interface Memory
  extends
    ServerMemory,
    CrashMemory,
    LeaderMemory,
    SyncMemory,
    ElectionMemory,
    ReplicaMemory,
    RepairMemory,
    WalMemory,
    OperatorMemory,
    SettingsMemory,
    StoreMemory {
  readonly slots: SlotMemory;
  readonly callbacks: CallbacksCalled;
  /** The rule that started the running job. The job's events name this rule. */
  readonly jobRule: RuleId | undefined;
  /** A failed job is not retried before this time. */
  readonly holdOffMs: number;
}

export function initialMemory(nowMs: number): Memory {
  return {
    ...initialServerMemory(nowMs),
    ...INITIAL_CRASH_MEMORY,
    ...INITIAL_LEADER_MEMORY,
    ...INITIAL_SYNC_MEMORY,
    ...INITIAL_ELECTION_MEMORY,
    ...INITIAL_REPLICA_MEMORY,
    ...INITIAL_REPAIR_MEMORY,
    ...INITIAL_WAL_MEMORY,
    ...INITIAL_OPERATOR_MEMORY,
    ...INITIAL_SETTINGS_MEMORY,
    ...INITIAL_STORE_MEMORY,
    slots: NO_SLOT_MEMORY,
    callbacks: NO_CALLBACKS_CALLED,
    jobRule: undefined,
    holdOffMs: 0,
  };
}

/** `changed` for the large `Memory` record. A spread that only ever copies one shape is six times as fast. */
export function revised(before: Memory, changes: Partial<Memory>): Memory {
  return differs(before, changes) ? { ...before, ...changes } : before;
}
