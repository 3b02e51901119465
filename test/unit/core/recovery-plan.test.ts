import { describe, expect, test } from 'vitest';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import { recoveryAdvice } from '../../../src/core/explain/recovery-advice.ts';
import { planRecovery, type RecoveryFacts } from '../../../src/core/explain/recovery-plan.ts';
import type { WalState } from '../../../src/core/model/wal-report.ts';
import { at, configKey, leaderKey, member, SYSTEM_ID, syncOf, view } from '../../support/core-builders.ts';

function facts(name: string, lsn: number, more: Partial<RecoveryFacts> = {}): RecoveryFacts {
  return {
    name,
    systemId: SYSTEM_ID,
    server: 'standby',
    controlState: 'in archive recovery',
    position: { timeline: 1, lsn: at(lsn) },
    isExact: true,
    wasPrimary: false,
    priority: 1,
    neverLeader: undefined,
    why: 'waiting',
    ...more,
  };
}

const sync = (quorum = 0) => ({ value: syncOf('a', ['b', 'c'], quorum), revision: 30 });
const last = (final: boolean) => ({
  value: { name: 'a', term: 10, timeline: 1, lsn: at(1000), final },
  revision: 11,
});

describe('the safe winner after an outage', () => {
  test('is the best synchronous member, if enough of them answer', () => {
    const plan = planRecovery([facts('b', 900), facts('c', 1000), facts('d', 2000)], view({ sync: sync(1) }));
    expect(plan.winner).toBe('c');
  });

  test('is undefined while too few synchronous members answer, and the missing ones are named', () => {
    const plan = planRecovery([facts('c', 1000), facts('d', 2000)], view({ sync: sync(1) }));
    expect(plan).toMatchObject({ winner: undefined, missing: '1 more of a, b', fallback: { name: 'd' } });
  });

  test('is the leader in /sync, even alone', () => {
    expect(planRecovery([facts('a', 1000)], view({ sync: sync(1) })).winner).toBe('a');
  });

  test('cannot be determined from a stopped standby, whose WAL may extend beyond pg_control', () => {
    const plan = planRecovery([facts('b', 900, { isExact: false, server: 'down' })], view({ sync: sync() }));
    expect(plan.winner).toBeUndefined();
    expect(plan.missing).toContain('PostgreSQL running on b');
  });

  test.each([true, false])('is reported as excluded if it is not in /failsafe, with failsafe_mode %s', (isOn) => {
    const failsafe = { value: { a: 'http://a' }, revision: 12 };
    const config = configKey({ failsafe_mode: isOn });
    const whole = planRecovery([facts('b', 1000)], view({ last: last(true), config, failsafe }));
    const behind = planRecovery([facts('b', 900)], view({ last: last(false), config, failsafe }));
    for (const reported of [whole.why, behind.fallback?.price]) expect(reported).toContain('b is not in /failsafe (a)');
  });

  test('is the last leader without synchronous replication', () => {
    const plan = planRecovery([facts('a', 1000), facts('b', 1000)], view({ last: last(false) }));
    expect(plan).toMatchObject({ winner: 'a', why: 'a was the last leader, so no member has more WAL' });
  });

  test('is not the last leader if its data was restored to an earlier state', () => {
    const end = 900_000_000;
    const reported = { value: { ...last(false).value, lsn: at(end) }, revision: 11 };
    const status = { ...view().status, optime: at(end) };
    const back = [facts('a', end - 100_000_000), facts('b', end - 1_000)];
    expect(planRecovery(back, view({ last: reported, status }))).toMatchObject({
      winner: undefined,
      fallback: { name: 'b' },
    });
    expect(planRecovery(back, view({ last: reported, status, sync: sync(2) })).winner).toBeUndefined();
    expect(planRecovery(back.slice(0, 1), view({ last: reported, status, sync: sync() })).winner).toBeUndefined();
    expect(planRecovery([facts('a', end - 8_192)], view({ last: reported, status })).winner).toBe('a');
  });

  test('is a member that has all WAL up to a clean shutdown', () => {
    expect(planRecovery([facts('b', 1000)], view({ last: last(true) })).winner).toBe('b');
    expect(planRecovery([facts('b', 999)], view({ last: last(true) })).winner).toBeUndefined();
  });

  test('is otherwise undefined, and the possible loss is reported', () => {
    const plan = planRecovery([facts('b', 700)], view({ last: last(false) }));
    expect(plan).toMatchObject({ winner: undefined, missing: 'a', fallback: { name: 'b' } });
    expect(plan.fallback?.price).toContain('at least 300 bytes');
  });

  test('is never a member with another cluster’s data, no data or a nofailover tag', () => {
    const all = [
      facts('a', 9000, { systemId: '1' }),
      facts('b', 8000, { position: undefined }),
      facts('c', 7000, { neverLeader: 'tagged nofailover' }),
    ];
    expect(planRecovery(all, view({ last: last(false) })).why).toBe(
      'no reachable member has data and is eligible to become the leader',
    );
  });

  test('is the running primary, if there is one', () => {
    expect(planRecovery([facts('b', 1000, { server: 'primary' })], view()).why).toContain('no recovery is needed');
  });

  test.each([
    { mode: 'synchronous', more: { sync: sync() } },
    { mode: 'asynchronous', more: {} },
  ])('is not a primary that was replaced in maintenance mode and is still running, $mode', ({ more }) => {
    const term = { value: { name: 'b', timeline: 2, from: { timeline: 1, lsn: at(900) } }, revision: 20 };
    const plan = planRecovery([facts('a', 1000, { server: 'primary' })], view({ term, ...more }));
    expect(plan).toMatchObject({ winner: undefined, fallback: { name: 'a' } });
  });

  test('is not a primary with the data of another cluster', () => {
    expect(planRecovery([facts('a', 1000, { server: 'primary', systemId: '1' })], view()).winner).toBeUndefined();
  });

  test.each([1, 2])(
    'is not the last Kornak leader, now on timeline %i, if a Patroni member has led since',
    (timeline) => {
      const history = { value: [{ timeline: 1, lsn: at(1000), reason: 'r' }], revision: 40 };
      const status = { ...view().status, optime: at(5000) };
      const plan = planRecovery(
        [facts('a', 1000, { position: { timeline, lsn: at(1000) } })],
        view({ last: last(false), history, status }),
      );
      expect(plan).toMatchObject({ winner: undefined, missing: 'a Patroni member', fallback: { name: 'a' } });
    },
  );

  test('is undefined without etcd, because even the newest primary that answers may have been replaced', () => {
    const old = facts('b', 5000, { wasPrimary: true, server: 'primary' });
    const one = facts('a', 1000, { wasPrimary: true, position: { timeline: 2, lsn: at(1000) } });
    expect(planRecovery([old, one], undefined)).toMatchObject({ winner: undefined, fallback: { name: 'a' } });
    expect(planRecovery([facts('b', 5000)], undefined)).toMatchObject({ winner: undefined, fallback: { name: 'b' } });
  });
});

