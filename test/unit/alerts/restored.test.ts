import { expect, test } from 'vitest';
import { storedEventsOf } from '../../../src/api/status/stored-event.ts';
import { NO_HISTORY, verdictFor } from '../../support/alert-builders.ts';
import { SYSTEM_ID, view } from '../../support/core-builders.ts';

const event = (kind: string, time: string) => ({
  kind,
  member: 'a',
  wallAt: `2024-01-16T${time}Z`,
  rule: 'restore',
  text: time,
});
const JOURNAL = [
  event('restore.finished', '11:59:00'),
  event('restore.finished', '12:00:00'),
  event('restore.failed', '12:00:30'),
];

test.each([
  ['12:01:00', ['12:00:00']],
  ['12:05:00', []],
])('at %s, the restores to report are %j', (time, expected) => {
  const restore = { value: { run: undefined, restored: { systemId: SYSTEM_ID, timeline: 2 } }, revision: 1 };
  const { findings } = verdictFor({
    view: view({ restore }),
    history: { ...NO_HISTORY, events: () => storedEventsOf([JOURNAL]), windowMs: 300_000 },
    nowMs: Date.parse(`2024-01-16T${time}Z`),
  });
  expect(findings.map(({ summary }) => summary)).toEqual(expected);
});
