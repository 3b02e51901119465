// Who may lead, and which positions an election counts. This member is a, and its WAL ends at 1000.
import { describe, expect, test } from 'vitest';
import { contenders, probedPosition, type RaceInput } from '../../../../src/core/election/contenders.ts';
import { type Candidate, elect } from '../../../../src/core/election/election.ts';
import type { ClusterView, MemberData } from '../../../../src/core/model/cluster.ts';
import { seen, unknown } from '../../../../src/core/model/seen.ts';
import { at, member, NOW_MS, patroniMember, peerStatus, syncOf, view, voteOf } from '../../../support/core-builders.ts';

const self = { name: 'a', tags: {}, position: { timeline: 1, lsn: at(1000) } };
const INPUT = { peers: new Map(), maximumLagBytes: 100, checkTimeline: false, self };
const own = voteOf('a', 1000);

function result(keys: Partial<ClusterView>, more: Partial<Candidate> = {}, peers: RaceInput['peers'] = new Map()) {
  const cluster = view({ votes: [own], ...keys });
  const field = contenders({ ...INPUT, view: cluster, peers });
  const me = { ...self, priority: 1, field, expected: [], unasked: [], named: undefined, leaving: undefined, ...more };
  return elect(cluster, me, { votesOver: false, turnsOver: () => 0 }).kind;
}

describe('an election that needs two votes', () => {
  const sync = { value: syncOf('old', ['a', 'b'], 1), revision: 7 };

  test('counts only members in /sync', () => {
    expect(['b', 'c'].map((name) => result({ sync, votes: [own, voteOf(name, 900)] }))).toEqual(['take', 'no']);
  });

  test("counts a Patroni member's answer, but not the older position in its key", () => {
    const keys = { sync, members: [member('a'), patroniMember('b', { xlogLocation: at(900) })] };
    expect(result(keys, {}, new Map([['b', seen(peerStatus(), NOW_MS)]]))).toBe('take');
    expect(result(keys)).toBe('no');
  });

  test("waits for this member's own vote", () => {
    expect(result({ sync, votes: [voteOf('b', 900)] })).toBe('wait');
  });

  test('makes a named candidate wait only for the votes that it needs', () => {
    const named = { named: 'a', expected: ['b', 'old'] };
    expect([[own], [own, voteOf('b', 900)]].map((votes) => result({ sync, votes }, named))).toEqual(['wait', 'take']);
  });
});

test('a leader that is switched away from goes first only with more WAL', () => {
  const members = [member('a'), member('b', { tags: { failover_priority: 9 } })];
  const results = [1000, 1001].map((lsn) => result({ members, votes: [own, voteOf('b', lsn)] }, { leaving: 'b' }));
  expect(results).toEqual(['take', 'wait']);
});

test("a tie goes to the last leader's site, and then to the name", () => {
  const status = { ...view().status, currentSite: 'east' };
  const from = (site: string) =>
    result({
      status,
      members: [member('b', { site: 'east' }), member('a', { site })],
      votes: [own, voteOf('b', 1000)],
    });
  expect(['west', 'east'].map(from)).toEqual(['wait', 'take']);
});

describe('whether another member may lead', () => {
  type Given = Partial<RaceInput> & { data?: Partial<MemberData>; keys?: Partial<ClusterView> };
  const history = { value: [{ ...self.position, reason: '' }], revision: 5 };
  const last = { value: { name: 'c', term: 10, ...self.position, final: false }, revision: 20 };
  const failsafe = (name: string) => ({ value: { [name]: 'http://host' }, revision: 5 });
  const lagging = { xlogLocation: at(899) };

  test.each<[string, Given, boolean]>([
    ['lags by maximum_lag_on_failover', { data: { xlogLocation: at(900) } }, true],
    ['lags by more', { data: lagging }, false],
    [
      'lags, but an operator named it',
      { data: lagging, keys: { failover: { value: { candidate: 'b' }, revision: 9 } } },
      true,
    ],
    ['is stopped', { data: { state: 'stopped' } }, false],
    ['does not answer', { peers: new Map([['b', unknown('refused')]]) }, false],
    ['is still comparing its WAL', { data: { kornak: { protocol: 1, can: [], wal: { state: 'unverified' } } } }, true],
    ['is on an old timeline', { keys: { history } }, true],
    ['is on an old timeline, with check_timeline', { keys: { history }, checkTimeline: true }, false],
    ['is on the newest timeline, with check_timeline', { checkTimeline: true }, true],
    ['is in /failsafe', { keys: { failsafe: failsafe('b') } }, true],
    ['is not in /failsafe', { keys: { failsafe: failsafe('c') } }, false],
  ])('if it %s', (_, { data, keys, ...input }, mayLead) => {
    const cluster = view({ members: [member('b', { xlogLocation: at(1000), ...data })], last, ...keys });
    const other = contenders({ ...INPUT, view: cluster, ...input }).find(({ name }) => name === 'b');
    expect(other?.rank !== undefined).toBe(mayLead);
  });
});

test.each([{ timeline: undefined }, { timeline: 0 }, { receivedLsn: at(0), replayedLsn: at(0) }])(
  'a status with %o has no position, so it cannot count as behind',
  (status) => {
    expect(probedPosition(peerStatus(status))).toBeUndefined();
  },
);

test('a restarted standby counts with the WAL that it has replayed', () => {
  for (const receivedLsn of [undefined, at(500)])
    expect(probedPosition(peerStatus({ receivedLsn }))).toEqual(self.position);
});
