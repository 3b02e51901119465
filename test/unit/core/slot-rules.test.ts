// The rules that manage slots and apply tags.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { Member, MemberData, Tags } from '../../../src/core/model/cluster.ts';
import type { Slot, StandbyStatus } from '../../../src/core/model/local-postgres.ts';
import type { Lsn } from '../../../src/core/model/lsn.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  physicalSlot,
  postgres,
  primary,
  standby,
  view,
} from '../../support/core-builders.ts';

const upstream = (host: string): StandbyStatus['upstream'] => ({ host, port: 5432 });
const LEADER = { role: 'primary' } as const;
const TOLD = {
  optime: at(1000),
  slots: { a: at(1000), b: at(900), c: at(900), x: at(900) },
  retainSlots: ['a', 'b', 'c'],
};
const LOGICAL = { slots: { l: { type: 'logical', database: 'app', plugin: 'pgoutput' } } };
const logicalSlot = (more: Partial<Slot> = {}): Slot =>
  physicalSlot('l', { kind: 'logical', database: 'app', plugin: 'pgoutput', confirmedFlushLsn: at(900), ...more });
const settledLeader = memory({
  role: 'primary',
  servingTerm: 10,
  historyTerm: 10,
  checkpointTerm: 10,
  statusAtMs: NOW_MS,
});
const settled = memory({ role: 'replica' });

function members(more: Readonly<Record<string, Partial<MemberData>>> = {}): readonly Member[] {
  return Object.entries({ a: {}, b: LEADER, c: {}, ...more }).map(([name, data]) => member(name, data));
}

/** This member, a, is a standby, and b is the leader. */
function following(
  given: {
    readonly standby?: Partial<StandbyStatus>;
    readonly tags?: Tags;
    readonly members?: readonly Member[];
    readonly config?: Record<string, unknown>;
    readonly more?: Partial<Observation>;
    readonly postgres?: Observation['postgres'];
  },
  mem: Memory = settled,
): Decision {
  const before = observation({
    postgres: given.postgres ?? standby({ upstream: upstream('b'), receiverRuns: true, ...given.standby }),
    cluster: view({
      leader: leaderKey('b'),
      members: given.members ?? members(),
      status: TOLD,
      config: configKey(given.config),
    }),
    ...given.more,
  });
  return decide({ ...before, self: { ...before.self, tags: given.tags ?? {} } }, mem);
}

/** This member, a, is the leader. */
function leading(given: {
  readonly primary?: Parameters<typeof primary>[0];
  readonly cluster?: Parameters<typeof view>[0];
  readonly mem?: Partial<Memory>;
  readonly more?: Partial<Observation>;
}): Decision {
  const told = new Set(['a', ...(given.primary?.slots ?? [{ name: 'b' }, { name: 'c' }]).map(({ name }) => name)]);
  const slots = Object.fromEntries(Object.entries(TOLD.slots).filter(([name]) => told.has(name)));
  const cluster = view({ leader: leaderKey('a'), status: { ...TOLD, slots }, ...given.cluster });
  return decide(observation({ postgres: primary(given.primary), lease: held(), cluster, ...given.more }), {
    ...settledLeader,
    ...given.mem,
  });
}

const steps = (decision: Decision): readonly unknown[] =>
  decision.plan.steps.map((step) => (step.kind === 'startJob' ? step.job.kind : step.kind));

