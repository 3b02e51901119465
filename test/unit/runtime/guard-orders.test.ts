import { expect, test } from 'vitest';
import { failed, SUCCEEDED } from '../../../src/core/basics/result.ts';
import type { Guard, GuardAnswer, GuardOrder } from '../../../src/ports/guard.ts';
import { GuardOrders } from '../../../src/runtime/lease/guard-orders.ts';
import { realClock } from '../../support/real-clock.ts';

const ORDER = { term: 7, leaseId: 'lease', deadlineMs: 0 };

function ordersTo(arm: Guard['arm'], nowMs = 1_000): GuardOrders {
  const guard: Guard = {
    arm,
    disarm: () => Promise.resolve({ kind: 'ok', state: { kind: 'disarmed' } }),
    state: () => Promise.reject(new Error('not asked')),
  };
  return new GuardOrders({ guard, clock: { ...realClock, bootMs: () => nowMs }, postmaster: () => undefined });
}

const obeyed = (order: GuardOrder): Promise<GuardAnswer> =>
  Promise.resolve({ kind: 'ok', state: { kind: 'armed', order } });

test('an exception does not block later orders', async () => {
  const orders = ordersTo(obeyed);
  await expect(orders.enqueue(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
  expect(await orders.enqueue(() => orders.arm(ORDER))).toEqual(SUCCEEDED);
});

test('an order is sent only after the previous one is answered', async () => {
  const reported: number[] = [];
  let answer: (() => void) | undefined;
  const orders = ordersTo(async (order) => {
    reported.push(order.deadlineMs);
    if (answer === undefined) await new Promise<void>((resolve) => (answer = resolve));
    return await obeyed(order);
  });
  const first = orders.enqueue(() => orders.arm({ ...ORDER, deadlineMs: 1 }));
  const second = orders.enqueue(() => orders.arm({ ...ORDER, deadlineMs: 2 }));
  await Promise.resolve();
  await Promise.resolve();
  expect(reported).toEqual([1]);
  answer?.();
  expect([await first, await second, reported]).toEqual([SUCCEEDED, SUCCEEDED, [1, 2]]);
});

test('waits for a guard that an overloaded machine delays by most of a second', async () => {
  const slow = (order: GuardOrder, budgetMs: number): Promise<GuardAnswer> =>
    budgetMs < 800 ? Promise.resolve({ kind: 'unanswered', why: 'late' }) : obeyed(order);
  expect(await ordersTo(slow).arm(ORDER)).toEqual(SUCCEEDED);
});

test('an unanswered order may arrive until its own deadline', async () => {
  const orders = ordersTo(() => Promise.resolve({ kind: 'unanswered', why: 'stopped' }), 1_000);
  expect(orders.areSettled()).toBe(true);
  expect(await orders.arm({ ...ORDER, deadlineMs: 1_001 })).toEqual(failed('the guard does not answer: stopped'));
  expect(orders.areSettled()).toBe(false);
});
