import { expect, test } from 'vitest';
import { failsafeCount, incidentsOf, signsIn } from '../../long/soak/calm/false-failovers.ts';

const LOG = [
  '2026-11-26 10:00:00,100 INFO: a takes the leader key of the new cluster event=leader.acquired rule=B54',
  '2026-11-26 10:01:00,100 INFO: etcd is unreachable event=failsafe.began rule=G10 term=7',
  '2026-11-26 10:01:05,000 INFO: a is acquiring the leader lock again after an etcd outage event=leader.acquired rule=G30 term=7',
  'no line of an agent',
  '2026-11-26 10:05:00,000 ERROR: PostgreSQL killed: the lease is over event=postgres.fenced rule=F20 term=9',
  '2026-11-26 10:05:02,500 INFO: b goes for the leader key: most advanced event=leader.acquired rule=R60 timeline=2',
  '2026-11-26 10:05:03,000 INFO: b is primary event=postgres.promoted rule=R70',
].join('\n');
const SINCE_MS = Date.parse('2026-11-26T10:00:30.000');

test('events from before the soak are ignored', () => {
  expect(signsIn('a', LOG, SINCE_MS).map(({ text }) => text.split(' ')[0])).toEqual([
    'leader.acquired',
    'postgres.fenced',
    'leader.acquired',
    'postgres.promoted',
  ]);
});

test('reacquiring the lock is no failover, and a fence with its consequences is one', () => {
  const incidents = incidentsOf(signsIn('a', LOG, SINCE_MS));
  expect(incidents.map(({ isFailover, signs }) => [isFailover, signs.length])).toEqual([
    [false, 1],
    [true, 3],
  ]);
});

test('events of several members are sorted by time', () => {
  const lines = LOG.split('\n');
  const early = lines.slice(4, 5).join('');
  const late = lines.slice(6).join('');
  const signs = [...signsIn('b', late, SINCE_MS), ...signsIn('a', early, SINCE_MS)];
  expect(incidentsOf(signs)[0]?.signs.map(({ member }) => member)).toEqual(['a', 'b']);
});

test('activations of failsafe mode are counted', () => {
  expect(failsafeCount('a', LOG, SINCE_MS)).toBe(1);
});