describe('the leader', () => {
  test('drops an unneeded slot and records an event', () => {
    const decision = leading({ primary: { slots: ['b', 'c', 'x'].map((name) => physicalSlot(name)) } });
    expect([decision.rule, decision.plan.steps]).toEqual(['P10', [{ kind: 'dropSlot', name: 'x' }]]);
    expect(decision.events).toMatchObject([
      { kind: 'slots.dropped', text: 'a: dropping replication slot x: it is no longer needed' },
    ]);
  });

  test('drops nothing while the cluster is paused', () => {
    const cluster = { config: configKey({ pause: true }) };
    const slots = ['b', 'c', 'x'].map((name) => physicalSlot(name));
    expect(steps(leading({ primary: { slots }, cluster }))).not.toContain('dropSlot');
  });

  test('does not retry a failed drop immediately, and does not forget its settings because of it', () => {
    const slots = ['b', 'c', 'x'].map((name) => physicalSlot(name));
    const mem = { slots: { ...settledLeader.slots, triedMs: NOW_MS - 500 } };
    expect(leading({ primary: { slots }, mem, more: { undone: 'dropSlot' } }).rule).toBe('P90');
    const later = { slots: { ...settledLeader.slots, triedMs: NOW_MS - 1_500 } };
    const decision = leading({ primary: { slots }, mem: later, more: { undone: 'dropSlot' } });
    expect([steps(decision), decision.events]).toEqual([['dropSlot'], []]);
  });

  test('keeps and publishes the slot of a member that left a while ago (known failure 29)', () => {
    const cluster = { members: [member('a'), member('b')] };
    const decision = leading({ cluster });
    expect(decision.rule).toBe('P90');
    expect(decision.memory.slots.membersSeen?.atMs).toEqual({ a: NOW_MS, b: NOW_MS, c: NOW_MS });
  });

  test('briefly leaves the slot of a member that has just disappeared unchanged, as after an etcd outage', () => {
    const slots = [physicalSlot('b'), physicalSlot('c', { hasXmin: true })];
    const gone = (agoMs: number): Decision =>
      leading({
        primary: { slots },
        cluster: { members: [member('a'), member('b')] },
        mem: { slots: { ...settledLeader.slots, membersSeen: { term: 10, atMs: { a: 0, b: 0, c: NOW_MS - agoMs } } } },
      });
    expect(gone(50_000).rule).toBe('P90');
    expect(steps(gone(70_000))).toEqual(['dropSlot']);
  });

  test('forgets the slot when its TTL expires, and stops publishing it', () => {
    const membersSeen = { term: 10, atMs: { a: NOW_MS - 1, b: NOW_MS - 1, c: NOW_MS - 1_800_001 } };
    const decision = leading({
      primary: { slots: ['b', 'c'].map((name) => physicalSlot(name)) },
      cluster: { members: [member('a'), member('b')] },
      mem: { slots: { ...settledLeader.slots, membersSeen } },
    });
    expect(decision.plan.steps).toMatchObject([
      { kind: 'writeStatus', retainSlots: ['a', 'b'] },
      { kind: 'dropSlot', name: 'c' },
    ]);
  });

  test('creates a permanent logical slot in the background, without retrying constantly', () => {
    const cluster = { config: configKey(LOGICAL) };
    const first = leading({ cluster, mem: { appliedFeedback: true } });
    expect(first.plan.steps).toEqual([
      { kind: 'tendLogicalSlots', work: [{ name: 'l', database: 'app', plugin: 'pgoutput', to: undefined }] },
    ]);
    expect(leading({ cluster, mem: { appliedFeedback: true, slots: first.memory.slots } }).rule).toBe('P90');
  });

  const withLogical = (slot: Slot): Decision =>
    leading({
      primary: { slots: [physicalSlot('b'), physicalSlot('c'), slot] },
      cluster: {
        config: configKey(LOGICAL),
        status: { ...TOLD, slots: { a: at(1000), b: at(900), c: at(900), l: at(900) } },
      },
      mem: { appliedFeedback: true, statusAtMs: 0 },
    });

  test('publishes the position of a permanent slot that advanced although no WAL was written', () => {
    expect(steps(withLogical(logicalSlot()))).toEqual([]);
    expect(withLogical(logicalSlot({ confirmedFlushLsn: at(990) })).plan.steps).toMatchObject([
      { kind: 'writeStatus', slots: { l: 990n } },
    ]);
  });

  test('publishes a permanent slot with failover = true in its member key', () => {
    const { publish } = withLogical(logicalSlot({ isFailover: true })).plan;
    expect(publish && decodeMember(encodeMember(publish)).value.kornak?.failoverSlots).toEqual({ l: 900n });
  });

  test('reports a conflict once', () => {
    const cluster = { members: [member('a'), member('x-1'), member('x.1')] };
    const slots = ['b', 'c', 'x_1'].map((name) => physicalSlot(name));
    const first = leading({ cluster, primary: { slots } });
    expect(first.events).toMatchObject([
      { kind: 'slots.clash', text: 'members x-1, x.1 share the slot name x_1; rename one of them' },
    ]);
    expect(leading({ cluster, primary: { slots }, mem: { slots: first.memory.slots } }).events).toEqual([]);
  });

  test('publishes the positions of all slots and its own, or only of permanent slots without a TTL', () => {
    const status = { optime: undefined, slots: {}, retainSlots: [] };
    expect(leading({ cluster: { status } }).plan.steps).toMatchObject([
      { kind: 'writeStatus', optime: 1000n, slots: { a: 1000n, b: 900n, c: 900n }, retainSlots: ['a', 'b', 'c'] },
    ]);
    const config = configKey({ member_slots_ttl: 0, slots: { p: {} } });
    const slots = ['b', 'c', 'p'].map((name) => physicalSlot(name));
    expect(leading({ primary: { slots }, cluster: { status, config } }).plan.steps).toMatchObject([
      { kind: 'writeStatus', slots: { p: 900n }, retainSlots: [] },
    ]);
  });
});

