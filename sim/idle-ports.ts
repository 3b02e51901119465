// Ports that do nothing, for tests that run the real runtime without a real machine.
import type { Postgres } from '../src/ports/postgres.ts';
import type { Watchdog } from '../src/ports/watchdog.ts';

const done = { kind: 'done', facts: {} } as const;

export function idlePostgres(change: Partial<Postgres> = {}): Postgres {
  return {
    observe: () => Promise.reject(new Error('not asked here')),
    onChange: () => undefined,
    run: () => Promise.resolve(done),
    applySettings: () => Promise.resolve(done),
    createSlot: () => Promise.resolve(done),
    dropSlot: () => Promise.resolve(done),
    advanceSlots: () => Promise.resolve(done),
    tendLogicalSlots: () => undefined,
    resumeReplay: () => Promise.resolve(done),
    notePause: () => Promise.resolve(done),
    kill: () => Promise.resolve(done),
    flushLsn: () => Promise.resolve(undefined),
    timelineHistory: () => Promise.resolve([]),
    inspect: () => Promise.resolve({ kind: 'unknown', why: 'not asked here' }),
    divergences: () => Promise.resolve([]),
    discardDivergence: () => Promise.resolve(undefined),
    ...change,
  };
}

export const NO_WATCHDOG: Watchdog = {
  state: () => ({ kind: 'idle' }),
  arm: () => Promise.resolve({ kind: 'idle' }),
  keepAlive: () => undefined,
  disarm: () => ({ kind: 'idle' }),
};