describe('the advice', () => {
  const lost = member('a', { kornak: { protocol: 1, can: [], concerns: [{ kind: 'files', detail: 'base is gone' }] } });
  const stopped = facts('a', 1000, { server: 'down', isExact: false });
  const tagged = facts('b', 1000, { neverLeader: 'tagged nofailover' });

  function advised(all: readonly RecoveryFacts[], members = [lost]) {
    const cluster = view({ sync: sync(), members });
    const plan = planRecovery(all, cluster);
    return { winner: plan.winner, ...recoveryAdvice(plan, all, cluster) };
  }

  test('prefers an intact member to the last leader if that has lost files', () => {
    expect(advised([stopped, facts('b', 900)])).toEqual({ winner: 'b', kind: 'promote', member: 'b' });
  });

  test('names the tag that keeps the only intact member from leading', () => {
    for (const all of [[tagged], [stopped, tagged]]) expect(advised(all)).toEqual({ kind: 'untag', member: 'b' });
  });

  test('states what that member may lack, and leaves the tag alone while there is a leader', () => {
    const cluster = view({ last: last(false), term: { value: { name: 'a', timeline: 1 }, revision: 10 } });
    const behind = [{ ...tagged, position: { timeline: 1, lsn: at(900) } }];
    const plan = planRecovery(behind, cluster);
    expect(plan).toMatchObject({ missing: 'a', tagged: { name: 'b', price: expect.stringContaining('100 bytes') } });
    expect(recoveryAdvice(plan, behind, { ...cluster, leader: leaderKey('a') })).toBeUndefined();
  });

  test('names that tag too while the primary still runs without its files', () => {
    const all = [facts('a', 1000, { server: 'primary' }), tagged];
    const adviceWith = (members: (typeof lost)[]) => {
      const cluster = view({ sync: sync(), members, leader: leaderKey('a') });
      return recoveryAdvice(planRecovery(all, cluster), all, cluster);
    };
    expect([adviceWith([lost]), adviceWith([member('a')])]).toEqual([{ kind: 'untag', member: 'b' }, undefined]);
  });

  test('never calls a member that has lost files safe, but offers it as the last resort', () => {
    const empty = ['b', 'c'].map((name) => facts(name, 0, { server: 'no data', position: undefined }));
    expect(advised([stopped, ...empty])).toEqual({ winner: undefined, kind: 'promote', member: 'a' });
  });

  const reporting = (state: WalState) => member('a', { kornak: { protocol: 1, can: [], wal: { state } } });
  const farAhead = { last: { ...last(false), value: { ...last(false).value, lsn: at(900_000_000) } } };

  test.each([
    ['has lost files', stopped, { members: [lost] }],
    ['has lost WAL', { ...stopped, walProblem: 'lost' }, { members: [reporting('lost')] }],
    ['lacks confirmed WAL', facts('a', 900, { walProblem: 'incomplete' }), { members: [reporting('incomplete')] }],
    ['is far behind its own last position', facts('a', 1000), farAhead],
  ])('is to bring the others back if the last leader %s', (_, own, more) => {
    const cluster = view({ sync: sync(), last: last(false), ...more });
    const plan = planRecovery([own], cluster);
    expect(plan).toMatchObject({ winner: undefined, missing: 'b, c', fallback: { name: 'a' } });
    expect(recoveryAdvice(plan, [own], cluster)).toEqual({ kind: 'await', member: 'a' });
  });

  test('in the reason for an outage is no failover to a last leader that lacks its own WAL', () => {
    const members = [{ ...reporting('incomplete'), data: { ...reporting('incomplete').data, xlogLocation: at(900) } }];
    const { hint } = whyNoPrimary(view({ sync: sync(), last: last(false), members })) ?? {};
    expect(hint).toContain('recover --plan');
    expect(hint).not.toContain('failover');
  });

  test('knows absent members without /sync, names each once, and leaves out those that have lost files too', () => {
    const status = { ...view().status, retainSlots: ['a', 'db_2', 'db_3', 'e'] };
    const cluster = view({ status, members: [lost, { ...lost, name: 'e' }] });
    expect(planRecovery([stopped], cluster, ['db-2']).missing).toBe('db-2, db_3');
  });

  test('is still a failover to a replica that only lags behind an absent leader', () => {
    const all = [facts('b', 900)];
    const cluster = view({ ...farAhead, members: [member('b')] });
    expect(recoveryAdvice(planRecovery(all, cluster, ['a']), all, cluster)).toEqual({ kind: 'promote', member: 'b' });
  });

  test('is no failover to a server that is down for another reason, because that would be refused', () => {
    expect(advised([stopped], [member('a')])).toEqual({ winner: 'a', kind: 'start', member: 'a' });
  });
});

