import { expect, test } from 'vitest';
import { nextStep, type Standing } from '../../../src/ctl/commands/restart/next-step.ts';
import { BATMAN } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const LOWERED = { pending: { max_connections: { old_value: '100', new_value: '90' } } };
const RAISED = { pending: { max_connections: { old_value: '90', new_value: '100' } } };
const DONE = { pending: undefined };

/** a leads, b is synchronous. */
test.each<[string, Partial<Standing>[], string | undefined, string?]>([
  ['who is not waited for goes first', [RAISED, RAISED, RAISED], 'restart c'],
  ['but not before who is on its way', [{}, {}, {}], 'restart b', 'b'],
  ['the leader hands over last', [RAISED, DONE, DONE], 'switchover a'],
  ['or restarts, where nobody else may lead', [{}, { ...DONE, mayLead: false }], 'restart a'],
  ['the leader lowers first', [LOWERED, LOWERED, LOWERED], 'restart a'],
  ['also one that does not tell why', [{}, LOWERED], 'restart a'],
  ['then the standbys do', [DONE, LOWERED], 'restart b'],
  ['nobody is due', [DONE, DONE], undefined],
])('%s', (_, members, expected, begun) => {
  const all = members.map((more, at) => ({
    name: 'abc'.charAt(at),
    leads: at === 0,
    isVoter: at === 1,
    mayLead: true,
    startedAt: '',
    pending: {},
    ...more,
  }));
  const step = nextStep(all, ({ pending }) => pending !== undefined, begun);
  expect(step && `${step.kind} ${step.name}`).toBe(expected);
});

const STREAMING = [{ application_name: 'postgresql1', state: 'streaming' }];

test.each([
  ['the cluster is paused', { config: '{"pause":true}' }, STREAMING],
  [
    'a switchover is scheduled',
    { failover: '{"leader":"postgresql0","scheduled_at":"2100-01-01T00:00:00+00:00"}' },
    STREAMING,
  ],
  ['too few standbys are synchronous', { config: '{"synchronous_mode":true}' }, STREAMING],
  ['postgresql1 does not stream', {}, []],
  ['postgresql1 has not caught up', {}, STREAMING],
])('nobody is restarted while %s', async (why, keys, replication) => {
  const { code, session } = await runCtl('restart batman --rolling --force'.split(' '), {
    clusters: { batman: { ...BATMAN, ...keys } },
    api: ({ url }) => {
      const own = url.includes(':38008') ? { replication, xlog: { location: 9 } } : { xlog: { replayed_location: 8 } };
      return { kind: 'answered', status: 200, body: JSON.stringify({ state: 'running', ...own }) };
    },
  });
  expect([code, session.terminal.talkLines.join()]).toEqual([1, expect.stringContaining(why)]);
  expect(session.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
});
