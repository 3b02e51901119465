import { beforeEach, expect, test } from 'vitest';
import type { Beat, LeaderToWatch, PostgresSign } from '../../../src/core/model/leader-signs.ts';
import type { LeaseRemaining } from '../../../src/ports/store.ts';
import { LeaderWatch } from '../../../src/runtime/peers/leader-watch.ts';
import { FakeClock, FakePeers } from '../../support/runtime-ports.ts';

const LEADER: LeaderToWatch = {
  name: 'b',
  term: 7,
  leaseId: 'lease-7',
  apiUrl: 'http://b:8008/patroni',
  postgres: { host: 'b', port: 5432 },
};
const BEAT: Beat = { term: 7, state: 'leads', renewMs: 1_000 };

let clock: FakeClock;
let peers: FakePeers;
let woken: string[];
let remaining: LeaseRemaining;
let leaseAsked: string[];
let watch: LeaderWatch;

beforeEach(() => {
  clock = new FakeClock();
  peers = new FakePeers();
  woken = [];
  leaseAsked = [];
  remaining = { kind: 'alive', remainingMs: 2_000, grantedMs: 3_000, sentAtMs: 0 };
  const store = {
    leaseRemaining: (leaseId: string) => {
      leaseAsked.push(leaseId);
      return Promise.resolve(remaining);
    },
  };
  watch = new LeaderWatch({ peers, store, clock, wake: (reason) => woken.push(reason) });
  watch.watch(LEADER);
});

function sink() {
  const stream = peers.streams.at(-1);
  if (stream === undefined) throw new Error('nothing is listened to');
  return stream.sink;
}

/** Sends regular beats for this long. */
async function beating(ms: number, beat: Beat = BEAT): Promise<void> {
  for (let done = 0; done < ms; done += 250) {
    sink().onBeat(beat);
    await clock.advance(250);
  }
}

test('while beats arrive, nothing is probed and the loop is not woken', async () => {
  await beating(5_000);
  expect({ asked: peers.postgresAsked, leaseAsked, woken }).toEqual({ asked: [], leaseAsked: [], woken: [] });
  expect(watch.signs()).toMatchObject({ term: 7, link: 'open', said: 'leads', beat: { renewMs: 1_000 } });
});

test('a beat that is 50 ms overdue triggers probes of PostgreSQL and the lease', async () => {
  sink().onBeat(BEAT);
  const heardMs = clock.nowMs;
  await clock.advance(299);
  expect(peers.postgresAsked).toEqual([]);
  await clock.advance(1);
  expect(peers.postgresAsked).toEqual([LEADER.postgres]);
  expect(leaseAsked).toEqual(['lease-7']);
  expect(watch.signs()).toMatchObject({
    postgres: { kind: 'answers', askedMs: heardMs + 300 },
    lease: { minAgeMs: 0 },
  });
  expect(woken).not.toEqual([]);
});

test('probes repeat ten times a second after the first, and slow down over time', async () => {
  sink().onBeat(BEAT);
  await clock.advance(10_300);
  const urgent = leaseAsked.length;
  expect(urgent).toBeGreaterThan(60);
  expect(urgent).toBeLessThanOrEqual(125);
  await clock.advance(10_000);
  expect(leaseAsked.length - urgent).toBeLessThanOrEqual(11);
  expect(peers.postgresAsked.length).toBeLessThanOrEqual(112);
  await clock.advance(60_000);
  const before = leaseAsked.length;
  await clock.advance(60_000);
  expect(leaseAsked.length - before).toBeLessThanOrEqual(7);
});

test('the age of a lease that is not renewed grows with each answer', async () => {
  sink().onBeat(BEAT);
  remaining = { kind: 'alive', remainingMs: 1_000, grantedMs: 3_000, sentAtMs: 0 };
  await clock.advance(650);
  expect(watch.signs()?.lease?.minAgeMs).toBe(1_251);
});

test.each([
  { name: 'that was just renewed does not wake the loop', remainingMs: 2_000, wakes: false },
  { name: 'that is not renewed wakes the loop', remainingMs: 1_000, wakes: true },
  { name: 'that an election has reset wakes the loop', remainingMs: 3_000, wakes: true },
])('a lease $name', async ({ remainingMs, wakes }) => {
  sink().onBeat(BEAT);
  remaining = { kind: 'alive', remainingMs, grantedMs: 3_000, sentAtMs: 0 };
  await clock.advance(300);
  expect(woken.includes('checked the lease of the unresponsive leader')).toBe(wakes);
});

test.each([
  { name: 'times out is repeated at once', tookMs: 300, gapMs: 300 },
  { name: 'fails at once is repeated after a pause', tookMs: 0, gapMs: 100 },
])('a lease request that $name', async ({ tookMs, gapMs }) => {
  const askedMs: number[] = [];
  const leaseRemaining = (): Promise<LeaseRemaining> => {
    askedMs.push(clock.nowMs);
    return new Promise((resolve) => clock.after(tookMs, () => resolve({ kind: 'unanswered', why: 'no leader' })));
  };
  new LeaderWatch({ peers, store: { leaseRemaining }, clock, wake: () => undefined }).watch(LEADER);
  sink().onBeat(BEAT);
  const overdueMs = clock.nowMs + 300;
  await clock.advance(1_200);
  expect(askedMs.slice(0, 3).map((atMs) => atMs - overdueMs)).toEqual([0, gapMs, 2 * gapMs]);
});

