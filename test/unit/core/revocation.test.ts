// Revoking the term of an unresponsive leader (docs/internals/safety.md): when its synchronous standbys suspect it, what
// they do, and what ends the suspicion. Titles name the rule, or a finding (F…) from test/tables/safety-findings.md.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView, Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { LeaderSigns, Rearm } from '../../../src/core/model/leader-signs.ts';
import type { StandbyStatus } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Suspicion } from '../../../src/core/model/memory/election.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  config,
  configKey,
  held,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  voteOf,
  primary,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const kornak = { protocol: 1, can: [] };

const voter = (name: string, data: Partial<MemberData> = {}): Member => member(name, { kornak, ...data });

function ofPatroni(name: string, role: string): Member {
  const { kornak: _, ...data } = memberData({ role });
  return { ...member(name), data };
}

function leaderOf(data: Partial<MemberData> = {}): Member {
  return member('b', { role: 'primary', kornak: { ...kornak, synchronousCommit: 'on' }, ...data });
}

/** `b` leads with quorum 1 among `a` (this member) and `c`. */
function led(more: Partial<ClusterView> = {}): ClusterView {
  return view({
    leader: leaderKey('b'),
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    members: [voter('a'), leaderOf(), voter('c')],
    sync: { value: syncOf('b', ['a', 'c'], 1), revision: 20 },
    ...more,
  });
}

/** Commits wait for this member alone. */
const alone: Partial<ClusterView> = { sync: { value: syncOf('b', ['a'], 0), revision: 20 } };

/** All evidence says that the leader is dead: no heartbeat for a second, no answer from PostgreSQL, and no lease renewal. */
function silent(more: Partial<LeaderSigns> = {}): LeaderSigns {
  return {
    term: 10,
    beat: { atMs: NOW_MS - 1_000, renewMs: 1_000 },
    said: 'leads',
    link: 'open',
    postgres: { kind: 'silent', askedMs: NOW_MS - 600 },
    lease: { askedMs: NOW_MS - 50, minAgeMs: 1_300 },
    ...more,
  };
}

/** The leader is silent, and an etcd election has reset its lease of three seconds. */
function rearmed(rearm: Partial<Rearm> & Pick<Rearm, 'sinceMs'>): LeaderSigns {
  return silent({
    lease: {
      askedMs: NOW_MS - 50,
      minAgeMs: 0,
      rearm: { grantedMs: 3_000, outageSinceMs: rearm.sinceMs - 700, ...rearm },
    },
  });
}

/** The leader's host refuses connections. */
function refused(more: Partial<LeaderSigns> = {}): LeaderSigns {
  return silent({
    beat: { atMs: NOW_MS - 300, renewMs: 1_000 },
    link: 'refused',
    postgres: { kind: 'refused', askedMs: NOW_MS - 20 },
    ...more,
  });
}

const upstream = { host: 'b', port: 5432 };

function streaming(lastMessageAgeMs: number | undefined = 5_000): Partial<StandbyStatus> {
  const receiver = { status: 'streaming', upstream, slot: 'a', timeline: 1, lastMessageAgeMs };
  return { upstream, receiverRuns: true, receiver };
}

interface Scene {
  readonly cluster?: ClusterView;
  readonly signs?: LeaderSigns | undefined;
  readonly status?: Partial<StandbyStatus>;
  readonly more?: Partial<Omit<Observation, 'cluster'>>;
  readonly mem?: Partial<Memory>;
}

function run(scene: Scene): Decision {
  const { cluster = led(), status = streaming(), more, mem } = scene;
  const signs = 'signs' in scene ? scene.signs : silent();
  const obs = observation({ postgres: standby(status), cluster, leaderSigns: signs, ...more });
  return decide(obs, memory({ isCutOff: false, role: 'replica', startedFollowing: 'b', ...mem }));
}

const suspicion: Suspicion = {
  leader: 'b',
  term: 10,
  sinceMs: NOW_MS - 200,
  heardMs: NOW_MS - 1_000,
  isAtOnce: false,
  why: 'b is silent',
};
/** The leader is suspected, and this member has stopped its WAL receiver. */
const cutOff: Partial<Scene> = { status: {}, mem: { suspicion, isCutOff: true } };

function takesKey({ plan }: Decision) {
  const step = plan.steps[0];
  return step?.kind === 'takeKey' ? step.takeOver : undefined;
}

describe('with a pause_tolerance of 5 s', () => {
  const raw = { synchronous_mode: true, kornak: { pause_tolerance: 5 } };
  const suspicionAfter = (silentMs: number, leader: Partial<MemberData> = {}) =>
    run({
      cluster: led({ config: configKey(raw), members: [voter('a'), leaderOf(leader), voter('c')] }),
      status: streaming(silentMs),
      signs: silent({
        link: 'silent',
        beat: { atMs: NOW_MS - silentMs, renewMs: 1_000 },
        lease: { askedMs: NOW_MS - 50, minAgeMs: silentMs },
      }),
    }).memory.suspicion;

  test('a silent leader is suspected only after the pause and the time to reconnect', () => {
    expect(suspicionAfter(6_900)).toBeUndefined();
    expect(suspicionAfter(7_000)).toMatchObject({ heardMs: NOW_MS - 7_000, isSilent: true });
  });

  test('the same holds during a planned stop', () => {
    expect(suspicionAfter(6_900, { state: 'stopping' })).toBeUndefined();
    expect(suspicionAfter(7_000, { state: 'stopping' })).toBeDefined();
  });

  test('a leader whose processes were killed is suspected at once', () => {
    expect(run({ cluster: led({ config: configKey(raw) }), signs: refused(), status: { upstream } }).rule).toBe('V10');
  });
});

