import { beforeEach, expect, test } from 'vitest';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import { EarlyRenewal } from '../../../src/runtime/lease/early-renewal.ts';
import { deadlineMs } from '../../../src/runtime/lease/lease-times.ts';
import { takeKey } from '../../support/kept-lease.ts';
import { FakeClock, FakeGuard, FakeStore } from '../../support/runtime-ports.ts';

const keys = keysBelow('/service/test/');
let clock, store, guard, renewal, order;

beforeEach(async () => {
  clock = new FakeClock();
  store = new FakeStore(clock);
  guard = new FakeGuard();
  renewal = new EarlyRenewal({ store, guard, clock, keys, name: 'ada' });
  const { term, leaseId } = await takeKey(store, 6_000);
  order = { postmaster: undefined, term, leaseId, deadlineMs: clock.nowMs + 2_000 };
  await guard.arm(order);
});

test("keeps extending the guard's deadline until the HA loop takes over", async () => {
  await renewal.start();
  expect(guard.current.order).toEqual({ ...order, deadlineMs: deadlineMs(clock.nowMs, 6_000) });
  await clock.advance(10_000);
  const last = guard.current.order.deadlineMs;
  expect(last).toBe(deadlineMs(clock.nowMs, 6_000));
  await renewal.stop();
  await clock.advance(2_000);
  expect(guard.current.order.deadlineMs).toBe(last);
});

test('gives up on a start that hangs', async () => {
  await renewal.start();
  await clock.advance(40_000);
  expect(guard.current.order.deadlineMs).toBeLessThan(clock.nowMs);
});

test('tries again when etcd does not answer', async () => {
  store.keepAliveTroubles.push('no answer');
  await renewal.start();
  expect(guard.current.order).toEqual(order);
  await clock.advance(500);
  expect(guard.current.order.deadlineMs).toBeGreaterThan(order.deadlineMs);
});

test('never counts on more than the recorded lease length', async () => {
  store.write(keys.term, '{"name":"ada","timeline":1,"upgrade_ttl_ms":3000}');
  await renewal.start();
  expect(guard.current.order.deadlineMs).toBe(deadlineMs(clock.nowMs, 3_000));
});

test.each([
  ['the key belongs to another member', () => store.write(keys.leader, 'bob', order.leaseId)],
  ['the key is of a later term', () => store.write(keys.leader, 'ada', order.leaseId)],
  ['the key was deleted', () => store.erase(keys.leader)],
  ['the lease has expired', () => store.leases.clear()],
  ['the deadline has passed', () => clock.advance(2_000)],
  ['the guard is disarmed', () => guard.disarm()],
])('extends nothing when %s', async (_, injectFault) => {
  await injectFault();
  const before = guard.current;
  await renewal.start();
  await clock.advance(1_000);
  expect(guard.current).toEqual(before);
});