test('a timeout restarts the watch of a reset lease, because the leader could not renew either', async () => {
  const delaysMs = [0, 301];
  const reset = { kind: 'alive', remainingMs: 3_000, grantedMs: 3_000, sentAtMs: 0 } as const;
  const leaseRemaining = (): Promise<LeaseRemaining> => {
    const delayMs = delaysMs.shift() ?? 0;
    const answer = delayMs > 0 ? ({ kind: 'unanswered', why: 'timed out' } as const) : reset;
    return new Promise((resolve) => clock.after(delayMs, () => resolve(answer)));
  };
  const own = new LeaderWatch({ peers, store: { leaseRemaining }, clock, wake: () => undefined });
  own.watch(LEADER);
  sink().onBeat(BEAT);
  const overdueMs = clock.nowMs + 300;
  await clock.advance(950);
  expect(own.signs()?.lease?.rearm?.sinceMs).toBeGreaterThan(overdueMs);
});

test('a late beat stops the probes', async () => {
  sink().onBeat(BEAT);
  await clock.advance(500);
  sink().onBeat(BEAT);
  expect(woken.at(-1)).toBe('the leader heartbeat resumed');
  const asked = leaseAsked.length;
  await beating(2_000);
  expect(leaseAsked.length).toBe(asked);
});

test('the result of a probe is ignored once the heartbeat has resumed', async () => {
  let answer: (sign: PostgresSign) => void = () => undefined;
  peers.postgres = () => new Promise((resolve) => (answer = resolve));
  sink().onBeat(BEAT);
  await clock.advance(300);
  sink().onBeat(BEAT);
  answer('refused');
  await clock.advance(100);
  expect(watch.signs()?.postgres).toBeUndefined();
});

test('a broken stream wakes the loop immediately and is reopened', async () => {
  await beating(1_000);
  sink().onEnd('refused', 'connection reset');
  expect(woken).toEqual(['the leader heartbeat was interrupted']);
  expect(watch.signs()?.link).toBe('refused');
  expect(peers.postgresAsked).toHaveLength(1);
  await clock.advance(250);
  expect(peers.streams).toHaveLength(2);
});

test('a stream that is silent for a second is reopened', async () => {
  sink().onBeat(BEAT);
  await clock.advance(1_000);
  expect(peers.streams[0]?.isClosed).toBe(true);
  expect(watch.signs()?.link).toBe('silent');
  await clock.advance(250);
  expect(peers.streams).toHaveLength(2);
});

test('a leader without a heartbeat is contacted less often after ten seconds', async () => {
  for (let tries = 0; tries < 60; tries += 1) {
    sink().onEnd('silent', 'answered with 401');
    await clock.advance(250);
  }
  const begun = peers.streams.length;
  expect(begun).toBeLessThan(46);
});

test('a leader that has never sent a heartbeat is probed after the third try', async () => {
  for (let tries = 0; tries < 3; tries += 1) {
    expect({ asked: peers.postgresAsked, leaseAsked }).toEqual({ asked: [], leaseAsked: [] });
    sink().onEnd('refused', 'connection refused');
    await clock.advance(250);
  }
  expect(watch.signs()).toMatchObject({ beat: undefined, postgres: { kind: 'answers' } });
  expect(leaseAsked).not.toEqual([]);
});

test('beats of another term, or with a state other than `leads`, are not signs of life', async () => {
  sink().onBeat({ ...BEAT, term: 6 });
  expect(watch.signs()).toMatchObject({ beat: undefined, said: undefined });
  sink().onBeat({ ...BEAT, state: 'stopping' });
  expect(watch.signs()).toMatchObject({ beat: undefined, said: 'stopping' });
  expect(woken).toEqual(['the leader heartbeat reports: stopping']);
  await clock.advance(100);
});

test('a new term starts a new watch, and beats on the old stream are ignored', async () => {
  const old = sink();
  old.onBeat(BEAT);
  watch.watch({ ...LEADER, term: 9, leaseId: 'lease-9' });
  expect(peers.streams[0]?.isClosed).toBe(true);
  old.onBeat(BEAT);
  expect(watch.signs()).toMatchObject({ term: 9, beat: undefined });
  await clock.advance(400);
  expect(leaseAsked).toEqual([]);
});

test('the same leader is watched only once, and undefined stops the watch', () => {
  watch.watch({ ...LEADER });
  expect(peers.streams).toHaveLength(1);
  watch.watch(undefined);
  expect(peers.streams[0]?.isClosed).toBe(true);
  expect(watch.signs()).toBeUndefined();
});

test('a leader in a planned stop is probed only once its beats end', async () => {
  sink().onBeat(BEAT);
  for (let beats = 0; beats < 8; beats += 1) {
    await clock.advance(250);
    sink().onBeat({ ...BEAT, state: 'stopping' });
  }
  expect(leaseAsked).toEqual([]);
  await clock.advance(500);
  expect(leaseAsked).not.toEqual([]);
});