describe('V07: a synchronous standby suspects a silent leader', () => {
  const own = { receivedLsn: at(1_000), replayedLsn: at(1_000) };
  const doubt = { ...suspicion, isSilent: true, sinceMs: NOW_MS - 50 };
  /** `c` is outside /sync, and is ahead unless `data` says otherwise. */
  const scene = (data: Partial<MemberData> = {}, mem: Partial<Memory> = {}, status = {}): Scene => ({
    cluster: led({
      ...alone,
      members: [voter('a'), leaderOf(), voter('c', { timeline: 1, receiveLsn: at(2_000), ...data })],
    }),
    status: { ...own, ...status },
    mem: { suspicion: doubt, isCutOff: true, streamingPeers: { term: 10, names: ['c'] }, ...mem },
  });
  function fetching(agoMs: number, received: number): Scene {
    const catchUp = { source: 'c', lsn: at(2_000), sinceMs: NOW_MS - agoMs };
    return scene(
      {},
      { isCutOff: false, suspicion: { ...doubt, catchUp } },
      { ...streaming(0), receivedLsn: at(received) },
    );
  }

  test('it publishes that, and gives the other replica a moment to disconnect', () => {
    const connected = { replicationState: 'streaming', receiveLsn: at(900) };
    expect(run(scene(connected))).toMatchObject({
      rule: 'V07',
      plan: { steps: [], publish: { kornak: { suspects: 10 } } },
    });
    expect(run(scene(connected, { suspicion: { ...doubt, sinceMs: NOW_MS - 200 } })).rule).toBe('V30');
  });

  test("it streams from a replica that is ahead, whose WAL is no sign of the leader's life", () => {
    expect(run(scene()).plan.steps).toMatchObject([
      { job: { kind: 'follow', follow: { member: 'c', slot: undefined } } },
    ]);
    expect(run(fetching(100, 1_500))).toMatchObject({ rule: 'V07', plan: { steps: [] } });
  });

  test('it returns to a leader that resumes meanwhile, also after a restart of the agent', () => {
    const it = fetching(100, 1_500);
    const status = { ...it.status, upstream: { host: 'c', port: 5432 } };
    const cluster = led({ ...alone, members: [voter('a'), leaderOf({ timeline: 1 }), voter('c')] });
    const signs = silent({ beat: { atMs: NOW_MS, renewMs: 1_000 } });
    for (const mem of [it.mem ?? {}, {}])
      expect(run({ cluster, status, signs, mem }).plan.steps).toMatchObject([{ job: { follow: { member: 'b' } } }]);
  });

  test('it disconnects again once it has caught up, or the time is over', () => {
    for (const it of [fetching(100, 2_000), fetching(750, 1_500)])
      expect(run(it)).toMatchObject({ rule: 'V10', events: [] });
  });

  test.for<[string, Scene]>([
    ['the replica is level', scene({ receiveLsn: at(1_000) })],
    ['the replica did not stream in this term', scene({}, { streamingPeers: { term: 9, names: ['c'] } })],
    ['the replica is far ahead', scene({ receiveLsn: at(100_000_000) })],
    ['the replica is on another timeline', scene({ timeline: 2 })],
    ['it has much to replay', scene({ receiveLsn: at(9_001_000) }, {}, { receivedLsn: at(9_000_000) })],
    ['it may have voted', scene({}, { vote: { term: 10, position: { timeline: 1, lsn: at(1_000) } } })],
  ])('it fetches nothing if %s', ([, it]) => {
    expect(run(it).rule).toBe('V30');
  });
});

describe('R12: a replica outside /sync', () => {
  const scene = (suspects: number, more: Scene = {}): Scene => ({
    cluster: led({
      sync: { value: syncOf('b', ['c'], 0), revision: 20 },
      members: [voter('a'), leaderOf({ timeline: 1 }), voter('c', { kornak: { ...kornak, suspects } })],
    }),
    signs: undefined,
    ...more,
  });

  test('disconnects from a suspected leader, and stays disconnected', () => {
    expect(run(scene(10))).toMatchObject({ rule: 'R12', plan: { steps: [{ job: { kind: 'cutOff' } }] } });
    expect(run(scene(10, { status: {} }))).toMatchObject({ rule: 'R12', plan: { steps: [] } });
  });

  test('keeps streaming while WAL arrives, or if the suspicion is about another term', () => {
    expect(run(scene(10, { status: streaming(50) })).rule).not.toBe('R12');
    expect(run(scene(9)).rule).not.toBe('R12');
  });

  test('follows the leader again if nothing comes of the suspicion', () => {
    expect(run(scene(10, { status: {}, mem: { suspicionReportedMs: NOW_MS - 3_000 } })).rule).toBe('R40');
  });
});