describe('a replica', () => {
  test('keeps the other members’ slots, so that none is missing after a failover', () => {
    const decision = following({ standby: { slots: [] } });
    expect([decision.rule, decision.plan.steps]).toEqual([
      'R50',
      [
        { kind: 'createSlot', name: 'b' },
        { kind: 'createSlot', name: 'c' },
      ],
    ]);
  });

  test('drops nothing before the new leader has promoted (known failure 28)', () => {
    const slots = ['b', 'c', 'x'].map((name) => physicalSlot(name, { hasXmin: true }));
    const promoting = members({ b: { role: 'replica' } });
    const waiting = { standby: { slots, upstream: undefined, receiverRuns: false }, members: promoting };
    const later = { ...settled, termSeen: { revision: view().term.revision, sinceMs: NOW_MS - 1_000 } };
    expect([following(waiting).rule, following(waiting, later).rule]).toEqual(['R18', 'R90']);
    expect(steps(following({ standby: { slots } }))).toEqual(['dropSlot', 'dropSlot', 'dropSlot']);
  });

  test('reconnects before it maintains slots', () => {
    const decision = following({ standby: { slots: [], receiverRuns: false } });
    expect(decision.rule).toBe('R80');
  });

  test('enables feedback for logical slots regardless of its configuration, with one reload', () => {
    const decision = following({ config: LOGICAL });
    expect([decision.rule, decision.plan.steps]).toMatchObject(['R60', [{ settings: { hotStandbyFeedback: true } }]]);
    expect(following({ config: LOGICAL }, decision.memory).rule).not.toBe('R60');
  });
});

