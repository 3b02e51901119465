// The lease keeper while etcd is unreachable: what extends the deadline, what ends the lease, and how failsafe mode ends.
import { beforeEach, expect, test } from 'vitest';
import { SUCCEEDED } from '../../../src/core/basics/result.ts';
import type { FailsafeCall, LeaseVerdict } from '../../../src/core/model/plan.ts';
import { RUNTIME_ERRORS } from '../../../src/errors/runtime.ts';
import type { GrantAnswer } from '../../../src/ports/peers.ts';
import type { TxnOutcome } from '../../../src/ports/store.ts';
import type { LeaseKeeper } from '../../../src/runtime/lease/lease-keeper.ts';
import { deadlineMs } from '../../../src/runtime/lease/lease-times.ts';
import { keptLease, LEADER_KEY, takeKey } from '../../support/kept-lease.ts';
import { type FakeClock, type FakeGuard, type FakePeers, type FakeStore, settle } from '../../support/runtime-ports.ts';

const TTL_MS = 3_000;
const CALL: FailsafeCall = {
  members: [
    { name: 'bob', apiUrl: 'http://bob' },
    { name: 'cyd', apiUrl: 'http://cyd' },
  ],
  grantMs: TTL_MS,
  connUrl: 'postgres://ada',
  apiUrl: 'http://ada',
  slots: {},
  mayLeadAgain: true,
  mayOutliveLease: true,
};

let clock: FakeClock;
let store: FakeStore;
let guard: FakeGuard;
let peers: FakePeers;
let keeper: LeaseKeeper;
let losses: string[];
let changes: string[];
let isStoreUp: boolean;

beforeEach(async () => {
  ({ clock, store, guard, peers, keeper, losses, changes } = keptLease());
  isStoreUp = true;
  const up = { keepAlive: store.keepAlive.bind(store), txn: store.txn.bind(store) };
  store.keepAlive = (leaseId) =>
    isStoreUp ? up.keepAlive(leaseId) : Promise.resolve({ kind: 'unanswered', why: 'connection refused' });
  store.txn = (txn): Promise<TxnOutcome> =>
    isStoreUp ? up.txn(txn) : Promise.resolve({ kind: 'unknown', why: 'no answer in time' });
  await keeper.begin(await takeKey(store, TTL_MS));
});

/** Advances time while the loop repeats the same verdict. */
async function live(ms: number, verdict: LeaseVerdict = { kind: 'renew', failsafe: CALL }): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= 100) {
    keeper.judge(verdict, clock.nowMs);
    await clock.advance(Math.min(100, leftMs));
  }
}

function heldUntilMs(): number | undefined {
  const state = keeper.state();
  return state.kind === 'held' ? state.deadlineMs : undefined;
}

const isInFailsafe = (): boolean => {
  const state = keeper.state();
  return state.kind === 'held' && state.failsafeSinceMs !== undefined;
};

function armedUntilMs(): number | undefined {
  return guard.current.kind === 'armed' ? guard.current.order.deadlineMs : undefined;
}

test('no grants are requested while etcd answers', async () => {
  await live(10_000);
  expect(peers.asked).toEqual([]);
});

test('F24: the leader survives a one-minute etcd outage while every member gives grants', async () => {
  await live(1_500);
  isStoreUp = false;
  await live(60_000);
  expect(losses).toEqual([]);
  expect(isInFailsafe()).toBe(true);
  expect(armedUntilMs()).toBe(heldUntilMs());
  expect(new Set(peers.asked.map(({ apiUrl }) => apiUrl))).toEqual(new Set(['http://bob', 'http://cyd']));
  expect(changes).toEqual(['failsafe mode began']);
});

test('each request has the recipient, the length, the term and an increasing number', async () => {
  isStoreUp = false;
  await live(3_000);
  const toBob = peers.asked.filter(({ apiUrl }) => apiUrl === 'http://bob').map(({ request }) => request);
  expect(toBob[0]).toMatchObject({ name: 'ada', own: { scope: 'test', to: 'bob', grantMs: TTL_MS, term: 2 } });
  const numbers = toBob.map(({ own }) => own?.number ?? 0);
  expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  expect(new Set(numbers).size).toBe(numbers.length);
});