describe('a synchronous standby whose vote is enough finds its connections refused', () => {
  const streams = (name: string, more = {}) => voter(name, { replicationState: 'streaming', ...more });
  const lost = (name: string, more = {}) => voter(name, { receiveLsn: at(1000), ...more });
  const fresh = refused({ lease: { askedMs: NOW_MS - 50, minAgeMs: 0 } });

  /** Decides once while this member streams and the others are as in `before`, and again after its stream has ended. */
  function suspicionWith({ before = [streams('c')], after = [lost('c')], signs = fresh, voters = ['a'], term = 10 }) {
    const sync = { value: syncOf('b', voters, 0), revision: 20 };
    const cluster = (others: readonly Member[]) => led({ sync, members: [voter('a'), leaderOf(), ...others] });
    const earlier = { ...cluster(before), leader: { ...leaderKey('b'), term } };
    const mem = { streamingPeers: run({ signs: undefined, cluster: earlier }).memory.streamingPeers };
    return run({ signs, status: { upstream }, cluster: cluster(after), mem }).memory.suspicion;
  }

  test('and suspects the leader at once if the other replica has lost its stream too', () => {
    expect(suspicionWith({})).toMatchObject({ leader: 'b', isAtOnce: true });
  });

  const cascading = { tags: { replicatefrom: 'a' } };
  const three = ['c', 'd', 'e'].map((name) => streams(name));
  test.each([
    { name: 'still streams', after: [streams('c', { receiveLsn: at(1000) })] },
    { name: 'was not streaming before either', before: [lost('c')] },
    { name: 'was last seen streaming in an earlier term', term: 9 },
    { name: 'is being stopped', after: [lost('c', { state: 'stopping' })] },
    { name: 'cannot query its server', after: [voter('c')] },
    { name: 'streamed through this member', before: [streams('c', cascading)], after: [lost('c', cascading)] },
    { name: 'and this member are a minority', before: three, after: [lost('c'), streams('d'), streams('e')] },
    {
      name: 'that is synchronous still streams',
      before: three,
      after: [lost('c'), lost('d'), streams('e')],
      voters: ['a', 'e'],
    },
    { name: 'loses its stream much later', signs: { ...fresh, beat: { atMs: NOW_MS - 1_001, renewMs: 1_000 } } },
  ])('and waits for the lease if the other replica $name', (scene) => {
    expect(suspicionWith(scene)).toBeUndefined();
  });
});