describe('tags', () => {
  const cascade = { tags: { replicatefrom: 'c' } };

  test('replicatefrom: streams from that member', () => {
    const decision = following(cascade);
    expect([decision.rule, decision.plan.steps]).toMatchObject([
      'R40',
      [{ job: { kind: 'follow', follow: { member: 'c' } } }],
    ]);
  });

  test('replicatefrom: keeps its upstream while a new leader is not running yet', () => {
    const there = { standby: { upstream: upstream('c'), receiverRuns: true } };
    expect(following({ ...cascade, ...there, members: members({ b: { role: 'replica' } }) }).rule).toBe('R90');
  });

  test('replicatefrom: falls back to the leader when the upstream is down or on another timeline', () => {
    const there = { standby: { upstream: upstream('c'), receiverRuns: true } };
    for (const c of [{ state: 'stopped' }, { timeline: 2 }]) {
      const decision = following({ ...cascade, ...there, members: members({ c }) });
      expect([decision.rule, decision.plan.steps]).toMatchObject(['R40', [{ job: { follow: { member: 'b' } } }]]);
    }
  });

  test('replicatefrom: a standby is started with that upstream', () => {
    const decision = following({ ...cascade, postgres: down({ state: 'shut down in recovery' }, true) });
    expect([decision.rule, decision.plan.steps]).toMatchObject([
      'D70',
      [{ job: { kind: 'startStandby', follow: { member: 'c' } } }],
    ]);
  });

  test('replicatefrom: a standby with an active vote still does not stream', () => {
    const voted = memory({ role: 'replica', vote: { term: 9, position: { timeline: 1, lsn: at(1) } } });
    const decision = following({ ...cascade, postgres: down({ state: 'shut down in recovery' }, true) }, voted);
    expect(decision.rule).toBe('R10');
  });

  test('nostream: streaming stops and does not resume', () => {
    const tags = { nostream: true };
    const first = following({ tags });
    expect([first.rule, steps(first)]).toEqual(['R20', ['cutOff']]);
    const alone = { upstream: undefined, receiverRuns: false, hasArchive: true };
    const after = following({ tags, standby: alone });
    expect(after.rule).toBe('R90');
    expect(after.plan.publish?.replicationState).toBe('in archive recovery');
    const started = following({ tags, postgres: down({ state: 'shut down in recovery' }, true) });
    expect([started.rule, started.plan.steps]).toMatchObject([
      'D70',
      [{ job: { kind: 'startStandby', follow: undefined } }],
    ]);
  });
});

