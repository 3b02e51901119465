// Inert ports for the runtime's tests. Each test overrides what it needs.
import type { Keys } from '../../src/core/layout/keys.ts';
import type { TakeOver } from '../../src/core/model/plan.ts';
import type { FakeStore } from './runtime-ports.ts';

export { idlePostgres, NO_WATCHDOG } from '../../sim/idle-ports.ts';

/** What a decision at this moment would compare. */
export function takeOverNow(store: FakeStore, keys: Keys, change: Partial<TakeOver> = {}): TakeOver {
  const revision = (key: string): number => store.keys.get(key)?.modRevision ?? 0;
  return {
    termRevision: revision(keys.term),
    syncRevision: revision(keys.sync),
    configRevision: revision(keys.config),
    failoverRevision: revision(keys.failover),
    initializeRevision: revision(keys.initialize),
    lastRevision: revision(keys.last),
    lastLeaderMark: undefined,
    unguarded: false,
    from: undefined,
    priority: 1,
    votes: [],
    sync: undefined,
    timeline: 7,
    leaderTtlMs: 6_000,
    ...change,
  };
}