describe('a leader is suspected', () => {
  test('V10: if it is silent and its lease is not renewed, and the WAL receiver is stopped first', () => {
    const decision = run({});
    expect(decision.rule).toBe('V10');
    expect(decision.plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'cutOff' } }]);
    expect(decision.memory.suspicion).toMatchObject({ leader: 'b', term: 10, sinceMs: NOW_MS });
    expect(decision.events.map(({ kind }) => kind)).toEqual(['leader.suspected']);
    expect(decision.events[0]?.text).toContain('leader b sends no heartbeat');
    expect(decision.events[0]?.evidence).toEqual({ leader: 'b', reign: 10, silentMs: 1_000 });
  });

  test('V10: without waiting for silence if its host refuses connections and no WAL arrives', () => {
    const decision = run({ signs: refused(), status: { upstream }, cluster: led(alone) });
    expect(decision.rule).toBe('V10');
    expect(decision.why).toContain('leader b is unresponsive');
    expect(decision.memory.suspicion?.isAtOnce).toBe(false);
  });

  test('V10: at once on refused connections if a second standby must agree', () => {
    const decision = run({ signs: refused({ lease: undefined }), status: { upstream } });
    expect(decision.rule).toBe('V10');
    expect(decision.memory.suspicion?.isAtOnce).toBe(true);
    expect(decision.events[0]?.text).toBe(
      'leader b refuses connections to its agent and to PostgreSQL, and no WAL arrives (last seen 300 ms ago); starting a leader election',
    );
  });

  test('V10: if its lease is not renewed after an etcd election has reset it', () => {
    const signs = rearmed({ sinceMs: NOW_MS - 650 });
    const decision = run({ signs, cluster: led(alone) });
    expect(decision.rule).toBe('V10');
    expect(decision.events[0]?.text).toContain('not been renewed since an etcd leader election');
  });

  test.each([
    { ends: false, name: 'while the extension is visible', rearm: { sinceMs: NOW_MS - 60 } },
    {
      ends: false,
      name: 'after the extension has run out',
      rearm: { sinceMs: NOW_MS - 2_000, endedMs: NOW_MS - 1_050 },
    },
    { ends: true, name: 'a later renewal is one', rearm: { sinceMs: NOW_MS - 2_000, endedMs: NOW_MS - 1_051 } },
  ])('an etcd election is not a sign of life: $name', ({ rearm, ends }) => {
    expect(run({ ...cutOff, signs: rearmed(rearm) }).memory.suspicion).toEqual(ends ? undefined : suspicion);
  });

  test('and the status of the other members is requested at once', () => {
    expect(run({}).plan.probe.map(({ name }) => name)).toEqual(['b', 'c']);
  });

  const unsuspected: readonly (Scene & { readonly name: string })[] = [
    {
      name: 'a heartbeat arrived less than 750 ms ago',
      signs: silent({ beat: { atMs: NOW_MS - 700, renewMs: 1_000 } }),
    },
    { name: 'no heartbeat has arrived in this term', signs: silent({ beat: undefined }) },
    { name: 'the evidence is from another term', signs: silent({ term: 9 }) },
    { name: 'the leader is not monitored', signs: undefined },
    { name: 'PostgreSQL was not probed', signs: silent({ postgres: undefined }) },
    { name: 'PostgreSQL answers', signs: silent({ postgres: { kind: 'answers', askedMs: NOW_MS - 600 } }) },
    {
      name: 'PostgreSQL was probed before the last heartbeat',
      signs: silent({ postgres: { kind: 'silent', askedMs: NOW_MS - 1_001 } }),
    },
    { name: 'the WAL receiver got WAL or a keepalive', status: streaming(400) },
    {
      name: 'it may have renewed since an etcd election',
      signs: rearmed({ sinceMs: NOW_MS - 900, endedMs: NOW_MS - 500 }),
    },
    { name: 'the age of its lease is not known', signs: silent({ lease: undefined }) },
    {
      name: 'F25: its lease was renewed recently, so this member is the isolated one',
      signs: silent({ lease: { askedMs: NOW_MS - 50, minAgeMs: 1_000 } }),
    },
    {
      name: 'F25: its host refuses connections, but this member is the only voter',
      signs: refused({ lease: { askedMs: NOW_MS - 50, minAgeMs: 0 } }),
      status: { upstream },
      cluster: led(alone),
    },
    {
      name: 'F25: its host has refused connections for over a second, so the lease age decides',
      signs: refused({
        beat: { atMs: NOW_MS - 1_001, renewMs: 1_000 },
        lease: { askedMs: NOW_MS - 50, minAgeMs: 0 },
      }),
      status: { upstream },
    },
    {
      name: 'it renews rarely, so an old renewal proves nothing',
      signs: silent({ beat: { atMs: NOW_MS - 1_000, renewMs: 2_000 } }),
    },
    {
      name: 'the lease age from etcd is outdated',
      signs: silent({
        beat: { atMs: NOW_MS - 5_000, renewMs: 1_000 },
        lease: { askedMs: NOW_MS - 1_600, minAgeMs: 1_300 },
      }),
    },
    { name: 'connections are refused, but WAL still arrives', signs: refused() },
    {
      name: 'PostgreSQL refuses connections, but the heartbeat is only slightly late',
      signs: refused({ link: 'silent' }),
      status: { upstream },
    },
    { name: 'F27: it announced that it is stopping', signs: silent({ said: 'stopping' }) },
    {
      name: 'F27: its member key shows a restart',
      cluster: led({ members: [voter('a'), leaderOf({ state: 'restarting' }), voter('c')] }),
    },
    {
      name: 'F27: a switchover is requested',
      cluster: led({ failover: { value: { leader: 'b', candidate: 'c' }, revision: 30 } }),
    },
    {
      name: 'its member key shows maintenance mode',
      cluster: led({ members: [voter('a'), leaderOf({ pause: true }), voter('c')] }),
    },
    {
      name: 'the cluster is becoming a standby cluster',
      cluster: led({ config: configKey({ standby_cluster: { host: 'x' } }) }),
    },
    {
      name: 'F22: the cluster is paused',
      cluster: led({ config: { ...configKey({ pause: true }), value: config({ pause: true }) } }),
    },
    { name: 'it is unguarded', cluster: led({ unguarded: [{ name: 'b', term: 9, revision: 15 }] }) },
    {
      name: 'F11: it is a Patroni member',
      cluster: led({ members: [voter('a'), ofPatroni('b', 'primary'), voter('c')] }),
    },
    {
      name: 'F11: it has no term record',
      cluster: led({ term: { value: { name: 'a', timeline: 1 }, revision: 8 } }),
    },
    {
      name: 'F23: a synchronous standby is a Patroni member',
      cluster: led({ members: [voter('a'), leaderOf(), ofPatroni('c', 'replica')] }),
    },
    {
      name: 'F15: its commits do not wait for standbys',
      cluster: led({
        members: [voter('a'), leaderOf({ kornak: { ...kornak, synchronousCommit: 'local' } }), voter('c')],
      }),
    },
    {
      name: 'F15: its synchronous_commit is unknown',
      cluster: led({ members: [voter('a'), leaderOf({ kornak }), voter('c')] }),
    },
    {
      name: 'replication is asynchronous, so the lease decides',
      cluster: led({ sync: { value: syncOf(undefined), revision: 20 } }),
    },
    { name: '/sync names another leader', cluster: led({ sync: { value: syncOf('c', ['a', 'b'], 1), revision: 20 } }) },
    {
      name: 'this member is not a synchronous standby',
      cluster: led({ sync: { value: syncOf('b', ['c'], 0), revision: 20 } }),
    },
    { name: 'F2: the end of the local WAL is unknown', status: { ...streaming(), replayedAll: false } },
    { name: 'this agent has never seen it alive', mem: { hasStreamed: false }, status: { upstream } },
    {
      name: 'F12: it has a failsafe grant from this member',
      more: {
        grant: { kind: 'given', leader: 'b', connUrl: undefined, sinceMs: NOW_MS - 100, untilMs: NOW_MS + 2_000 },
      },
    },
  ];
  test.each(unsuspected)('not if $name', (scene) => {
    const decision = run(scene);
    expect(decision.rule.startsWith('V')).toBe(false);
    expect(decision.memory.suspicion).toBeUndefined();
  });

  test('even if the last WAL message has a future timestamp', () => {
    expect(run({ status: streaming(-3_600_000) }).rule).toBe('V10');
  });

  test('even if a switchover is scheduled for later', () => {
    const failover = { value: { leader: 'b', scheduledAt: '2030-01-01T00:00:00+00:00' }, revision: 30 };
    expect(run({ cluster: led({ failover }) }).rule).toBe('V10');
  });

  test.each(['remote_write', 'on', 'remote_apply'])('with synchronous_commit = %s', (synchronousCommit) => {
    const members = [voter('a'), leaderOf({ kornak: { ...kornak, synchronousCommit } }), voter('c')];
    expect(run({ cluster: led({ members }) }).rule).toBe('V10');
  });
});