describe('logical slots on a replica', () => {
  const fed = memory({ role: 'replica', appliedFeedback: true });
  const streaming: Partial<StandbyStatus> = {
    receiver: { status: 'streaming', upstream: upstream('b'), slot: 'a', timeline: 1 },
  };
  const told = { ...TOLD, slots: { ...TOLD.slots, l: at(950) } };
  const replica = (
    more: Parameters<typeof view>[0] = {},
    mem: Memory = fed,
    status: Partial<StandbyStatus> = {},
  ): Decision =>
    decide(
      observation({
        postgres: standby({ upstream: upstream('b'), receiverRuns: true, ...streaming, ...status }),
        cluster: view({
          leader: leaderKey('b'),
          members: members(),
          status: told,
          config: configKey(LOGICAL),
          ...more,
        }),
      }),
      mem,
    );
  const copied = (decision: Decision): unknown => [decision.rule, steps(decision)];

  test('are copied from the leader, and the standby restarts with the same upstream', () => {
    const decision = replica();
    expect(copied(decision)).toEqual(['R55', ['copySlots']]);
    expect(decision.plan.steps).toMatchObject([
      {
        job: {
          from: { member: 'b' },
          follow: { member: 'b' },
          slots: [{ name: 'l', database: 'app', plugin: 'pgoutput', isThere: false }],
        },
      },
    ]);
  });

  test.each<[string, Decision]>([
    ['the leader publishes none', replica({ status: TOLD })],
    ['it does not stream', replica({}, fed, { receiver: undefined })],
    ['hot_standby_feedback is not applied yet', replica({}, memory({ role: 'replica', appliedFeedback: false }))],
    ['the leader is not running as primary yet', replica({ members: members({ b: { role: 'replica' } }) })],
    ['the cluster is paused', replica({ config: configKey({ ...LOGICAL, pause: true }) })],
    ['a switchover is pending', replica({ failover: { value: { leader: 'b' }, revision: 7 } })],
    [
      'it is a synchronous standby and the other one is down',
      replica({
        members: members({ c: { state: 'stopped' } }),
        sync: { value: { leader: 'b', voters: ['a', 'c'], quorum: 0 }, revision: 5 },
      }),
    ],
    ['the last copy was too recent', replica({}, { ...fed, slots: { ...fed.slots, copyHoldOffMs: NOW_MS + 1 } })],
  ])('are not copied while %s', (_name, decision) => {
    expect(steps(decision)).not.toContain('copySlots');
  });

  test('are copied although a switchover is scheduled for another day', () => {
    const failover = { value: { leader: 'b', scheduledAt: '2026-11-30T00:00:00+00:00' }, revision: 60 };
    expect(copied(replica({ failover }))).toEqual(['R55', ['copySlots']]);
  });

  test('are copied by one member at a time', () => {
    const first = replica({ members: [member('0'), ...members()] }, fed, {
      slots: ['0', 'b', 'c'].map((name) => physicalSlot(name)),
    });
    expect(copied(first)).toEqual(['R55', []]);
    const slots = { ...first.memory.slots, copyWantedMs: NOW_MS - 5_000 };
    const status = { slots: ['0', 'b', 'c'].map((name) => physicalSlot(name)) };
    expect(copied(replica({ members: [member('0'), ...members()] }, { ...first.memory, slots }, status))).toEqual([
      'R55',
      ['copySlots'],
    ]);
  });

  test('are copied within three seconds, however many members there are', () => {
    const before = ['0', '1', '2', '3', '4', '5'];
    const status = { slots: [...before, 'b', 'c'].map((name) => physicalSlot(name)) };
    const mem = { ...fed, slots: { ...fed.slots, copyWantedMs: NOW_MS - 3_000 } };
    const all = [...before.map((name) => member(name)), ...members()];
    expect(copied(replica({ members: all }, mem, status))).toEqual(['R55', ['copySlots']]);
  });

  describe('whose original has failover = true', () => {
    const kornak = { protocol: 1, can: [], failoverSlots: { l: at(950) } };
    const cluster = { status: TOLD, members: members({ b: { ...LEADER, kornak } }) };
    const others = ['b', 'c'].map((name) => physicalSlot(name));
    const slots = [...others, logicalSlot()];

    test('are dropped where PostgreSQL synchronizes slots itself', () => {
      expect(replica(cluster, fed, { slots, syncsSlots: true }).plan.steps).toEqual([{ kind: 'dropSlot', name: 'l' }]);
    });

    test('keep advancing if it does not', () => {
      expect(replica(cluster, fed, { slots }).plan.steps).toMatchObject([
        { kind: 'tendLogicalSlots', work: [{ name: 'l', to: 950n }] },
      ]);
    });

    test('are not copied', () => {
      expect(replica(cluster, fed, { slots: others }).rule).toBe('R90');
    });
  });

  test.each<[string, Partial<Slot>, Partial<Observation['postgres']>, readonly string[]]>([
    ['is usable', {}, {}, []],
    ['lacks its WAL', {}, { slotsWithoutWal: ['l'] }, ['l']],
    ['could not be advanced', {}, { brokenSlots: { l: 'requested WAL segment has already been removed' } }, ['l']],
    ['was invalidated', { isLost: true }, {}, ['l']],
  ])('unready_slots for a copy that %s', (_name, slot, local, unready) => {
    const kornak = { protocol: 1, can: [], catalogXmins: { a: 700, l: 700 } };
    const postgresNow = { ...standby({ slots: [logicalSlot({ catalogXmin: 700, ...slot })] }), ...local };
    const decision = following({
      postgres: postgresNow,
      config: LOGICAL,
      members: members({ b: { ...LEADER, kornak } }),
    });
    expect(decision.memory.slots.readiness?.unready).toEqual(unready);
  });

  test('that cannot be copied are not retried forever (known failure 65)', () => {
    const job = {
      kind: 'copySlots',
      from: { member: 'b', upstream: { host: 'b', port: 5432 }, slot: 'a' },
      slots: [],
      follow: undefined,
      settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false },
    } as const;
    const pauses: number[] = [];
    let mem = fed;
    for (let round = 0; round < 11; round += 1) {
      const nowMs = Math.max(NOW_MS, mem.slots.copyHoldOffMs);
      const ended = {
        job,
        outcome: { kind: 'failed', why: 'defined otherwise' },
        startedMs: nowMs,
        endedMs: nowMs,
      } as const;
      mem = decide(
        observation({
          nowMs,
          ended,
          postgres: standby(),
          cluster: view({ leader: leaderKey('b'), members: members() }),
        }),
        mem,
      ).memory;
      pauses.push((mem.slots.copyHoldOffMs - nowMs) / 1000);
    }
    expect(pauses).toEqual([2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]);
  });

  test('are not copied from a former leader', () => {
    const job = {
      kind: 'copySlots',
      from: { member: 'c', upstream: { host: 'c', port: 5432 }, slot: 'a' },
      slots: [],
      follow: undefined,
      settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false },
    } as const;
    const running = { job, startedMs: NOW_MS, deadlineMs: NOW_MS + 1, progress: undefined, cancelled: false };
    const decision = decide(
      observation({ job: running, postgres: standby(), cluster: view({ leader: leaderKey('b'), members: members() }) }),
      fed,
    );
    expect([decision.rule, steps(decision)]).toEqual(['J10', ['cancelJob']]);
  });
});