test('the deadline counts from when the requests were sent, even if the answers are late', async () => {
  isStoreUp = false;
  peers.answer = () =>
    new Promise<GrantAnswer>((resolve) => {
      clock.after(700, () => {
        resolve({ kind: 'accepted' });
      });
    });
  await live(1_800);
  const [first] = peers.asked;
  expect(first).toBeDefined();
  expect(isInFailsafe()).toBe(true);
  const sentAtMs = 1_000_000 + TTL_MS / 3;
  expect(heldUntilMs()).toBe(deadlineMs(sentAtMs, TTL_MS));
  expect(armedUntilMs()).toBe(heldUntilMs());
});

test.each<[string, (apiUrl: string) => Promise<GrantAnswer>]>([
  ['refuses', (url) => Promise.resolve(url === 'http://cyd' ? { kind: 'refused', why: '500' } : { kind: 'accepted' })],
  ['is silent', (url) => (url === 'http://cyd' ? new Promise(() => undefined) : Promise.resolve({ kind: 'accepted' }))],
])('the deadline passes if one member %s', async (_, answer) => {
  peers.answer = answer;
  isStoreUp = false;
  await live(4_000);
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
});

test('no grants are requested unless the core allows it', async () => {
  isStoreUp = false;
  await live(4_000, { kind: 'renew' });
  expect(peers.asked).toEqual([]);
  expect(losses).toHaveLength(1);
});

test('a verdict that withholds the lease also ends it in failsafe mode', async () => {
  isStoreUp = false;
  await live(5_000);
  expect(isInFailsafe()).toBe(true);
  await live(3_000, { kind: 'withhold', why: 'hung' });
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
});

test('a leader that is alone in /failsafe continues without any grants', async () => {
  isStoreUp = false;
  await live(20_000, { kind: 'renew', failsafe: { ...CALL, members: [] } });
  expect(losses).toEqual([]);
  expect(isInFailsafe()).toBe(true);
});

test('the deadline is not extended if /failsafe gained a member that was not asked', async () => {
  isStoreUp = false;
  const answers: ((answer: GrantAnswer) => void)[] = [];
  peers.answer = () => new Promise((resolve) => answers.push(resolve));
  await live(1_200);
  const before = heldUntilMs();
  const members = [...CALL.members, { name: 'dan', apiUrl: 'http://dan' }];
  keeper.judge({ kind: 'renew', failsafe: { ...CALL, members } }, clock.nowMs);
  for (const answer of answers) answer({ kind: 'accepted' });
  await settle();
  expect(heldUntilMs()).toBe(before);
});

test('when etcd returns, the guard gets the lease deadline before any grant is cancelled', async () => {
  isStoreUp = false;
  await live(1_400);
  expect(isInFailsafe()).toBe(true);
  const seen: { armedMs: number | undefined; heldMs: number | undefined }[] = [];
  peers.forgetFailsafe = (_, request) => {
    seen.push({ armedMs: armedUntilMs(), heldMs: heldUntilMs() });
    peers.forgotten.push(request);
    return Promise.resolve();
  };
  isStoreUp = true;
  const backMs = clock.nowMs;
  await live(300);
  expect(isInFailsafe()).toBe(false);
  expect(peers.forgotten.map(({ to }) => to)).toEqual(['bob', 'cyd']);
  const latest = Math.max(...peers.asked.map(({ request }) => request.own?.number ?? 0));
  expect(peers.forgotten[0]).toMatchObject({ name: 'ada', scope: 'test', term: 2, upTo: latest });
  for (const { armedMs, heldMs } of seen) {
    expect(armedMs).toBe(heldMs);
    expect(armedMs).toBeGreaterThanOrEqual(deadlineMs(backMs, TTL_MS));
  }
  expect(changes.at(-1)).toBe('failsafe mode ended');
});

