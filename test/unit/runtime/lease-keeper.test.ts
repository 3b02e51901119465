import { beforeEach, expect, test } from 'vitest';
import { failed, SUCCEEDED } from '../../../src/core/basics/result.ts';
import { RUNTIME_ERRORS } from '../../../src/errors/runtime.ts';
import type { LeaseKeeper, NewTerm } from '../../../src/runtime/lease/lease-keeper.ts';
import { deadlineMs } from '../../../src/runtime/lease/lease-times.ts';
import { keptLease, LEADER_KEY, takeKey } from '../../support/kept-lease.ts';
import type { FakeClock, FakeGuard, FakeStore } from '../../support/runtime-ports.ts';

const TTL_MS = 6_000;

let clock: FakeClock;
let store: FakeStore;
let guard: FakeGuard;
let keeper: LeaseKeeper;
let losses: string[];
let changes: string[];

beforeEach(() => {
  ({ clock, store, guard, keeper, losses, changes } = keptLease());
});

async function lead(): Promise<NewTerm> {
  const start = await takeKey(store, TTL_MS);
  expect(await keeper.begin(start)).toEqual(SUCCEEDED);
  return start;
}

const say = (kind: 'renew' | 'withhold'): void => {
  keeper.judge(kind === 'renew' ? { kind } : { kind, why: 'hung' }, clock.nowMs);
};

function armedUntilMs(): number | undefined {
  return guard.current.kind === 'armed' ? guard.current.order.deadlineMs : undefined;
}

function heldUntilMs(): number | undefined {
  const state = keeper.state();
  return state.kind === 'held' ? state.deadlineMs : undefined;
}

test('the deadline counts from the request, less a sixth of the lease and the time for a kill', () => {
  expect(deadlineMs(1_000, 6_000)).toBe(1_000 + 6_000 - 1_000 - 200);
});

test('a new term is held once the guard enforces its deadline', async () => {
  const { sentAtMs } = await lead();
  expect(heldUntilMs()).toBe(deadlineMs(sentAtMs, TTL_MS));
  expect(armedUntilMs()).toBe(heldUntilMs());
});

test('while the key moves to a shorter lease, the guard enforces that lease with an order that cannot be adopted', async () => {
  const { term, leaseId } = await lead();
  const next = { leaseId: 'next', sentAtMs: clock.nowMs, ttlMs: 3_000 };
  expect(await keeper.suspend(next)).toEqual(SUCCEEDED);
  say('renew');
  await clock.advance(2_100);
  expect(guard.current).toMatchObject({
    order: { term, leaseId: 'next', deadlineMs: deadlineMs(next.sentAtMs, 3_000) },
  });
  keeper.resume();
  await clock.advance(500);
  expect(guard.current).toMatchObject({ order: { term, leaseId } });
  expect(losses).toEqual([]);
});

test('a guard that does not answer prevents a new term', async () => {
  guard.answers = false;
  expect(await keeper.begin({ term: 2, leaseId: 'x', ttlMs: TTL_MS, sentAtMs: clock.nowMs, unguarded: false })).toEqual(
    failed(expect.stringMatching(/guard/)),
  );
  expect(keeper.state().kind).toBe('none');
});

test('a renewal counts from when the keepalive was sent, even if the answers are late', async () => {
  await lead();
  say('renew');
  store.delayMs = 300;
  await clock.advance(1_999);
  say('renew');
  const sentMs = clock.nowMs + 1;
  await clock.advance(700);
  expect(heldUntilMs()).toBe(deadlineMs(sentMs, TTL_MS));
  expect(armedUntilMs()).toBe(heldUntilMs());
});

test('the renewal interval that the core requests applies from the next renewal', async () => {
  await lead();
  const judge = (everyMs: number | undefined): void =>
    keeper.judge(everyMs === undefined ? { kind: 'renew' } : { kind: 'renew', everyMs }, clock.nowMs);
  judge(undefined);
  expect(keeper.leading()).toMatchObject({ renewMs: 2_000, isRenewed: true });
  await clock.advance(2_000);
  expect(store.keepAlives).toBe(1);
  await clock.advance(500);
  judge(1_000);
  expect(keeper.leading()?.renewMs).toBe(1_000);
  await clock.advance(500);
  expect(store.keepAlives).toBe(2);
  judge(1_000);
  await clock.advance(3_000);
  expect(store.keepAlives).toBe(5);
  judge(undefined);
  await clock.advance(1_000);
  expect(store.keepAlives).toBe(6);
});

test('the requested interval applies to the first renewal of a term', async () => {
  await lead();
  keeper.judge({ kind: 'renew', everyMs: 1_000 }, clock.nowMs);
  await clock.advance(1_000);
  expect(store.keepAlives).toBe(1);
});

