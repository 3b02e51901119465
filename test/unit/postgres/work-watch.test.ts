import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Job } from '../../../src/core/model/job.ts';
import { isWorkAdvancing, workText } from '../../../src/core/model/long-work.ts';
import type { ProcessSample } from '../../../src/postgres/access/processes/process-activity.ts';
import { WorkWatch } from '../../../src/postgres/observe/status/work-watch.ts';
import { at, down } from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';

const HOUR_MS = 3_600_000;
const STARTING = { ...down(), postmaster: { pid: 1, startTicks: 1 }, starting: true };
const segment = (number: number): string => `00000001${number.toString(16).toUpperCase().padStart(16, '0')}`;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

type Behavior = (seconds: number) => Partial<ProcessSample>;

function watching(behavior: Behavior, job?: Job) {
  const idle = { pid: 2, role: job ? 'program' : 'startup', ticks: 0, bytes: 0, waitsForDisk: false } as const;
  const watch = new WorkWatch({ ...realClock, bootMs: () => Date.now() }, () => [
    { ...idle, ...behavior(Date.now() / 1000) },
  ]);
  const stalls: number[] = [];
  if (job !== undefined) watch.beginJob(job, () => stalls.push(Date.now()));
  return { watch, stalls };
}

test.each<[string, Behavior, number | undefined]>([
  ['uses CPU time', (ticks) => ({ ticks }), undefined],
  ['reads or writes', (bytes) => ({ bytes }), undefined],
  ['syncs', () => ({ waitsForDisk: true }), undefined],
  ['hangs after a minute', (seconds) => ({ bytes: Math.min(seconds, 60) }), 660_000],
])('the limit of a job that %s', (_, behavior, stalledMs) => {
  const { stalls } = watching(behavior, { kind: 'recoverCrash' });
  vi.advanceTimersByTime(2 * HOUR_MS);
  expect(stalls[0]).toBe(stalledMs);
});

test.each<[string, Behavior, number, boolean]>([
  ['replays slowly', (seconds) => ({ segment: segment(Math.floor(seconds / 5)) }), HOUR_MS, true],
  ['syncs its data directory', (seconds) => ({ ticks: 10 * seconds }), HOUR_MS, true],
  ['polls for WAL', (ticks) => ({ ticks, bytes: 80_000 * ticks, segment: segment(ticks % 2) }), 20_000, false],
  ['keeps rereading one record', (seconds) => ({ bytes: 1e7 * seconds, segment: segment(1) }), HOUR_MS, false],
])('whether a server that %s is advancing', (_, behavior, afterMs, expected) => {
  const { watch } = watching(behavior);
  watch.consider(STARTING);
  vi.advanceTimersByTime(afterMs);
  expect(isWorkAdvancing(watch.consider(STARTING), afterMs)).toBe(expected);
});

test('a long step is reported until the next one can begin, and then sampling stops', () => {
  const { watch } = watching(() => ({}), { kind: 'checkWal' });
  const text = (): string | undefined => {
    const work = watch.consider(down());
    return work && workText(work, Date.now());
  };
  watch.noteProgress({ text: 'checking the WAL', percent: 40 });
  vi.advanceTimersByTime(20_000);
  expect(text()).toMatch(/^checking the WAL \(40%, no progress for 20/);
  watch.endJob(true);
  expect(text()).toBe('finished checking the WAL');
  vi.advanceTimersByTime(10_000);
  expect([text(), vi.getTimerCount()]).toEqual([undefined, 0]);
});

test('recovery shows its share of the WAL that was checked', () => {
  const { watch } = watching(() => ({ segment: segment(3) }));
  watch.expectReplay({ redoLsn: at(2 << 24), endLsn: at(6 << 24), segmentBytes: 1n << 24n });
  watch.consider(STARTING);
  vi.advanceTimersByTime(1_000);
  expect(watch.consider(STARTING)).toMatchObject({ activity: 'replaying WAL', percent: 25 });
});

test('a WAL check that hangs in a read is not taken for one that syncs', () => {
  const { stalls } = watching(() => ({ waitsForDisk: true }), { kind: 'checkWal' });
  vi.advanceTimersByTime(HOUR_MS);
  expect(stalls[0]).toBe(600_000);
});
