import { expect, test } from 'vitest';
import { deadlineIn, within } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';

const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

test('work that finishes before its deadline leaves no timer behind', async () => {
  const before = timers();
  expect(await within(Promise.resolve('yes'), deadlineIn(realClock, 300_000))).toBe('yes');
  expect(timers()).toBe(before);
});

test('unfinished work yields undefined at the deadline', async () => {
  expect(await within(new Promise(() => undefined), deadlineIn(realClock, 1))).toBeUndefined();
});
