// A crashed primary is either restarted in place, or replaced by a standby that has every acknowledged commit.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView, Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation, PeerStatus } from '../../../src/core/model/observation.ts';
import { type Seen, seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  primary,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const REWINDABLE = { synchronous_mode: true, postgresql: { use_pg_rewind: true } };

function peer(more: Partial<PeerStatus> = {}, atMs = NOW_MS): Seen<PeerStatus> {
  const positions = { receivedLsn: at(1000), replayedLsn: at(1000), location: undefined };
  return seen(
    { role: 'replica', state: 'running', timeline: 1, tags: {}, watchdogFailed: false, ...positions, ...more },
    atMs,
  );
}

function patroni(name: string): Member {
  const { kornak: _, ...data } = memberData();
  return { ...member(name), data };
}

interface Scene {
  readonly voters?: readonly string[];
  readonly quorum?: number;
  readonly peers?: Readonly<Record<string, Seen<PeerStatus>>>;
  readonly config?: Record<string, unknown>;
  readonly b?: Partial<MemberData>;
  readonly mem?: Partial<Memory>;
  readonly more?: Partial<Omit<Observation, 'cluster'>>;
  readonly cluster?: Partial<ClusterView>;
}

function crash({ voters = ['b'], quorum = 0, peers = {}, config = REWINDABLE, b = {}, mem, more, cluster }: Scene) {
  const obs = observation({
    postgres: down(),
    lease: held(),
    peers: new Map(Object.entries(peers)),
    cluster: view({
      leader: leaderKey('a'),
      sync: { value: syncOf('a', voters, quorum), revision: 30 },
      config: configKey(config),
      members: [member('a', { role: 'primary' }), member('b', b), member('c')],
      ...cluster,
    }),
    ...more,
  });
  const led = { role: 'primary', servingTerm: 10, goneMs: NOW_MS - 20, synchronousCommit: 'on' } as const;
  return decide(obs, memory({ ...led, ...mem }));
}

describe('a crashed primary with a synchronous standby', () => {
  test('requests the status of the standby at once', () => {
    const { rule, plan } = crash({});
    expect(rule).toBe('D13');
    expect(plan.probe.map(({ name }) => name)).toEqual(['b']);
  });

  test('requests it even while leftover processes are exiting', () => {
    const postgres = down();
    const { rule, plan } = crash({
      more: { postgres: { ...postgres, health: { ...postgres.health, leftovers: 3 } } },
    });
    expect(rule).toBe('H10');
    expect(plan.probe.map(({ name }) => name)).toEqual(['b']);
  });

  test('releases the leader lock once the standby has answered', () => {
    const { rule, plan, events } = crash({ peers: { b: peer() } });
    expect(rule).toBe('D12');
    expect(plan.steps).toMatchObject([{ kind: 'releaseKey', term: 10, member: { state: 'stopped' } }]);
    expect(events.map(({ kind }) => kind)).toEqual(['postgres.crashed', 'leader.released']);
  });

  test('stays out of the election only briefly, because the standby may decline (seed 15)', () => {
    const asideMs = crash({ peers: { b: peer() } }).memory.standAsideUntilMs - NOW_MS;
    expect(asideMs).toBeGreaterThan(1_000);
    expect(asideMs).toBeLessThanOrEqual(2_000);
  });

  test('does not shorten an existing period of staying out of the election', () => {
    const mem = { standAsideUntilMs: NOW_MS + 30_000 };
    expect(crash({ peers: { b: peer() }, mem }).memory.standAsideUntilMs).toBe(NOW_MS + 30_000);
  });

  test('needs enough standbys for an election in quorum mode', () => {
    const quorum = { voters: ['b', 'c'], quorum: 1 };
    expect(crash({ ...quorum, peers: { b: peer(), c: unknown('refused') } }).rule).toBe('D20');
    expect(crash({ ...quorum, peers: { b: peer() } }).rule).toBe('D13');
    expect(crash({ ...quorum, peers: { b: peer(), c: peer() } }).rule).toBe('D12');
  });

  test('counts a nofailover standby as a voter, but does not hand over to it alone', () => {
    const nofailover = { nofailover: true };
    const quorum = { voters: ['b', 'c'], quorum: 1 };
    expect(crash({ ...quorum, peers: { b: peer({ tags: nofailover }), c: peer() } }).rule).toBe('D12');
    expect(crash({ peers: { b: peer({ tags: nofailover }) } }).rule).toBe('D20');
  });

  test.each<[string, Scene]>([
    ['does not answer', { peers: { b: unknown('refused') } }],
    ['has not answered in time', { mem: { goneMs: NOW_MS - 1_000 } }],
    ['answered only before the crash', { peers: { b: peer({}, NOW_MS - 2_000) }, mem: { goneMs: NOW_MS - 1_000 } }],
    ['has a lot of WAL to replay', { peers: { b: peer({ receivedLsn: at(1000 + 17 * 2 ** 20) }) } }],
    ['is on another timeline', { peers: { b: peer({ timeline: 2 }) } }],
    ['is a primary itself', { peers: { b: peer({ role: 'primary' }) } }],
    ['is unfit', { peers: { b: peer() }, b: { kornak: { protocol: 1, can: ['pledge'], unfit: 'full' } } }],
    ['has a failed watchdog', { peers: { b: peer({ watchdogFailed: true }) } }],
    ['is a Patroni member', { peers: { b: peer() }, cluster: { members: [member('a'), patroni('b')] } }],
    [
      'could not be followed without a new base backup',
      { peers: { b: peer() }, more: { postgres: down({ rewindable: false }) } },
    ],
    ['was not waited for by commits', { peers: { b: peer() }, mem: { synchronousCommit: 'local' } }],
    [
      'is uncertain because a write to /sync is unanswered',
      { peers: { b: peer() }, more: { unsettled: new Set(['sync'] as const) } },
    ],
    [
      'may not take over because of the configuration',
      { peers: { b: peer() }, config: { ...REWINDABLE, kornak: { failover_on_crash: false } } },
    ],
    ['is asynchronous', { voters: [], peers: { b: peer() } }],
  ])('is restarted in place if the standby %s', (_, scene) => {
    const { rule } = crash(scene);
    expect(['D20', 'P05']).toContain(rule);
  });

  test('with primary_start_timeout 0 releases the lock if any member could lead', () => {
    const { rule } = crash({ peers: { b: peer() }, config: { ...REWINDABLE, primary_start_timeout: 0 } });
    expect(rule).toBe('D20');
  });
});

describe('a stopped primary whose lease has not expired', () => {
  const successor = { sync: { value: syncOf('b', ['a']), revision: 90 } };
  const switchover = { candidate: 'b', revision: 0, startedMs: 0, stoppedMs: NOW_MS - 60_000 } as Memory['switchover'];

  test.each<[string, Scene]>([
    ['another member holds the lock', { cluster: { ...successor, leader: { ...leaderKey('b'), term: 90 } } }],
    ['another member has held the lock', { cluster: { ...successor, leader: undefined } }],
    [
      'the lock was taken during a switchover',
      { cluster: { ...successor, leader: { ...leaderKey('b'), term: 90 } }, mem: { switchover } },
    ],
  ])('is not started again if %s', (_, scene) => {
    const { rule, plan } = crash(scene);
    expect(plan.steps.map(({ kind }) => kind)).toEqual(['abandonLease']);
    expect(rule).toBe('F35');
  });

  test('repeats a release with an unknown outcome instead of reporting a loss', () => {
    const { rule } = crash({ cluster: { leader: undefined }, more: { unsettled: new Set(['release'] as const) } });
    expect(rule).toBe('L15');
  });

  test('restarts with its last synchronous standbys if etcd has gone back to an earlier term', () => {
    const cluster = { ...successor, leader: undefined, revision: held().term - 1 };
    const { plan } = crash({ cluster, mem: { syncNamesSeen: 'c' } });
    expect(plan.steps).toMatchObject([{ job: { kind: 'startPrimary', settings: { syncNames: 'c' } } }]);
  });
});

test('synchronous_commit is remembered after the primary has stopped answering', () => {
  const serving = observation({ postgres: primary(), lease: held(), cluster: view({ leader: leaderKey('a') }) });
  const { memory: before } = decide(serving, memory());
  const { memory: after } = decide(observation({ postgres: down(), lease: held() }), before);
  expect([before.goneMs, after.synchronousCommit, after.goneMs]).toEqual([undefined, 'on', NOW_MS]);
});