function adviceFor(all: readonly RecoveryFacts[], cluster = view({ sync: sync() })) {
  const plan = planRecovery(all, cluster);
  return { winner: plan.winner, ...recoveryAdvice(plan, all, cluster) };
}

test('an old copy of the last leader is not advised while only a tag excludes an intact standby', () => {
  const end = 900_000_000;
  const reported = { value: { ...last(false).value, lsn: at(end) }, revision: 11 };
  const cluster = view({ sync: sync(), last: reported, status: { ...view().status, optime: at(end) } });
  const all = [facts('a', 1000), facts('b', end, { neverLeader: 'it is tagged nofailover' })];
  expect(adviceFor(all, cluster)).toMatchObject({ kind: 'untag', member: 'b' });
});

describe('a standby that has replayed its WAL and accepts no connections', () => {
  const closed = { server: 'starting', isExact: false, promoteCommand: 'pg_ctl promote' };

  test('is promoted by hand if it is synchronous, whatever the lower bounds of the others are', () => {
    const all = [facts('b', 900, closed), facts('d', 1000, closed)];
    expect(adviceFor(all)).toEqual({ winner: 'b', kind: 'open', member: 'b' });
  });

  test('yields to a synchronous standby that is open', () => {
    expect(adviceFor([facts('b', 1000, closed), facts('c', 900)])).toEqual({
      winner: 'c',
      kind: 'promote',
      member: 'c',
    });
  });

  test('must be compared with the other voters in quorum mode', () => {
    const cluster = view({ sync: sync(1) });
    const all = [facts('b', 900, closed), facts('c', 1000)];
    expect(planRecovery(all, cluster)).toMatchObject({ winner: undefined, rivals: ['c', 'b'] });
    expect(adviceFor(all, cluster).kind).toBe('compare');
  });

  test('is no safe candidate if it is asynchronous', () => {
    expect(adviceFor([facts('d', 900, closed)])).toEqual({ winner: undefined, kind: 'open', member: 'd' });
  });

  test.each([
    ['holds the lock', { leader: leaderKey('a') }],
    ['may run unguarded', { unguarded: [{ name: 'a', term: 10, revision: 8 }] }],
  ])('is not promoted by hand while another member %s', (_, more) => {
    expect(adviceFor([facts('b', 900, closed)], view({ sync: sync(), ...more })).kind).toBe('start');
  });
});
