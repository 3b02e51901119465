import { expect, test } from 'vitest';
import { commitsPerSecond, recoveredAtMs } from '../../../bench/crash/throughput.ts';

function commits(fromMs: number, toMs: number, everyMs: number): readonly number[] {
  return Array.from({ length: (toMs - fromMs) / everyMs }, (_, index) => fromMs + index * everyMs);
}

test('commits from before a short outage do not count as recovered throughput', () => {
  const times = [...commits(0, 2_000, 10), ...commits(2_050, 5_000, 10)];
  expect(recoveredAtMs(times, 2_000, commitsPerSecond(times, 0, 2_000))).toBe(2_940);
});

test('half the usual throughput is no recovery', () => {
  const slow = commits(0, 5_000, 20);
  expect(recoveredAtMs(slow, 0, 100)).toBeUndefined();
  expect(recoveredAtMs([...slow, ...commits(5_000, 7_000, 10)], 0, 100)).toBe(5_790);
});
