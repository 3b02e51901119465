import { expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { nextRun, type Schedule, scheduleStep } from '../../../src/features/schedule.ts';

const NIGHTLY = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' };

/** The times at which a run starts, if no run ever succeeds. */
function starts(schedule: Schedule, times: readonly string[]): readonly string[] {
  let stored: JsonRecord | undefined = scheduleStep(NIGHTLY, undefined, new Date('2024-01-10T12:00Z'))?.record;
  return times.filter((time) => {
    const step = scheduleStep(schedule, stored, new Date(`2024-01-${time}Z`));
    stored = step === undefined ? stored : step.record;
    return step?.isDue;
  });
}

test('a run is due at its time in its time zone', () => {
  expect(starts(NIGHTLY, ['10T12:01', '11T01:29:59', '11T01:30', '11T01:30:01'])).toEqual(['11T01:30']);
});

test('runs that were missed count as one, which is tried three times', () => {
  const times = ['20T12:00', '20T12:00:30', '20T12:01', '20T12:02', '20T12:05', '20T13:00', '20T14:00', '21T01:30'];
  expect(starts(NIGHTLY, times)).toEqual(['20T12:00', '20T12:01', '20T12:05', '21T01:30']);
});

test('a schedule that was changed or turned off catches up on nothing', () => {
  expect(starts({ ...NIGHTLY, cron: '0 5 * * *' }, ['20T12:00', '20T12:01', '21T04:00'])).toEqual(['21T04:00']);
  expect(starts({ ...NIGHTLY, cron: undefined }, ['20T12:00'])).toEqual([]);
});

test('a time that daylight saving skips still runs on that day', () => {
  expect(nextRun(NIGHTLY, new Date('2024-03-30T12:00Z'))?.toISOString()).toMatch(/^2024-03-31T01:/);
});