describe('while the leader is suspected', () => {
  test('V30: the member votes to end the current term', () => {
    const decision = run({ ...cutOff });
    expect(decision.rule).toBe('V30');
    expect(decision.plan.steps).toMatchObject([
      { kind: 'putVote', term: 10, position: { timeline: 1, lsn: at(1000) } },
    ]);
  });

  test('V76: the other running standby is awaited', () => {
    expect(run({ ...cutOff, cluster: led({ votes: [voteOf('a', 1000)] }) }).rule).toBe('V76');
  });

  test('V80: with quorum + 1 votes the leader lock is taken over, conditional on its term', () => {
    const votes = [voteOf('a', 1000), voteOf('c', 900)];
    const decision = run({ ...cutOff, cluster: led({ votes }) });
    expect(decision.rule).toBe('V80');
    expect(takesKey(decision)).toMatchObject({
      revokes: 10,
      termRevision: 10,
      syncRevision: 20,
      votes: [{ name: 'c' }, { name: 'a' }],
      sync: { leader: 'a', voters: ['b', 'c'], quorum: 1 },
      timeline: 2,
      lastLeaderMark: { name: 'b', revision: 0 },
    });
    expect(decision.events).toMatchObject([
      { kind: 'leader.acquired', evidence: { previous: 'b', manner: 'revoked' } },
    ]);
    expect(decision.why).toContain('acquiring the leader lock from b');
  });

  test('V85: fewer than quorum + 1 votes are not enough, even if the others are silent', () => {
    const waited = { ...suspicion, sinceMs: NOW_MS - 1_500 };
    const decision = run({
      ...cutOff,
      mem: { suspicion: waited, isCutOff: true },
      signs: silent({
        beat: { atMs: NOW_MS - 3_000, renewMs: 1_000 },
        postgres: { kind: 'silent', askedMs: NOW_MS - 600 },
      }),
      cluster: led({ votes: [voteOf('a', 1000)] }),
    });
    expect(decision.rule).toBe('V85');
  });

  test('V85: a vote by the leader itself does not count', () => {
    const waited = { ...suspicion, sinceMs: NOW_MS - 1_500 };
    const decision = run({
      ...cutOff,
      mem: { suspicion: waited, isCutOff: true },
      signs: silent({ beat: { atMs: NOW_MS - 3_000, renewMs: 1_000 } }),
      cluster: led({ votes: [voteOf('a', 1000), voteOf('b', 900)] }),
    });
    expect(decision.rule).toBe('V85');
  });

  test('V85: votes about an earlier term do not count', () => {
    const waited = { ...suspicion, sinceMs: NOW_MS - 1_500 };
    const decision = run({
      ...cutOff,
      mem: { suspicion: waited, isCutOff: true },
      signs: silent({ beat: { atMs: NOW_MS - 3_000, renewMs: 1_000 } }),
      cluster: led({ votes: [voteOf('a', 1000), voteOf('c', 900, { term: 8 })] }),
    });
    expect(decision.rule).toBe('V85');
  });

  test('V78: a better candidate gets its turn, timed from when it was first seen', () => {
    const votes = [voteOf('a', 1000), voteOf('c', 1200)];
    const first = run({
      ...cutOff,
      cluster: led({ votes, sync: { value: syncOf('b', ['a', 'c'], 0), revision: 20 } }),
    });
    expect(first.rule).toBe('V78');
    const mem = { ...cutOff.mem, better: { name: 'c', sinceMs: NOW_MS - 2_100 } };
    const later = run({
      ...cutOff,
      mem,
      cluster: led({ votes, sync: { value: syncOf('b', ['a', 'c'], 0), revision: 20 } }),
    });
    expect(later.rule).toBe('V80');
  });

  test('V85: a member that answers as primary is not replaced', () => {
    const status = {
      role: 'primary',
      state: 'running',
      location: at(1100),
      receivedLsn: undefined,
      replayedLsn: undefined,
    };
    const peers = new Map([['b', seen({ ...status, timeline: 1, tags: {}, watchdogFailed: false }, NOW_MS)]]);
    const votes = [voteOf('a', 1000), voteOf('c', 900)];
    expect(run({ ...cutOff, more: { peers }, cluster: led({ votes }) }).rule).toBe('V85');
  });

  test('V35: a nofailover member votes but does not take over', () => {
    const self = { ...observation().self, tags: { nofailover: true } };
    expect(run({ ...cutOff, more: { self } }).rule).toBe('V30');
    const votes = [voteOf('a', 1000), voteOf('c', 900)];
    expect(run({ ...cutOff, more: { self }, cluster: led({ votes }) }).rule).toBe('V35');
  });

  test('V47: a member outside /failsafe may not lead', () => {
    const failsafe = { value: { b: 'http://b', c: 'http://c' }, revision: 9 };
    const cluster = led({ failsafe, config: configKey({ failsafe_mode: true }), votes: [voteOf('a', 1000)] });
    expect(run({ ...cutOff, cluster }).rule).toBe('V47');
  });

  test('a brief failure to query the local server does not end the suspicion', () => {
    const postgres = { ...standby(), sql: unknown('no answer') };
    expect(run({ ...cutOff, more: { postgres } }).memory.suspicion).toEqual(suspicion);
  });
});

