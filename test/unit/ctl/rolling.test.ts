import { expect, test } from 'vitest';
import { nextStep, type MemberState } from '../../../src/client/operations/rolling-order.ts';
import { BATMAN } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const LOWERED = { pending: { max_connections: { old_value: '100', new_value: '90' } } };
const RAISED = { pending: { max_connections: { old_value: '90', new_value: '100' } } };
const DONE = { pending: undefined };

/** a is the leader and b is synchronous. */
test.each<[string, Partial<MemberState>[], string | undefined, string?]>([
  ['an asynchronous standby restarts first', [RAISED, RAISED, RAISED], 'restart c'],
  ['a standby that an earlier run began to restart comes first', [{}, {}, {}], 'restart b', 'b'],
  ['the leader switches over last', [RAISED, DONE, DONE], 'switchover a'],
  ['the leader restarts in place if no standby can be promoted', [{}, { ...DONE, mayLead: false }], 'restart a'],
  ['the leader restarts first for a lowered parameter', [LOWERED, LOWERED, LOWERED], 'restart a'],
  ['the leader restarts first if only a standby reports the lowered parameter', [{}, LOWERED], 'restart a'],
  ['standbys restart after the leader for a lowered parameter', [DONE, LOWERED], 'restart b'],
  ['there is no step if no member needs a restart', [DONE, DONE], undefined],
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
  ['postgresql1 is not streaming', {}, []],
  ['postgresql1 has not caught up', {}, STREAMING],
])('no member is restarted while %s', async (why, keys, replication) => {
  const replica = { xlog: { replayed_location: why.includes('caught up') ? 8 : 9 } };
  const { code, session } = await runCtl('restart batman --rolling --force'.split(' '), {
    clusters: { batman: { ...BATMAN, ...keys } },
    api: ({ url }) => {
      const own = url.includes(':38008') ? { replication, xlog: { location: 9 } } : replica;
      return { kind: 'answered', status: 200, body: JSON.stringify({ state: 'running', ...own }) };
    },
  });
  expect([code, session.terminal.talkLines.join()]).toEqual([1, expect.stringContaining(why)]);
  expect(session.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
});