test('grants are not cancelled while an order based on them may still reach the guard', async () => {
  isStoreUp = false;
  await live(1_200);
  guard.answers = false;
  await live(600);
  guard.answers = true;
  isStoreUp = true;
  await live(300);
  expect(losses).toEqual([]);
  expect(isInFailsafe()).toBe(false);
  expect(peers.forgotten).toEqual([]);
});

test('if the lease expired during the outage, the leader continues on grants until the key is re-created', async () => {
  isStoreUp = false;
  await live(5_000);
  store.leases.clear();
  store.erase(LEADER_KEY);
  isStoreUp = true;
  await live(3_000);
  expect(losses).toEqual([]);
  expect(changes).toContain(RUNTIME_ERRORS.leaseExpired().message);
});

test('if the lease expires early and a member refuses a grant, it is held exactly until its deadline', async () => {
  peers.answer = () => Promise.resolve({ kind: 'refused', why: 'this member has voted' });
  await live(500);
  const deadline = heldUntilMs();
  store.leases.clear();
  await live(600);
  expect(keeper.state()).toMatchObject({ kind: 'held', isEnded: true, deadlineMs: deadline });
  await live(1_300);
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
});

test('if the lease expires early and must not be outlived, PostgreSQL is fenced immediately', async () => {
  store.leases.clear();
  await live(1_100, { kind: 'renew', failsafe: { ...CALL, mayOutliveLease: false } });
  expect(losses).toEqual([RUNTIME_ERRORS.leaseExpired.code]);
});

test('if the key is deleted outside failsafe mode, PostgreSQL is fenced immediately', async () => {
  await live(500);
  store.erase(LEADER_KEY);
  await live(600);
  expect(losses).toEqual([RUNTIME_ERRORS.leaderKeyChanged.code]);
  expect(peers.asked).toEqual([]);
});

test('if the core does not allow re-creating the key, PostgreSQL is fenced immediately', async () => {
  isStoreUp = false;
  await live(5_000);
  store.leases.clear();
  isStoreUp = true;
  await live(300, { kind: 'renew', failsafe: { ...CALL, mayLeadAgain: false } });
  expect(losses).toEqual([RUNTIME_ERRORS.leaseExpired.code]);
});

test('if another member holds the key when etcd returns, PostgreSQL is fenced despite the grants', async () => {
  isStoreUp = false;
  await live(5_000);
  store.write(LEADER_KEY, 'bob');
  isStoreUp = true;
  await live(300);
  expect(losses).toEqual([RUNTIME_ERRORS.leaderKeyChanged.code]);
});

test('a new term ends failsafe mode and cancels the grants', async () => {
  isStoreUp = false;
  await live(5_000);
  store.leases.clear();
  isStoreUp = true;
  const start = await takeKey(store, TTL_MS);
  expect(await keeper.begin(start)).toEqual(SUCCEEDED);
  await live(200);
  expect(keeper.state()).toMatchObject({ kind: 'held', term: start.term });
  expect(isInFailsafe()).toBe(false);
  expect(peers.forgotten.map(({ to, term }) => [to, term])).toEqual([
    ['bob', 2],
    ['cyd', 2],
  ]);
});

test('grants that take half their length keep the primary running, and their member is reported as late', async () => {
  isStoreUp = false;
  await live(2_000);
  const prompt = peers.answer;
  peers.answer = (url) =>
    new Promise((resolve) => {
      clock.after(url === 'http://cyd' ? 1_500 : 1, () => resolve({ kind: 'accepted' }));
    });
  await live(10_000);
  expect(keeper.state()).toMatchObject({ kind: 'held', unconfirmed: ['cyd'] });
  expect(peers.asked.at(-1)?.budgetMs).toBe(deadlineMs(0, TTL_MS));
  peers.answer = prompt;
  await live(2_000);
  expect(keeper.state()).toMatchObject({ kind: 'held', unconfirmed: [] });
});