describe('a suspicion ends, and R10 withdraws the vote', () => {
  const voted = led({ votes: [voteOf('a', 1000)] });
  const mem = { suspicion, isCutOff: true, vote: { term: 10, position: { timeline: 1, lsn: at(1000) } } };
  test.each<{ name: string; signs: LeaderSigns | undefined; cluster?: ClusterView }>([
    { name: 'a heartbeat arrives', signs: silent({ beat: { atMs: NOW_MS - 100, renewMs: 1_000 } }) },
    { name: 'PostgreSQL answers', signs: silent({ postgres: { kind: 'answers', askedMs: NOW_MS - 100 } }) },
    {
      name: 'PostgreSQL answers an earlier probe late',
      signs: silent({ postgres: { kind: 'answers', askedMs: NOW_MS - 600 } }),
    },
    { name: 'its lease is renewed', signs: silent({ lease: { askedMs: NOW_MS - 50, minAgeMs: 0 } }) },
    { name: 'the leader is no longer monitored', signs: undefined },
    {
      name: 'the cluster is paused',
      signs: silent(),
      cluster: { ...voted, config: { ...configKey({ pause: true }), value: config({ pause: true }) } },
    },
    {
      name: 'a switchover is requested',
      signs: silent(),
      cluster: { ...voted, failover: { value: { leader: 'b' }, revision: 31 } },
    },
    {
      name: 'another member leads',
      signs: silent(),
      cluster: { ...voted, leader: leaderKey('c', 12), term: { value: { name: 'c', timeline: 2 }, revision: 12 } },
    },
  ])('$name', ({ signs, cluster = voted }) => {
    const paused = cluster.config.value?.paused === true;
    const obs = observation({ postgres: { ...standby(), pauseNoted: paused }, cluster, leaderSigns: signs });
    const decision = decide(obs, memory({ role: 'replica', ...mem }));
    expect(decision.memory.suspicion).toBeUndefined();
    expect(decision.plan.steps).toEqual([{ kind: 'withdrawVote', term: cluster.leader?.term }]);
    expect(decision.rule).toBe('R10');
  });

  test.each([
    { askedMs: 1_000, minAgeMs: 0, ends: false, name: 'the renewal may have preceded it' },
    { askedMs: 2_000, minAgeMs: 1_000, ends: false, name: 'the renewal is old' },
    { askedMs: 1_001, minAgeMs: 0, ends: true, name: 'the renewal is certainly newer' },
  ])('an immediate suspicion: $name', ({ askedMs, minAgeMs, ends }) => {
    const sinceMs = NOW_MS - 3_000;
    const signs = refused({
      beat: { atMs: sinceMs - 100, renewMs: 1_000 },
      lease: { askedMs: sinceMs + askedMs, minAgeMs },
    });
    const before: Suspicion = { ...suspicion, sinceMs, isAtOnce: true };
    const after = run({ signs, status: { upstream: undefined }, mem: { suspicion: before, isCutOff: true } });
    expect(after.memory.suspicion).toEqual(ends ? undefined : before);
  });

  test('WAL arrives before the WAL receiver is stopped', () => {
    const scene = { status: streaming(100), mem: { suspicion, isCutOff: false } };
    expect(run(scene).memory.suspicion).toBeUndefined();
    expect(run({ ...scene, status: streaming(201) }).memory.suspicion).toEqual(suspicion);
  });

  test('the vote stays while the suspicion lasts', () => {
    const obs = observation({ postgres: standby(), cluster: voted, leaderSigns: silent() });
    expect(decide(obs, memory({ role: 'replica', ...mem })).rule).toBe('V76');
  });

  test('the vote stays valid if the leader key expires', () => {
    const cluster = { ...voted, leader: undefined };
    const decision = decide(observation({ postgres: standby(), cluster }), memory({ role: 'replica', ...mem }));
    expect(decision.memory.suspicion).toBeUndefined();
    expect(decision.rule).toBe('V76');
  });
});

describe('the monitored leader', () => {
  test('is the leader of a synchronous cluster, identified by its term and lease', () => {
    expect(run({ signs: silent({ beat: { atMs: NOW_MS - 100, renewMs: 1_000 } }) }).plan.watch).toEqual({
      name: 'b',
      term: 10,
      leaseId: 'lease-leader',
      apiUrl: 'http://b:8008/patroni',
      postgres: { host: 'b', port: 5432 },
    });
  });

  test('is undefined without synchronous replication', () => {
    expect(run({ cluster: led({ sync: { value: syncOf(undefined), revision: 1 } }) }).plan.watch).toBeUndefined();
  });

  test('does not change during a brief etcd outage', () => {
    const obs = observation({ postgres: standby(), cluster: unknown('silent'), leaderSigns: silent() });
    expect(decide(obs, memory({ role: 'replica' })).plan.watch).toBe('as before');
  });
});