describe('slots that would retain WAL forever', () => {
  const streaming = { status: 'streaming', upstream: upstream('b'), slot: 'a', timeline: 1 } as const;
  const streams = { upstream: upstream('b'), receiver: streaming, receiverRuns: true };

  test('advance even if another slot cannot be created', () => {
    const lacking = { ...streams, slots: [physicalSlot('b', { restartLsn: at(800) })] };
    expect(steps(following({ standby: lacking }))).toEqual(['createSlot', 'advanceSlots']);
    expect(steps(following({ standby: lacking, more: { undone: 'createSlot' } }))).toEqual(['advanceSlots']);
  });

  test('are dropped from a standby with use_slots off, including copies of permanent slots, but not users’ own slots', () => {
    const config = { postgresql: { use_slots: false }, slots: { x: { type: 'physical' } } };
    const slots = ['x', 'theirs'].map((name) => physicalSlot(name));
    const off = { config, standby: { ...streams, receiver: { ...streaming, slot: undefined }, slots } };
    expect(following(off, following({}).memory).plan.steps).toEqual([{ kind: 'dropSlot', name: 'x' }]);
  });

  test('stay with use_slots off on a standby that was a primary without the lock in maintenance mode', () => {
    const paused = following({ config: { pause: true }, postgres: primary({}) }, following({}).memory).memory;
    const config = { postgresql: { use_slots: false }, slots: { x: { type: 'physical' } } };
    const idle = { ...streams, receiver: { ...streaming, slot: undefined }, slots: [physicalSlot('x')] };
    expect(following({ config, standby: idle }, { ...settled, slots: paused.slots }).plan.steps).toEqual([]);
  });

  test('stay with use_slots off on a standby that has been leader since it had copies, because they are now the originals', () => {
    const config = { postgresql: { use_slots: false }, slots: { x: { type: 'physical' } } };
    const led = leading({ mem: { slots: following({}).memory.slots } }).memory;
    const idle = { ...streams, receiver: { ...streaming, slot: undefined }, slots: [physicalSlot('x')] };
    expect(following({ config, standby: idle }, { ...settled, slots: led.slots }).plan.steps).toEqual([]);
  });
});

