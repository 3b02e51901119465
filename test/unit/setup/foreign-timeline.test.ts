import { expect, test } from 'vitest';
import { foreignTimelineNotes } from '../../../src/setup/rebuild/foreign-timeline.ts';
import { at } from '../../support/core-builders.ts';

test.each([
  { name: 'a copy beside the running cluster', segment: 9, storedMs: 9_000, notes: 1 },
  { name: 'a restore to an earlier time', segment: 9, storedMs: 1_000, notes: 0 },
  { name: 'a switchover with a backlog', segment: 4, storedMs: 9_000, notes: 0 },
])('a rebuild after $name has $notes warnings', ({ segment, storedMs, notes }) => {
  const archive = {
    segmentBytes: 2n ** 24n,
    segments: new Map([[`00000001000000000000000${segment}`, storedMs]]),
    histories: new Map([[2, [{ timeline: 1, lsn: at(0x50000a0), reason: '' }]]]),
    historyTimes: [[2, 5_000] as const],
    backups: [],
  };
  expect(foreignTimelineNotes(archive, 2)).toHaveLength(notes);
});