describe('the leader', () => {
  const cluster = view({
    leader: leaderKey('a'),
    members: [leaderOf(), voter('a'), voter('c')],
    sync: { value: syncOf('a', ['b', 'c'], 1), revision: 20 },
  });
  const leading = (more: Partial<Omit<Observation, 'cluster'>> = {}, seenCluster = cluster): Decision =>
    decide(
      observation({ postgres: primary(), lease: held(), cluster: seenCluster, ...more }),
      memory({ role: 'primary', servingTerm: 10 }),
    );

  test('renews at least every second while its term may be revoked', () => {
    expect(leading().plan.verdict).toMatchObject({ kind: 'renew', everyMs: 1_000 });
  });

  test('keeps that interval while its server does not answer, because a change would look like a late renewal', () => {
    const sql = unknown('no answer');
    expect(leading({ postgres: { ...primary(), sql } }).plan.verdict).toMatchObject({ everyMs: 1_000 });
  });

  test('otherwise renews at the interval of an explicit leader_ttl', () => {
    const explicit = { ...cluster, config: configKey({ kornak: { leader_ttl: 6 } }) };
    expect(leading({}, explicit).plan.verdict).toMatchObject({ everyMs: 1_000 });
    const unsynced = { ...explicit, sync: { value: syncOf(undefined), revision: 0 } };
    expect(leading({}, unsynced).plan.verdict).toEqual({ kind: 'renew' });
    const besidePatroni = { ...explicit, members: [ofPatroni('b', 'replica'), ofPatroni('c', 'replica')] };
    expect(leading({}, besidePatroni).plan.verdict).toEqual({ kind: 'renew' });
  });

  test('publishes synchronous_commit', () => {
    expect(leading().plan.publish?.kornak?.synchronousCommit).toBe('on');
  });

  test('publishes the capabilities that 0.13.0 tests for', () => {
    expect(leading().plan.publish?.kornak?.can).toEqual(expect.arrayContaining(['keeps-backups', 'require-standby']));
  });

  test('announces in its heartbeat that it leads', () => {
    expect(leading().plan.heartbeat).toBe('leads');
  });

  test('F27: announces a stop before it becomes visible', () => {
    const decision = leading({ requests: [{ kind: 'shutdown', id: 1 }] });
    expect(decision.plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'stop' } }]);
    expect(decision.plan.heartbeat).toBe('stopping');
  });

  test('F27: announces a restart as a stop', () => {
    const decision = leading({ requests: [{ kind: 'restart', id: 1, wish: {} }] });
    expect(decision.plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'restart' } }]);
    expect(decision.plan.heartbeat).toBe('stopping');
  });
});

describe('under a long lease', () => {
  const receiver = { status: 'streaming', lastMessageAgeMs: 20_000 };
  const ruleOf = (leaderSigns, cluster = led()) =>
    decide(observation({ cluster, leaderSigns, postgres: standby({ receiverRuns: true, receiver }) }), memory()).rule;
  const agentDown = (postgresAnsweredMs) =>
    silent({ link: 'refused', beat: { atMs: NOW_MS - 15_000, renewMs: 1_000 }, postgresAnsweredMs });

  test('an idle primary whose agent is down is not replaced for one missed probe', () => {
    expect(ruleOf(agentDown(NOW_MS - 1_600))).not.toBe('V10');
  });

  test('nor is one whose agent is frozen, once it has answered a probe since', () => {
    expect(ruleOf({ ...agentDown(NOW_MS - 1_600), link: 'silent' })).not.toBe('V10');
    expect(ruleOf({ ...agentDown(NOW_MS - 16_000), link: 'silent' })).toBe('V10');
  });

  test.each([
    ['during a planned stop', { said: 'stopping' }],
    ['before its first heartbeat', { beat: undefined, said: undefined }],
  ])('a leader that dies %s is replaced after 3 s of silence', (_, more) => {
    const dead = (minAgeMs, link = 'silent') =>
      silent({ beat: { atMs: NOW_MS - 4_000, renewMs: 1_000 }, link, lease: { askedMs: NOW_MS, minAgeMs }, ...more });
    expect(ruleOf(dead(3_000))).toBe('V10');
    expect(ruleOf(dead(2_000))).not.toBe('V10');
    expect(ruleOf(dead(3_000, 'open'))).not.toBe('V10');
  });

  test('a primary without an agent is replaced after health_timeout without an answer', () => {
    expect(ruleOf(agentDown(NOW_MS - 5_100))).toBe('V10');
  });

  test('a leader that resigns is replaced although its PostgreSQL answers', () => {
    const alive = { postgres: { kind: 'answers', askedMs: NOW_MS }, lease: undefined };
    const stopping = led({ members: [voter('a'), leaderOf({ state: 'stop failed' }), voter('c')] });
    expect(ruleOf(silent({ ...alive, said: 'resigns' }), stopping)).toBe('V10');
    expect(ruleOf(silent({ ...alive, said: 'withheld' }), stopping)).not.toBe('V10');
  });

  test('a leader resigns while it cannot kill a PostgreSQL on a stalled disk', () => {
    const cluster = view({ leader: leaderKey('a') });
    const yielding = { kind: 'stalled', why: 'pg_wal does not answer', term: 10 };
    const { plan } = decide(observation({ cluster, postgres: primary(), lease: held() }), memory({ yielding }));
    expect([plan.heartbeat, plan.verdict.kind]).toEqual(['resigns', 'withhold']);
  });

  test('a lease left alone after an etcd election counts as not renewed as soon as a short one', () => {
    expect(ruleOf(rearmed({ grantedMs: 30_000, sinceMs: NOW_MS - 700 }))).toBe('V10');
  });
});

