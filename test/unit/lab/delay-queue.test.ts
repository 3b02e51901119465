import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DelayQueue } from '../../../lab/faults/delay-queue.ts';

let nowMs = 0;
let sent: string[] = [];

beforeEach(() => {
  nowMs = 0;
  sent = [];
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function advance(ms: number): void {
  nowMs += ms;
  vi.advanceTimersByTime(ms);
}

test('an action without a delay does not overtake one whose timer is late', () => {
  const queue = new DelayQueue();
  queue.add(300, () => sent.push('first'));
  nowMs = 301;
  queue.add(0, () => sent.push('second'));
  advance(300);
  expect(sent).toEqual(['first', 'second']);
});

test('each action waits for its own delay, and delays do not add up', () => {
  const queue = new DelayQueue();
  queue.add(0, () => sent.push('first'));
  queue.add(300, () => sent.push('second'));
  advance(100);
  queue.add(300, () => sent.push('third'));
  expect(sent).toEqual(['first']);
  advance(200);
  expect(sent).toEqual(['first', 'second']);
  advance(100);
  expect(sent).toEqual(['first', 'second', 'third']);
});