test('the heartbeat state follows the verdict, and ends with the lease', async () => {
  expect(keeper.leading()).toBeUndefined();
  await lead();
  expect(keeper.leading()?.isRenewed).toBe(false);
  say('renew');
  expect(keeper.leading()?.isRenewed).toBe(true);
  say('withhold');
  expect(keeper.leading()?.isRenewed).toBe(false);
  say('renew');
  store.write(LEADER_KEY, 'bob');
  keeper.checkNow();
  await clock.advance(0);
  expect(keeper.leading()).toBeUndefined();
});

test('a keepalive alone renews nothing', async () => {
  const { sentAtMs } = await lead();
  say('renew');
  store.readTroubles.push('no answer');
  await clock.advance(2_000);
  expect(store.keepAlives).toBe(1);
  expect(heldUntilMs()).toBe(deadlineMs(sentAtMs, TTL_MS));
  await clock.advance(300);
  expect(store.keepAlives).toBe(2);
  expect(heldUntilMs()).toBeGreaterThan(deadlineMs(sentAtMs, TTL_MS));
});

test('a silent guard blocks the renewal, and the deadline passes', async () => {
  const { sentAtMs } = await lead();
  guard.answers = false;
  for (let round = 0; round < 6; round += 1) {
    say('renew');
    await clock.advance(900);
  }
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
  expect(clock.nowMs).toBeGreaterThan(deadlineMs(sentAtMs, TTL_MS));
  expect(keeper.state().kind).toBe('lost');
});

test('fences immediately if another member holds the key', async () => {
  await lead();
  say('renew');
  store.write(LEADER_KEY, 'bob');
  keeper.checkNow();
  await clock.advance(0);
  expect(losses).toEqual([RUNTIME_ERRORS.leaderKeyChanged.code]);
  expect(keeper.state()).toMatchObject({ kind: 'lost' });
});

test('a rewritten key with our own name is a different term', async () => {
  const { leaseId } = await lead();
  say('renew');
  store.write(LEADER_KEY, 'ada', leaseId);
  keeper.checkNow();
  await clock.advance(0);
  expect(losses).toHaveLength(1);
});

test('fences immediately if etcd has expired the lease', async () => {
  const { leaseId } = await lead();
  say('renew');
  store.leases.delete(leaseId);
  await clock.advance(2_000);
  expect(losses).toEqual([RUNTIME_ERRORS.leaseExpired.code]);
});

test('nothing is renewed while the core withholds the lease', async () => {
  await lead();
  say('withhold');
  await clock.advance(4_700);
  expect(store.keepAlives).toBe(0);
  await clock.advance(200);
  expect(losses).toHaveLength(1);
});

test('renewals stop when the verdict of a hung loop becomes too old', async () => {
  await lead();
  say('renew');
  await clock.advance(20_000);
  // The verdict was recent enough for the renewals at 2 s and 4 s, but not for the one at 6 s.
  expect(store.keepAlives).toBe(2);
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
});

test('renewals continue if an overloaded machine delays the loop for seconds', async () => {
  const start = await takeKey(store, 3_000);
  expect(await keeper.begin(start)).toEqual(SUCCEEDED);
  for (let cycle = 0; cycle < 3; cycle += 1) {
    say('renew');
    await clock.advance(4_500);
  }
  expect(losses).toEqual([]);
});

test('an answer after the deadline does not save the lease', async () => {
  await lead();
  say('renew');
  store.delayMs = 3_000;
  await clock.advance(9_000);
  expect(losses).toHaveLength(1);
  expect(keeper.state().kind).toBe('lost');
});

test('frequent verdicts do not postpone a retry', async () => {
  await lead();
  store.keepAliveTroubles.push('no answer');
  for (let round = 0; round < 50; round += 1) {
    say('renew');
    await clock.advance(50);
  }
  expect(store.keepAlives).toBe(2);
});

test('a released lease is neither renewed nor reported as lost', async () => {
  await lead();
  say('renew');
  keeper.release();
  await clock.advance(20_000);
  expect(store.keepAlives).toBe(0);
  expect(losses).toEqual([]);
  expect(keeper.state().kind).toBe('none');
});

test('an adopted lease is renewed as soon as the core allows it', async () => {
  keeper.adopt({ ...(await takeKey(store, TTL_MS)), deadlineMs: clock.nowMs + 1_000 });
  say('renew');
  await clock.advance(0);
  expect(heldUntilMs()).toBe(deadlineMs(clock.nowMs, TTL_MS));
});

test('a request for an adopted lease does not wait beyond its deadline', async () => {
  const start = await takeKey(store, 3_000);
  keeper.adopt({ ...start, ttlMs: 60_000, deadlineMs: clock.nowMs + 300 });
  const budgets: number[] = [];
  const keepAlive = store.keepAlive.bind(store);
  store.keepAlive = (leaseId: string, budget?: { readonly budgetMs: number }) => {
    budgets.push(budget?.budgetMs ?? 0);
    return keepAlive(leaseId);
  };
  say('renew');
  await clock.advance(0);
  expect(budgets).toEqual([300]);
});

