// Invariant A3: everyday disturbances do not stop a healthy primary.
import { describe, expect, test } from 'vitest';
import { simulate } from '../../../sim/run.ts';

/** A run without faults, except for one kind of disturbance. */
function run(seed, settings) {
  const options = (chosen) => ({
    ...chosen,
    memberCount: 3,
    isLeaseDefault: true,
    retryTimeoutMs: 9_000,
    watchdog: 'off',
    brokenWatchdogs: 0,
    lossRate: 0,
    slowRate: 0,
    networkDelayMs: 0.6,
    lostAnswerRate: 0,
    behavior: { ...chosen.behavior, jobFailureRate: 0, hookFailureRate: 0, cloneMsMax: 1_000 },
    faults: new Map(),
    faultyMs: 130_000,
    ...settings,
  });
  return simulate({ seed, mutant: { name: 'disturbed', without: 'nothing', options }, isControl: true });
}

const DISTURBANCES = [
  { name: 'a replica is cut off with the etcd leader', disturbance: 'replica-and-etcd-leader-cut' },
  { name: 'etcd is down for retry_timeout', disturbance: 'etcd-stall' },
  { name: "the leader's agent is restarted after 1 s", disturbance: 'agent-restart' },
  {
    name: 'a replica is cut off with the leader of an etcd with slow elections',
    disturbance: 'replica-and-etcd-leader-cut',
    etcdElectionTimeoutMs: 3_000,
  },
];

async function expectPrimaryKept(seed, settings) {
  const { violation, disturbances } = await run(seed, settings);
  expect(violation).toBeUndefined();
  expect(disturbances).toBeGreaterThan(0);
}

describe.each([
  { mode: 'synchronous, failsafe on', seed: 1, isSynchronous: true, isFailsafe: true },
  { mode: 'synchronous, failsafe off', seed: 2, isSynchronous: true, isFailsafe: false },
  { mode: 'asynchronous, failsafe on', seed: 3, isSynchronous: false, isFailsafe: true },
  { mode: 'asynchronous, failsafe off', seed: 4, isSynchronous: false, isFailsafe: false },
])('$mode', ({ seed, ...mode }) => {
  test.each(DISTURBANCES)('the primary keeps running when $name', (it) => expectPrimaryKept(seed, { ...mode, ...it }));
});

test('a synchronous primary keeps running while its agent is frozen for 5 s', () =>
  expectPrimaryKept(5, { isSynchronous: true, disturbance: 'agent-freeze' }));

test("a cut-off standby does not replace the primary when etcd's leadership is transferred", () =>
  expectPrimaryKept(8, {
    isSynchronous: true,
    isQuorum: false,
    thinkMs: 60_000,
    disturbance: 'standby-cut-and-etcd-transfer',
  }));

test('an armed watchdog does not reset the machine while the agent is frozen for 5 s', () =>
  expectPrimaryKept(6, { isSynchronous: false, watchdog: 'required', disturbance: 'agent-freeze' }));

test('failsafe grants keep the watchdog fed through an etcd outage longer than the lease', async () => {
  const outages = { faults: new Map([['store-outage', 1]]), faultEveryMs: 60_000, faultLengthMs: 90_000 };
  const { violation, faultCount, leaderChanges, rules } = await run(7, {
    isFailsafe: true,
    watchdog: 'required',
    faultyMs: 300_000,
    ...outages,
  });
  expect(violation).toBeUndefined();
  expect(faultCount).toBeGreaterThan(0);
  expect([leaderChanges, rules.get('F40'), rules.get('U20')]).toEqual([0, undefined, undefined]);
});

test('the check notices a primary that a short lease stops', async () => {
  const short = { isLeaseDefault: false, leaderTtlMs: 3_000, isFailsafe: false };
  const { violation } = await run(1, { ...short, disturbance: 'etcd-stall' });
  expect(violation?.invariant).toBe('A3');
});