describe("after etcd's election", () => {
  const cluster = led({ ...alone, votes: [voteOf('a', 1_000)] });
  const early = { ...suspicion, isAtOnce: true, isEarly: true };
  const ruleWith = (signs: LeaderSigns) =>
    run({ cluster, signs, status: {}, mem: { suspicion: early, isCutOff: true } });

  test.each([
    {
      name: 'it has had no time to renew since an etcd election',
      signs: rearmed({ sinceMs: NOW_MS - 600 }),
    },
    {
      name: "etcd's leadership was transferred, and no renewal has been due since",
      signs: rearmed({ sinceMs: NOW_MS - 1_000, outageSinceMs: undefined }),
    },
    {
      name: 'one request failed before such a transfer',
      signs: rearmed({ sinceMs: NOW_MS - 900, outageSinceMs: NOW_MS - 1_200 }),
    },
    {
      name: 'it has had no time to renew a longer lease since an etcd election',
      signs: rearmed({ sinceMs: NOW_MS - 1_000, grantedMs: 6_000 }),
    },
  ])('V49: the standby prepares, but leaves the lock alone if $name', ({ signs }) => {
    expect(run({ signs })).toMatchObject({ rule: 'V10', memory: { suspicion: { isEarly: true } } });
    expect(ruleWith(signs).rule).toBe('V49');
  });

  test('V80: it takes the lock in the cycle in which that time ends', () => {
    expect(takesKey(ruleWith(rearmed({ sinceMs: NOW_MS - 650 })))).toBeDefined();
  });

  test('a renewal ends the suspicion at once', () => {
    expect(ruleWith(rearmed({ sinceMs: NOW_MS - 300, endedMs: NOW_MS - 50 })).memory.suspicion).toBeUndefined();
  });

  test('a leader that resigns needs no more time', () => {
    expect(ruleWith({ ...rearmed({ sinceMs: NOW_MS - 300 }), said: 'resigns' }).rule).toBe('V80');
  });
});

test('the standby decides again when the silence reaches its limit', () => {
  expect(run({ signs: silent({ beat: { atMs: NOW_MS - 700, renewMs: 1_000 } }) }).plan.wakeMs).toBe(NOW_MS + 51);
});

describe('with an archive', () => {
  const beatOf = (ageMs: number) => silent({ beat: { atMs: NOW_MS - ageMs, renewMs: 1_000 }, lease: undefined });
  const useOf = (signs: LeaderSigns, status: Partial<StandbyStatus>, mem: Partial<Memory> = {}) =>
    run({ signs, mem, status: { ...status, hasArchive: true } }).plan.archive;

  test('the standby asks ahead as soon as the leader falls silent', () => {
    expect(useOf(beatOf(300), streaming(300))).toEqual({
      question: { timeline: 2, position: { timeline: 1, lsn: at(1_000) } },
    });
  });

  test.each([
    { name: 'heartbeats arrive', signs: beatOf(250), status: streaming() },
    { name: 'one is late, and WAL arrives', signs: beatOf(600), status: streaming(20) },
    { name: 'only the agent has been down for long', signs: beatOf(60_000), status: streaming() },
    { name: 'it is still catching up', signs: beatOf(300), status: { upstream, mayLackWal: true } },
  ] as const)('it leaves the archive alone while $name', ({ signs, status }) => {
    expect(useOf(signs, status)).toBeUndefined();
  });

  test('it reconnects before it asks, but only just after its stream has ended', () => {
    const after = (ms: number) => useOf(beatOf(0), { upstream }, { notStreamingSinceMs: NOW_MS - ms })?.streamsFirstIn;
    expect([after(0), after(3_000)]).toEqual([10, undefined]);
  });

  test('only a synchronous standby that has reached the published position counts as having every commit', () => {
    const holds = (scene: Scene) => run({ ...cutOff, mem: { ...cutOff.mem, waitingTerm: 10 }, ...scene }).memory.holds;
    const ahead = { ...led().status, optime: at(2_000) };
    expect(run({}).memory.waitingTerm).toBe(10);
    expect(holds({})).toBe('everyCommit');
    expect(holds({ mem: cutOff.mem })).toBeUndefined();
    expect(holds({ cluster: led({ status: ahead }) })).toBeUndefined();
    expect(holds({ status: { mayLackWal: true } })).toBeUndefined();
    expect(
      holds({ cluster: led({ leader: undefined, sync: { value: syncOf(undefined), revision: 20 } }) }),
    ).toBeUndefined();
  });
});

describe('a restarted voter that is behind, while the lock of the dead leader exists', () => {
  const cluster = led({ votes: [voteOf('c', 2_000)] });
  const behind = { receivedLsn: at(1_000), replayedLsn: at(1_000), mayLackWal: true } as const;
  const first = run({ ...cutOff, cluster, status: behind });

  test('V09 fetches WAL from the other voter', () => {
    expect(first).toMatchObject({
      rule: 'V09',
      plan: { steps: [{ job: { kind: 'follow', follow: { member: 'c' } } }] },
    });
  });

  test("does not take that WAL for a sign of the leader's life", () => {
    const status = { ...behind, ...streaming(10), upstream: { host: 'c', port: 5432 } };
    expect(run({ cluster, status, mem: first.memory }).memory.suspicion).toMatchObject({ leader: 'b' });
  });
});
