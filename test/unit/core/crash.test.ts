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
  runningJob,
  sender,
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

const MIB = 2 ** 20;
const END = 10_000 * MIB;
const behind = (mib: number) => peer({ receivedLsn: at(END), replayedLsn: at(END - mib * MIB) });
const afterWal = (mib: number, exitedAfterCrash = false) => ({
  ...down({ redoLsn: at(END - mib * MIB) }),
  exitedAfterCrash,
});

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
    ['has more to replay than the primary', { peers: { b: behind(300) }, more: { postgres: afterWal(200) } }],
    ['has full_page_writes off', { peers: { b: peer() }, mem: { fullPageWrites: false } }],
    ['is on another timeline', { peers: { b: peer({ timeline: 2 }) } }],
    ['is a primary itself', { peers: { b: peer({ role: 'primary' }) } }],
    ['is unfit', { peers: { b: peer() }, b: { kornak: { protocol: 1, can: [], unfit: 'full' } } }],
    [
      'has another collation',
      {
        peers: { b: peer() },
        b: { kornak: { protocol: 1, can: [], concerns: [{ kind: 'collation', detail: 'version 2, not 1' }] } },
      },
    ],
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

describe('the choice between a restart and a handover', () => {
  const since = (ms: number, isBackend = true, interruptions = 0) => ({
    crash: { sinceMs: NOW_MS - ms, isBackend, interruptions },
  });
  const recovering = (mib: number) => ({
    postgres: { ...afterWal(mib), postmaster: primary().postmaster, starting: true },
    job: runningJob({ kind: 'startPrimary', settings: {} as never }),
  });
  const longRecovery = { peers: { b: behind(0) }, more: { postgres: afterWal(2_000, true) } };

  test.each([
    ['postmaster', 0, 1, 'D12'],
    ['postmaster', 2_000, 500, 'D12'],
    ['backend', 20, 0, 'D20'],
    ['backend', 2_000, 500, 'D12'],
    ['backend', 2_000, 1_990, 'D20'],
  ])('%s, %i MiB to recover, a backlog of %i MiB: %s', (killed, wal, backlog, rule) => {
    expect(crash({ peers: { b: behind(backlog) }, more: { postgres: afterWal(wal, killed === 'backend') } }).rule).toBe(
      rule,
    );
  });

  test('is repeated during the WAL check', () => {
    const more = { postgres: afterWal(2_000), job: runningJob({ kind: 'checkWal' }) };
    expect(crash({ peers: { b: behind(3_000) }, more }).plan).toMatchObject({ steps: [], probe: [{ name: 'b' }] });
    expect(crash({ peers: { b: behind(1_000) }, more }).plan.steps).toMatchObject([{ kind: 'cancelJob' }]);
  });

  test('kills a running recovery, and releases the lock only after it and a new answer', () => {
    const killed = crash({ peers: { b: behind(1_000) }, more: recovering(2_000), mem: since(9_000) });
    expect(killed).toMatchObject({ rule: 'D11', plan: { steps: [{ kind: 'fence' }] } });
    const after = { more: { postgres: afterWal(2_000) }, mem: killed.memory };
    expect(crash({ ...after, peers: { b: peer({}, NOW_MS - 100) } }).rule).toBe('D13');
    expect(crash({ ...after, peers: { b: behind(1_000) } }).rule).toBe('D12');
  });

  test('counts only the WAL that the recovery has not replayed yet', () => {
    const { job, postgres } = recovering(2_000);
    const work = { activity: 'replaying WAL', percent: 90, advancedMs: NOW_MS };
    const more = { job, postgres: { ...postgres, work } };
    expect(crash({ peers: { b: behind(1_000) }, more, mem: since(9_000) }).rule).toBe('J20');
  });

  test('gives up a short recovery only when it has proved slow', () => {
    const after = (ms: number) => crash({ peers: { b: behind(0) }, more: recovering(20), mem: since(ms) }).rule;
    expect([after(1_000), after(6_000)]).toEqual(['J20', 'D11']);
  });

  test.each<[string, Scene]>([
    ['the standby is further behind', { peers: { b: behind(3_000) } }],
    ['replication is asynchronous', { voters: [] }],
    ['it was interrupted three times in vain', { mem: since(60_000, true, 3) }],
    ['the former primary is rejoining', { mem: { ...since(60_000), formerPrimary: 'c' } }],
    ['the start was planned', { mem: {} }],
  ])('lets a long recovery continue if %s', (_, scene) => {
    expect(crash({ peers: { b: behind(0) }, more: recovering(2_000), mem: since(60_000), ...scene }).rule).toBe('J20');
  });

  test('restarts after the crash of a backend until the former primary has streamed', () => {
    const follower = decide(observation({ cluster: view({ leader: leaderKey('c') }) }), memory()).memory;
    const mem = { formerPrimary: follower.formerPrimary };
    expect(crash({ ...longRecovery, mem }).rule).toBe('D20');
    expect(crash({ ...longRecovery, mem, more: { postgres: afterWal(2_000) } }).rule).toBe('D12');
    const { formerPrimary } = crash({ mem, more: { postgres: primary({ senders: [sender('c')] }) } }).memory;
    expect(crash({ ...longRecovery, mem: { formerPrimary } }).rule).toBe('D12');
  });

  test('recognizes the former primary after an agent restart, and does not wait for one that has left', () => {
    const members = [member('a'), member('b'), member('c', { role: 'demoted', state: 'stopped' })];
    expect(crash({ ...longRecovery, cluster: { members } }).rule).toBe('D20');
    expect(crash({ ...longRecovery, mem: { formerPrimary: 'gone' } }).rule).toBe('D12');
  });
});

describe('after a restart in place', () => {
  const sync = { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true };
  const more = { lease: { ...held(), takenMs: NOW_MS - 60_000 }, postgres: primary({ sync, senders: [sender('c')] }) };
  const changesSync = (scene: Scene) =>
    crash({ more, mem: { reopenedMs: crash({}).memory.reopenedMs }, ...scene }).plan.steps.some(
      ({ kind }) => kind === 'writeSync',
    );

  test('a healthy synchronous standby keeps its place, although another connects first', () => {
    expect(changesSync({})).toBe(false);
  });

  test.each<[string, Scene]>([
    ['has not connected in five seconds', { mem: { reopenedMs: NOW_MS - 5_000 } }],
    ['does not answer', { peers: { b: unknown('refused') } }],
    ['is stopped', { b: { state: 'stopped' } }],
  ])('a standby that %s is removed', (_, scene) => expect(changesSync(scene)).toBe(true));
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