test('a long lease is retried quickly through an etcd election, then patiently in case etcd is slow', async () => {
  await keeper.begin(await takeKey(store, 30_000));
  const budgets = [];
  store.keepAlive = (_, { budgetMs }) => {
    budgets.push(budgetMs);
    return new Promise((resolve) => clock.after(budgetMs, () => resolve({ kind: 'unanswered', why: 'slow' })));
  };
  keeper.judge({ kind: 'renew', everyMs: 1_000 }, clock.nowMs);
  const firstMs = clock.nowMs + 1_000;
  await clock.advance(6_000);
  expect(budgets).toEqual([500, 500, 500, 500, 500, 500, 5_000]);
  expect(keeper.state()).toMatchObject({ failingSinceMs: firstMs });
});

test('a renewal that reports a longer lease than was recorded does not move the deadline further', async () => {
  const { leaseId } = await lead();
  store.leases.get(leaseId).ttlMs = 15_000;
  say('renew');
  await clock.advance(2_000);
  expect(armedUntilMs()).toBe(deadlineMs(clock.nowMs, TTL_MS));
});

test.each<{ name: string; injectFault: () => void; confirmed: boolean }>([
  { name: 'everything is healthy', injectFault: () => undefined, confirmed: true },
  { name: 'the key was taken', injectFault: () => store.write(LEADER_KEY, 'bob'), confirmed: false },
  { name: 'etcd does not answer', injectFault: () => store.readTroubles.push('no answer'), confirmed: false },
  { name: 'the guard is silent', injectFault: () => (guard.answers = false), confirmed: false },
  { name: 'the guard is not armed', injectFault: () => (guard.current = { kind: 'disarmed' }), confirmed: false },
  { name: 'the deadline passed', injectFault: () => (clock.nowMs += TTL_MS), confirmed: false },
])('leadership is confirmed or not: $name', async ({ injectFault, confirmed }) => {
  const { term } = await lead();
  injectFault();
  expect(await keeper.confirm(term)).toBe(confirmed);
});

test('leadership in another term is not confirmed', async () => {
  const { term } = await lead();
  expect(await keeper.confirm(term + 1)).toBe(false);
});

test('an exception in a renewal does not keep the deadline from passing (known failure 75)', async () => {
  await lead();
  store.keepAlive = () => Promise.reject(new Error('unexpected'));
  for (let round = 0; round < 8; round += 1) {
    say('renew');
    await clock.advance(900);
  }
  expect(losses).toEqual([RUNTIME_ERRORS.deadlinePassed.code]);
  expect(keeper.state().kind).toBe('lost');
});

test('with the guard disarmed, the lease is still renewed and losing it does not fence', async () => {
  const { term } = await lead();
  expect(await keeper.standDown()).toEqual(SUCCEEDED);
  expect(guard.current.kind).toBe('disarmed');
  say('renew');
  await clock.advance(2_100);
  expect(store.keepAlives).toBeGreaterThan(0);
  expect(guard.current.kind).toBe('disarmed');
  expect(keeper.state()).toMatchObject({ kind: 'held', term, unguarded: true });
  expect(await keeper.confirm(term)).toBe(true);
  await clock.advance(2 * TTL_MS);
  expect(keeper.state().kind).toBe('none');
  expect(losses).toEqual([]);
  expect(changes).toHaveLength(1);
});

test('the lease stays guarded if the guard does not confirm that it is disarmed', async () => {
  await lead();
  guard.answers = false;
  expect(await keeper.standDown()).toEqual(failed(expect.stringMatching(/guard/)));
  guard.answers = true;
  expect(keeper.state()).toMatchObject({ kind: 'held', unguarded: false });
  await clock.advance(TTL_MS);
  expect(losses).toHaveLength(1);
});

test('the guard is armed again only after a renewal', async () => {
  const { term } = await lead();
  await keeper.standDown();
  await clock.advance(1_500);
  const sentAtMs = clock.nowMs;
  expect(await keeper.guardAgain(term)).toEqual(SUCCEEDED);
  expect(armedUntilMs()).toBe(deadlineMs(sentAtMs, TTL_MS));
  expect(keeper.state()).toMatchObject({ kind: 'held', term, unguarded: false });
});

test('if another member holds the key of an unguarded lease, the guard is not armed and nothing is fenced', async () => {
  const { term } = await lead();
  await keeper.standDown();
  store.write(LEADER_KEY, 'bob', 'other');
  expect(await keeper.guardAgain(term)).toEqual(failed(expect.stringMatching(/leader key/)));
  expect(guard.current.kind).toBe('disarmed');
  say('renew');
  await clock.advance(2_100);
  expect(keeper.state().kind).toBe('none');
  expect(losses).toEqual([]);
});
