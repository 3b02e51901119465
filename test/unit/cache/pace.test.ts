import { expect, test } from 'vitest';
import { Pace, type Priority } from '../../../src/features/cache/pace.ts';

const BYTES = 2 ** 17;

/** A rented disk, which adds no latency below its limit. The result reads for a while, with `freeMBs` left over by other users. */
function reader() {
  const pace = new Pace();
  let nowMs = 0;
  let freeAtMs = 0;
  return (seconds: number, freeMBs: number, priority: Priority = 'urgent') => {
    let reads = 0;
    let queuedMs = 0;
    for (const endMs = nowMs + 1_000 * seconds; nowMs < endMs; reads += 1) {
      freeAtMs = Math.max(freeAtMs, nowMs - 50) + BYTES / (1_000 * freeMBs);
      const endedMs = Math.max(nowMs + 0.3, freeAtMs);
      queuedMs += endedMs - nowMs - 0.3;
      nowMs = endedMs + pace.after({ startedMs: nowMs, endedMs, bytes: BYTES, diskBytes: BYTES }, priority);
    }
    return { rateMBs: (reads * BYTES) / seconds / 1e6, queuedShare: queuedMs / seconds / 1_000 };
  };
}

test.each([10, 42, 120])('uses most of a disk of %i MB/s, and seldom fills its queue', (limit) => {
  const { rateMBs, queuedShare } = reader()(600, limit);
  expect(rateMBs).toBeGreaterThan(limit / 2);
  expect(queuedShare).toBeLessThan(0.01);
});

test('is bounded on a fast disk', () => {
  expect(reader()(60, 5_000).rateMBs).toBeLessThanOrEqual(125);
  expect(reader()(60, 5_000, 'usual').rateMBs).toBeCloseTo(16, 0);
});

test('gives way while others need the disk, and recovers after a burst', () => {
  const read = reader();
  read(10, 100);
  read(1, 5);
  expect(read(20, 100).rateMBs).toBeGreaterThan(25);
  read(60, 8);
  expect(read(120, 8).queuedShare).toBeLessThan(0.02);
});

test('crawls while replay is behind', () => {
  const read = reader();
  read(10, 100);
  expect(read(60, 100, 'yielding').rateMBs).toBeCloseTo(2, 1);
});

test('keeps its speed between the bursts of new WAL segments', () => {
  const read = reader();
  for (let burst = 0; burst < 20; burst += 1) {
    read(10, 42);
    read(0.5, 1);
  }
  expect(read(10, 42).rateMBs).toBeGreaterThan(15);
});
