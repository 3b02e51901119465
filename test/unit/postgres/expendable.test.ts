import { expect, test } from 'vitest';
import { isExpendable } from '../../../src/postgres/jobs/directories/expendable.ts';

const SEGMENT_BYTES = 16 * 1024 * 1024;
const segment = (timeline: number, number: number): string => `0000000${timeline}000000000000000${number}`;

/** A member that diverged in segment 3 and wrote until segment 5. */
function diverged(files: readonly string[], end = '0/50000A0') {
  return {
    verdict: 'diverged',
    state: 'recorded',
    cause: 'rewind',
    fork: { timeline: 1, lsn: '0/3FFFF00' },
    end,
    kept: files.length === 0 ? null : { directory: '/saved', files, bytes: files.length * SEGMENT_BYTES },
  } as const;
}

const ALL = [segment(1, 3), segment(1, 4), segment(1, 5)];

test('data may be deleted if all of its diverged WAL was saved', () => {
  expect(isExpendable(diverged(ALL))).toBe(true);
  expect(isExpendable(diverged(ALL.slice(0, 2), '0/5000000'))).toBe(true);
});

test.each([
  ['the first segment was already recycled', ALL.slice(1)],
  ['a segment is missing and another exists on two timelines', [segment(1, 4), segment(2, 4), segment(2, 5)]],
  ['no WAL was saved', []],
])('data must be kept if %s', (_, files) => {
  expect(isExpendable(diverged(files))).toBe(false);
});

test('data must be kept if it has no record or could not be recovered', () => {
  expect(isExpendable(undefined)).toBe(false);
  expect(isExpendable({ ...diverged(ALL), cause: 'reclone' })).toBe(false);
});

test('data may be deleted if it has not diverged or an operator discarded its record', () => {
  expect(isExpendable({ ...diverged([]), verdict: 'none' })).toBe(true);
  expect(isExpendable({ ...diverged([]), state: 'discarded' })).toBe(true);
});
