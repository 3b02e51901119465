// The member's plan changes while the question of `kornakctl restore` is open.
import { expect, test } from 'vitest';
import type { RestorePlan, RestoreStatus } from '../../../src/features/restore/status.ts';
import { runCtl } from '../ctl/run-ctl.ts';

const EMPTY: RestorePlan = {
  cluster: 'batman',
  member: 'postgresql0',
  mode: 'new_cluster',
  target: { kind: 'latest', value: '' },
  timeline: 1,
  source: 'the repository',
  backup: { label: '20300101-020000F', finished_at: '2030-01-01T02:10:00Z', bytes: 1 },
  wal: { first: '000000010000000000000002', last: '000000010000000000000009', gap: null },
  replaces: [],
  discarded_wal_bytes: null,
  data_dir: '/data',
  notes: [],
};
const last = { id: 'r1', at: '2030-01-01T03:00:00Z', timeline: 2, previous_timeline: 1, target: null, kept: '/old' };
const RESTORED: RestoreStatus = { unfinished: null, task: null, undo: 'switch_back', last, inspection: null };

/** The member sends `first` once, and then `later`. The operator agrees to the first question only. */
async function answerOnce(flag: string, first: object, later: object) {
  const documents = [first];
  const { session } = await runCtl(['restore', flag], {
    answers: ['y', 'n'],
    api: () => ({ kind: 'answered', status: 200, feature: 'restore', body: JSON.stringify(documents.pop() ?? later) }),
  });
  const isStarted = session.calls.some(({ url }) => /\/(start|undo)\b/.test(url));
  return { questions: session.terminal.questions.length, isStarted };
}

test.each([
  ['would now discard data', '--latest', EMPTY, { ...EMPTY, replaces: ['postgresql0'] }],
  ['would now abort another restore', '--undo', RESTORED, { ...RESTORED, undo: 'abort' }],
])('it asks again if it %s', async (_, flag, first, later) => {
  expect(await answerOnce(flag, first, later)).toEqual({ questions: 2, isStarted: false });
});

test('it does not ask again because the archive has grown', async () => {
  const later = { ...EMPTY, wal: { ...EMPTY.wal, last: '00000001000000000000000A' } };
  expect(await answerOnce('--latest', EMPTY, later)).toEqual({ questions: 1, isStarted: true });
});
