import type { LeaseAnswer, LeaseId, Store, TxnOutcome } from '../../src/ports/store.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';
import { keyOfRenewal, withTxn } from './renewal-txn.ts';

/** Faults that block the leader's renewals, with the largest clock error that a time daemon allows. */
function withClockError(options: Options): Options {
  return {
    ...withFaults(options, { 'store-cut': 4, 'agent-freeze': 2, 'agent-kill': 1 }),
    clockError: 1 / 12,
    watchdog: 'off',
    leaderBias: 0.9,
    thinkMs: 60,
  };
}

/** Wraps the etcd client so that it reports a different lease TTL. */
function withTtl(store: Store, mutate: (ttlMs: number) => number): Store {
  const mutated = (answer: LeaseAnswer): LeaseAnswer =>
    answer.kind === 'alive' ? { ...answer, ttlMs: mutate(answer.ttlMs) } : answer;
  return {
    ...withTxn(store, (txn, budgetMs) => store.txn(txn, { budgetMs })),
    grantLease: async (ttlMs, budget) => mutated(await store.grantLease(ttlMs, budget)),
    keepAlive: async (leaseId, budget) => mutated(await store.keepAlive(leaseId, budget)),
  };
}

/** Multiplying the TTL by this cancels the safety margin. */
const MARGIN = 6 / 5;
const KILL_MS = 200;

export const marginForgotten: Mutant = {
  name: 'no-margin',
  without: 'the margin for clock error and for the time that a kill takes',
  options: withClockError,
  store: (store) => withTtl(store, (ttlMs) => (ttlMs + KILL_MS) * MARGIN),
};

/** The TTL of the member lease, which is longer. */
const MEMBER_TTL_MS = 20_000;

export const ttlNotAsGranted: Mutant = {
  name: 'ttl-not-as-granted',
  without: 'the TTL that etcd granted: the TTL of the member lease is used instead',
  options: withClockError,
  store: (store) => withTtl(store, (ttlMs) => Math.max(ttlMs, MEMBER_TTL_MS)),
};

export const clockStopsAsleep: Mutant = {
  name: 'clock-stops-asleep',
  without: 'a clock that keeps running while the machine sleeps',
  options: (options) => ({
    ...withFaults(options, { 'machine-freeze': 6, 'store-cut': 2 }),
    watchdog: 'off',
    leaderBias: 0.9,
    thinkMs: 40,
    networkDelayMs: 12,
  }),
  clock: 'stops-asleep',
};

export const keyReadFirst: Mutant = {
  name: 'key-read-before-lease',
  without: 'the order of a renewal: the key is read before the keepalive',
  options: (options) => ({
    ...withFaults(options, { 'key-deleted': 8, 'lease-revoked': 0, 'store-cut': 8 }),
    isFailsafe: false,
    watchdog: 'off',
    leaderTtlMs: 6000,
    leaderBias: 1,
    thinkMs: 60,
    faultEveryMs: 3000,
    faultLengthMs: 8000,
  }),
  store: (store) => readBefore(store),
};

/** Each renewal uses the result of the previous renewal's transaction instead of waiting for its own. */
function readBefore(store: Store): Store {
  const reported = new Map<LeaseId, TxnOutcome>();
  return withTxn(store, async (txn, budgetMs) => {
    const key = keyOfRenewal(txn, budgetMs);
    if (key?.leaseId === undefined) return store.txn(txn, { budgetMs });
    const { leaseId } = key;
    const before = reported.get(leaseId);
    const now = store.txn(txn, { budgetMs });
    void noteOutcome(now, reported, leaseId);
    return before ?? now;
  });
}

async function noteOutcome(
  now: Promise<TxnOutcome>,
  reported: Map<LeaseId, TxnOutcome>,
  leaseId: LeaseId,
): Promise<void> {
  const outcome = await now;
  if (outcome.kind === 'done' || outcome.kind === 'refused') reported.set(leaseId, outcome);
}