describe('a cascading replica whose upstream has removed its WAL', () => {
  const LONG_AGO = NOW_MS - 60_000;
  const cascade = { tags: { replicatefrom: 'c' }, members: members({ c: { xlogLocation: at(2000) } }) };
  const stuck = memory({
    role: 'replica',
    notStreamingSinceMs: LONG_AGO,
    progress: { receivedLsn: at(1000), replayedLsn: at(1000), atMs: LONG_AGO },
  });
  const lacking = (host: string): Observation['postgres'] => ({
    ...standby({ upstream: upstream(host), receiverRuns: true }),
    trouble: { kind: 'walRemoved', text: 'requested WAL segment has already been removed' },
  });
  const fromLeader = (lsn: number): Partial<StandbyStatus> => ({
    receiver: { status: 'streaming', upstream: upstream('b'), slot: 'a', timeline: 1 },
    receivedLsn: at(lsn),
    replayedLsn: at(lsn),
  });
  const begun = (): Decision => following({ ...cascade, postgres: lacking('c') }, stuck);
  const follows = (name: string): object => [{ job: { kind: 'follow', follow: { member: name } } }];

  test('follows the leader instead of being cloned, and reports that', () => {
    expect([begun().rule, begun().memory.reclone]).toEqual(['M35', undefined]);
    const { plan } = following({ ...cascade, postgres: lacking('c') }, begun().memory);
    expect(plan.steps).toMatchObject(follows('b'));
    expect(plan.publish?.tags).toEqual({ nosync: true, sync_priority: 0 });
  });

  test('returns to its upstream once it has caught up with it', () => {
    expect(steps(following({ ...cascade, standby: fromLeader(1999) }, begun().memory))).not.toContain('follow');
    const back = following({ ...cascade, standby: fromLeader(2000) }, begun().memory);
    expect(back.plan.steps).toMatchObject(follows('c'));
    expect(back.plan.publish?.tags).toEqual(cascade.tags);
  });

  test.each(['walRemoved', 'unreachable'] as const)(
    'returns to its upstream and is cloned if the leader sends nothing: %s',
    (kind) => {
      const there = { ...cascade, postgres: { ...lacking('b'), trouble: { kind, text: 'no' } } };
      expect(following(there, begun().memory).memory.detour).toMatchObject({ hasFailed: false });
      const failed = following(there, { ...begun().memory, notStreamingSinceMs: LONG_AGO }).memory;
      expect(following(there, failed).plan.steps).toMatchObject(follows('c'));
      const back = { ...cascade, postgres: lacking('c') };
      expect(
        following(back, {
          ...failed,
          cloneTurn: { askedMs: LONG_AGO, first: undefined },
          notStreamingSinceMs: LONG_AGO,
        }).memory.reclone?.cause,
      ).toBe('walRemoved');
    },
  );

  test('waits the full time after switching to the leader', () => {
    const late = { ...begun().memory, notStreamingSinceMs: LONG_AGO };
    const turned = following({ ...cascade, postgres: lacking('c') }, late).memory;
    expect(following({ ...cascade, postgres: lacking('b') }, turned).memory.detour).toMatchObject({ hasFailed: false });
  });

  test('tries again under another leader', () => {
    const detour = { term: 1, hasFailed: true };
    expect(following({ ...cascade, postgres: lacking('c') }, { ...stuck, detour }).rule).toBe('M35');
  });
});

describe('a clone', () => {
  const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
  const cloning = (tags: Tags, slots: Readonly<Record<string, Lsn>>, mem: Memory = settled): Decision => {
    const before = observation({
      postgres: empty,
      cluster: view({ leader: leaderKey('b'), members: members(), status: { ...TOLD, slots } }),
    });
    return decide({ ...before, self: { ...before.self, tags } }, mem);
  };
  const waited = memory({ cloneWantedMs: NOW_MS - 10_000 });

  test('uses the member’s slot if the leader publishes it', () => {
    expect(cloning({}, TOLD.slots).plan.steps).toMatchObject([{ job: { kind: 'clone', from: { slot: 'a' } } }]);
  });

  test('uses no slot, after a wait, if the leader keeps none', () => {
    expect(steps(cloning({}, {}))).toEqual([]);
    expect(cloning({}, {}, waited).plan.steps).toMatchObject([{ job: { kind: 'clone', from: { slot: undefined } } }]);
  });

  test('uses no slot, without waiting, for a nostream member', () => {
    expect(cloning({ nostream: true }, {}).plan.steps).toMatchObject([
      { job: { kind: 'clone', from: { slot: undefined } } },
    ]);
  });
});
