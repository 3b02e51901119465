import { expect, test } from 'vitest';
import { sampleOf } from '../../../src/features/history/charts.ts';
import type { Counters } from '../../../src/features/history/counters-schema.ts';
import { hostCounters } from '../../../src/features/history/record/host-counters.ts';

/** The counters after `periods` times ten seconds of the same load. */
function machine(periods: number): Counters {
  const times = (...values: number[]): string => values.map((value) => value * periods).join('   ');
  const files: Record<string, string> = {
    '/proc/stat': `cpu  ${times(400, 0, 50, 1000, 500, 0, 0, 50, 300, 0)}\ncpu0 1 1 1 1 1\n`,
    '/proc/meminfo': 'MemTotal: 8000 kB\nMemFree: 100 kB\nMemAvailable: 6000 kB\n',
    '/sys/dev/block/8:1/stat': times(100, 7, 2000, 100, 100, 7, 4000, 300, 1, 1000, 9),
    '/sys/dev/block/8:17/stat': times(0, 0, 0, 0, 100, 7, 2000, 9000, 1, 9000, 9),
  };
  return hostCounters(['8:1', '8:17', '0:44'], (path) => files[path] ?? '');
}

function samplesOf(...readings: readonly Counters[]) {
  return readings.slice(1).map((reading, index) => sampleOf('pg1', readings[index] ?? {}, reading, 10));
}

test('the charts show rates, and leave a gap when a counter is reset', () => {
  const samples = samplesOf({}, { transactions: 100 }, { transactions: 350 }, { transactions: 5 });
  expect(samples.map(({ transactionsPerS }) => transactionsPerS)).toEqual([{}, { pg1: 25 }, {}]);
});

test("the charts add up the disks' throughput, and show the slowest disk", () => {
  expect(samplesOf(machine(1), machine(2))).toMatchObject([
    {
      cpuPercent: { pg1: 25 },
      memoryPercent: { pg1: 25 },
      diskReadBytesPerS: { pg1: 102_400 },
      diskWriteBytesPerS: { pg1: 307_200 },
      diskLatencyMs: { pg1: 90 },
      diskBusyPercent: { pg1: 90 },
    },
  ]);
});

test('a reboot, a hidden /proc and an older member leave gaps', () => {
  for (const sample of samplesOf(
    machine(9),
    machine(1),
    hostCounters(['8:1'], () => ''),
    { transactions: 1 },
  ))
    expect([sample.cpuPercent, sample.diskLatencyMs, sample.diskWriteBytesPerS]).toEqual([{}, {}, {}]);
});

test('the latency of an old commit is not shown again', () => {
  const after = (commits: number) => ({
    probe_commits: commits,
    probe_commit_ms: 4,
    wal_position: commits,
    standby_flush_ms: { pg2: 3 },
  });
  expect(samplesOf(after(1), after(2), after(2)).map(({ commitMs }) => commitMs)).toEqual([
    { Commit: 4, 'Wait for pg2': 3 },
    {},
  ]);
});
