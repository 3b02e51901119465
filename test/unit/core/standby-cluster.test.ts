// A cluster that replicates from another one. Its leader accepts no writes, and a former primary is demoted.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Job } from '../../../src/core/model/job.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  control,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  physicalSlot,
  voteOf,
  postgres,
  primary,
  sender,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { type RuleCase, ruleTable } from '../../support/rule-cases.ts';

const SECTION = { host: 'far', port: 5433, primary_slot_name: 'Near' };
const RAW = { standby_cluster: SECTION };
const GIVEN = 'far:5433 near demo/a';
const FAR = { host: 'far', port: 5433 };

const ofStandby = (more: Partial<ClusterView> = {}): ClusterView =>
  view({
    config: configKey(RAW),
    leader: leaderKey('a'),
    members: [member('a', { role: 'standby_leader' }), member('b'), member('c')],
    ...more,
  });
const armed = { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 4_000 } as const;
const streaming = { status: 'streaming', upstream: FAR, slot: 'near', timeline: 1 } as const;
const following = (more = {}) => standby({ upstream: FAR, receiver: streaming, receiverRuns: true, ...more });
const leads = (more: Partial<Omit<Observation, 'cluster'>> & { cluster?: ClusterView } = {}): Observation =>
  observation({ postgres: following(), lease: held(10, { unguarded: true }), cluster: ofStandby(), ...more });
/** A state with no pending work. */
const settled: Partial<Memory> = {
  remoteGiven: GIVEN,
  appliedConfig: 4,
  appliedLocal: 0,
  statusAtMs: NOW_MS,
  nudgedMs: NOW_MS,
};
const quiet: Partial<ClusterView> = {
  status: { optime: at(1000), slots: { a: at(1000), b: at(900), c: at(900) }, retainSlots: ['a', 'b', 'c'] },
};
const wasPrimary = down({ state: 'shut down', checkpointLsn: at(950) }, true);
const noSync = { value: syncOf(undefined), revision: 0 };
const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
const newborn: Partial<ClusterView> = { leader: undefined, members: [], term: { value: undefined, revision: 0 } };
const mine = { ...newborn, initialize: { value: '', revision: 9 }, bootstrapper: 'a' };

function jobOf(obs: Observation, mem: Partial<Memory> = {}): Job | undefined {
  const step = decide(obs, memory(mem)).plan.steps.find(({ kind }) => kind === 'startJob');
  return step?.kind === 'startJob' ? step.job : undefined;
}

const DEMOTION: readonly RuleCase[] = [
  {
    name: 'a primary is stopped, and the lock is kept',
    obs: leads({ postgres: primary(), lease: held(), guard: armed }),
    rule: 'C10',
    steps: ['startJob'],
  },
  {
    name: 'a running checkpoint is cancelled first',
    obs: leads({
      postgres: primary(),
      lease: held(),
      job: { job: { kind: 'checkpoint' }, startedMs: 0, deadlineMs: NOW_MS + 9, progress: undefined, cancelled: false },
    }),
    rule: 'C10',
    steps: ['cancelJob'],
  },
  {
    name: 'in maintenance mode the primary keeps running',
    obs: leads({
      postgres: primary(),
      cluster: ofStandby({ config: configKey({ ...RAW, pause: true }), ...quiet }),
    }),
    mem: { ...settled, checkpointTerm: 10, historyTerm: 10, servingTerm: 10 },
    rule: 'Y60',
    steps: ['notePause'],
  },
  {
    name: 'once it is stopped, the guard is disarmed',
    obs: leads({ postgres: wasPrimary, lease: held() }),
    rule: 'C15',
    steps: ['standDown'],
  },
  {
    name: 'a former primary checks for divergence from the remote cluster before it follows',
    obs: leads({ postgres: wasPrimary }),
    rule: 'D55',
    steps: ['startJob'],
  },
  {
    name: 'without divergence, it is started and follows the remote cluster',
    obs: leads({ postgres: wasPrimary }),
    mem: { recorded: { id: '1', verdict: 'none', isHeld: false, leader: 'far:5433', atMs: NOW_MS } },
    rule: 'D70',
    steps: ['startJob'],
  },
  {
    name: 'if the remote cluster is unreachable, it is started with its data unchanged',
    obs: leads({ postgres: wasPrimary }),
    mem: { remoteUnasked: true },
    rule: 'D70',
    steps: ['startJob'],
  },
  {
    name: 'after a divergence, /sync is deleted before data is discarded',
    obs: leads({ postgres: wasPrimary, cluster: ofStandby({ sync: { value: syncOf('a', ['b']), revision: 6 } }) }),
    mem: { recorded: { id: '1', verdict: 'diverged', isHeld: false, leader: 'far:5433', atMs: NOW_MS } },
    rule: 'D54',
    steps: ['deleteSync'],
  },
  {
    name: 'after a divergence, it is rewound from the remote cluster',
    obs: leads({
      postgres: wasPrimary,
      cluster: ofStandby({ sync: noSync, config: configKey({ ...RAW, postgresql: { use_pg_rewind: true } }) }),
    }),
    mem: { recorded: { id: '1', verdict: 'diverged', isHeld: false, leader: 'far:5433', atMs: NOW_MS } },
    rule: 'D60',
    steps: ['startJob'],
  },
  {
    name: 'a crashed server runs crash recovery first, to find the end of its WAL',
    obs: leads({ postgres: down({ state: 'in production' }) }),
    rule: 'D50',
    steps: ['startJob'],
  },
  {
    name: 'a crashed primary is not restarted as primary',
    obs: leads({ postgres: down({ state: 'shut down' }) }),
    mem: { servingTerm: 10, remoteUnasked: true },
    rule: 'D70',
    steps: ['startJob'],
  },
];

/** The `standby_cluster` section was added and removed while PostgreSQL was down for a switchover. */
const stopped = {
  term: 10,
  revision: 7,
  candidate: 'b',
  shutdownLsn: at(950),
  stoppedMs: NOW_MS - 9_000,
  releasedMs: undefined,
};
const CHANGED_MIND: readonly RuleCase[] = [
  {
    name: 'a server that was already stopped is started as a standby',
    obs: leads({ postgres: down({ state: 'shut down' }), cluster: ofStandby({ config: configKey() }) }),
    mem: { standbyLedMs: NOW_MS - 1_000 },
    rule: 'D70',
    steps: ['startJob'],
  },
  {
    name: 'a cancelled switchover does not restart it as primary',
    obs: leads({ postgres: down({ state: 'shut down' }), cluster: ofStandby({ config: configKey() }) }),
    mem: { standbyLedMs: NOW_MS - 1_000, switchover: stopped },
    rule: 'D70',
    steps: ['startJob'],
  },
  {
    name: 'a crashed server is not restarted as primary either',
    obs: leads({ postgres: down({ state: 'in production' }), cluster: ofStandby({ config: configKey() }) }),
    mem: { standbyLedMs: NOW_MS - 1_000, servingTerm: 10 },
    rule: 'D70',
    steps: ['startJob'],
  },
];

const LEADING: readonly RuleCase[] = [
  { name: 'follows the remote cluster', obs: leads({ postgres: standby() }), rule: 'C40', steps: ['startJob'] },
  {
    name: 'applies a changed remote slot',
    obs: leads(),
    mem: { ...settled, remoteGiven: 'far:5433  demo/a' },
    rule: 'C40',
    steps: ['startJob'],
  },
  {
    name: 'applies the slot again if the receiver uses another one',
    obs: leads({ postgres: following({ receiver: { ...streaming, slot: 'old' } }) }),
    mem: settled,
    rule: 'C40',
    steps: ['startJob'],
  },
  {
    name: 'resumes paused replay',
    obs: leads({ postgres: following({ replayPaused: true }) }),
    mem: settled,
    rule: 'C45',
    steps: ['resumeReplay'],
  },
  {
    name: 'applies a changed configuration',
    obs: leads(),
    mem: { ...settled, appliedConfig: 3 },
    rule: 'C50',
    steps: ['applySettings'],
  },
  {
    name: 'retries when it is not connected',
    obs: leads({ postgres: standby({ upstream: FAR }) }),
    mem: { ...settled, nudgedMs: 0 },
    rule: 'C60',
    steps: ['applySettings'],
  },
  {
    name: 'deletes /sync once it follows the remote cluster, and publishes its position',
    obs: leads({ cluster: ofStandby({ sync: { value: syncOf('a', ['b']), revision: 6 } }) }),
    mem: { ...settled, statusAtMs: 0 },
    rule: 'C70',
    steps: ['deleteSync', 'writeStatus'],
  },
  {
    name: 'keeps /sync until it follows the remote cluster',
    obs: leads({
      postgres: standby({ upstream: FAR }),
      cluster: ofStandby({ ...quiet, sync: { value: syncOf('a', ['b']), revision: 6 } }),
    }),
    mem: settled,
    rule: 'C90',
    steps: [],
  },
  {
    name: 'creates the other members’ slots',
    obs: leads({ postgres: following({ slots: [physicalSlot('b')] }) }),
    mem: settled,
    rule: 'C70',
    steps: ['writeStatus', 'createSlot'],
  },
  {
    name: 'is stopped for repair if it has diverged from the remote cluster',
    obs: leads({
      postgres: { ...standby({ upstream: FAR }), trouble: { kind: 'diverged', text: 'new timeline 2 forked off' } },
    }),
    mem: {
      ...settled,
      notStreamingSinceMs: NOW_MS - 20_000,
      progress: { receivedLsn: at(1000), replayedLsn: at(1000), atMs: NOW_MS - 20_000 },
    },
    rule: 'M40',
    steps: [],
  },
  {
    name: 'is stopped to be cloned from the remote cluster',
    obs: leads({ postgres: standby({ upstream: FAR }) }),
    mem: { ...settled, reclone: { cause: 'walRemoved', why: 'gone', fromLeader: false } },
    rule: 'M20',
    steps: ['startJob'],
  },
  {
    name: 'clones the remote cluster under its lock if it has no data',
    obs: leads({ postgres: empty }),
    rule: 'C80',
    steps: ['startJob'],
  },
  {
    name: 'has a start that cannot finish cancelled',
    obs: leads({
      postgres: {
        ...postgres({
          data: { kind: 'cluster', control: control({ state: 'in archive recovery' }), standbySignal: true },
          starting: true,
        }),
        trouble: { kind: 'walRemoved', text: 'requested WAL segment has already been removed' },
      },
    }),
    mem: { startingSinceMs: NOW_MS - 20_000 },
    rule: 'M30',
    steps: ['startJob'],
  },
  {
    name: 'waits while PostgreSQL starts',
    obs: leads({
      postgres: postgres({
        starting: true,
        data: { kind: 'cluster', control: control({ state: 'in archive recovery' }), standbySignal: true },
      }),
    }),
    rule: 'C90',
    steps: [],
  },
];

const OTHERS: readonly RuleCase[] = [
  {
    name: 'the most advanced member acquires the free lock',
    obs: observation({
      postgres: standby(),
      cluster: ofStandby({
        leader: undefined,
        members: [member('a'), member('b'), member('c')],
        votes: [voteOf('a', 1000), voteOf('b', 900), voteOf('c', 900)],
      }),
      vacancy: { sinceMs: NOW_MS - 100, previous: { name: 'b', term: 10, leaseTtlMs: 6_000 }, manner: 'released' },
    }),
    mem: { vote: { term: 10, position: { timeline: 1, lsn: at(1000) } }, candidateSinceMs: NOW_MS - 100 },
    rule: 'V80',
    steps: ['takeKey'],
  },
  {
    name: 'no upstream is changed when the lock expires in maintenance mode (known failure 56)',
    obs: observation({
      postgres: { ...standby({ upstream: { host: 'b', port: 5432 } }), pauseNoted: true },
      cluster: ofStandby({ leader: undefined, config: configKey({ ...RAW, pause: true }) }),
    }),
    rule: 'Y80',
    steps: [],
  },
  {
    name: 'a replica follows the standby leader, regardless of /history',
    obs: observation({
      postgres: standby({ timeline: 1 }),
      cluster: ofStandby({
        leader: leaderKey('b'),
        members: [member('a'), member('b', { role: 'standby_leader', timeline: 2 })],
      }),
    }),
    rule: 'R40',
    steps: ['startJob'],
  },
  {
    name: 'a member on another timeline asks the leader for its history',
    obs: observation({
      postgres: down({ state: 'shut down in recovery', minRecoveryEndLsn: at(900), minRecoveryEndTimeline: 1 }, true),
      cluster: ofStandby({
        leader: leaderKey('b'),
        members: [member('a'), member('b', { role: 'standby_leader', timeline: 2 })],
      }),
    }),
    rule: 'D55',
    steps: ['startJob'],
  },
];

const BIRTH: readonly RuleCase[] = [
  {
    name: 'the member that holds /initialize clones the remote cluster',
    obs: observation({ postgres: empty, cluster: ofStandby(mine) }),
    rule: 'C80',
    steps: ['startJob'],
  },
  {
    name: 'a failed clone releases /initialize',
    obs: observation({ postgres: empty, cluster: ofStandby(mine) }),
    mem: { cloneTries: 1, holdOffMs: NOW_MS + 900 },
    rule: 'C75',
    steps: ['cancelInitialize'],
  },
  {
    name: 'after a failed clone, other members go first',
    obs: observation({
      postgres: empty,
      cluster: ofStandby({ ...newborn, initialize: { value: undefined, revision: 0 } }),
    }),
    mem: { cloneTries: 1, holdOffMs: NOW_MS + 900 },
    rule: 'C77',
    steps: [],
  },
  {
    name: 'after the clone, the lock is acquired before PostgreSQL is started',
    obs: observation({
      postgres: postgres({
        postmaster: undefined,
        data: { kind: 'cluster', control: control(), standbySignal: true, backupLabel: true },
      }),
      cluster: ofStandby(mine),
    }),
    rule: 'C85',
    steps: ['takeKey'],
  },
];

const PROMOTION: readonly RuleCase[] = [
  {
    name: 'the standby leader’s term ends, so that a primary is elected in a new one',
    obs: leads({ cluster: ofStandby({ config: configKey() }) }),
    mem: { standbyLedMs: NOW_MS - 1_000 },
    rule: 'C25',
    steps: ['releaseKey'],
  },
  {
    name: 'the elected member is promoted under a guard',
    obs: leads({
      lease: held(),
      postgres: standby(),
      cluster: ofStandby({ config: configKey(), term: { value: { name: 'a', timeline: 2 }, revision: 10 } }),
    }),
    rule: 'L40',
    steps: ['startJob'],
  },
  {
    name: 'no member is promoted in maintenance mode',
    obs: leads({
      postgres: { ...following(), pauseNoted: true },
      cluster: ofStandby({ config: configKey({ pause: true }) }),
    }),
    mem: { standbyLedMs: NOW_MS - 1_000 },
    rule: 'C20',
    steps: [],
  },
  {
    name: 'a manually promoted server is guarded immediately',
    obs: leads({ postgres: primary() }),
    mem: { standbyLedMs: NOW_MS - 1_000 },
    rule: 'Y85',
    steps: ['armGuard'],
  },
];

const request = { value: { leader: 'a', candidate: 'b' }, revision: 7 };
const reachable = new Map([['b', seen(peerStatus(), NOW_MS)]]);
const withB = following({ senders: [sender('b')] });

const HANDING_OVER: readonly RuleCase[] = [
  {
    name: 'the candidate is queried first',
    obs: leads({ postgres: withB, cluster: ofStandby({ failover: request }) }),
    mem: settled,
    rule: 'S35',
    steps: [],
  },
  {
    name: 'the lock is released, and nothing is stopped',
    obs: leads({ postgres: withB, cluster: ofStandby({ failover: request }), peers: reachable }),
    mem: settled,
    rule: 'C30',
    steps: ['releaseKey'],
  },
  {
    name: 'is refused if the candidate does not stream from the leader',
    obs: leads({ cluster: ofStandby({ failover: request }), peers: reachable }),
    mem: settled,
    rule: 'S30',
    steps: ['writeFailover'],
  },
];

describe('the primary of a cluster that has become a standby cluster', () => {
  ruleTable(DEMOTION);

  test('is not restarted as primary while etcd is unreachable', () => {
    const obs = { ...leads({ postgres: down({ state: 'in production' }), lease: held() }), cluster: unknown('silent') };
    const before = memory({ servingTerm: 10, syncNamesSeen: '', lastConfig: ofStandby().config.value });
    expect(decide(obs, before).rule).toBe('U30');
    expect(decide(obs, { ...before, lastConfig: configKey().value }).rule).toBe('U15');
  });

  test('is stopped to become a standby', () => {
    expect(jobOf(leads({ postgres: primary(), lease: held(), guard: armed }))).toMatchObject({
      kind: 'stop',
      mode: 'fast',
      asStandby: true,
    });
  });
});

describe('a term during which standby_cluster was configured', () => {
  ruleTable(CHANGED_MIND);

  test('remains a primary’s term if no demotion happened', () => {
    const obs = leads({ postgres: primary(), lease: held(), guard: armed });
    const before = memory({ ...settled, lastConfig: ofStandby().config.value });
    expect(decide(obs, before).memory.standbyLedMs).toBeUndefined();
    expect(decide(leads(), before).memory.standbyLedMs).toBe(NOW_MS);
  });
});

describe('the leader of a standby cluster', () => {
  ruleTable(LEADING);

  test('uses the configured remote slot, and a name that no member of the remote cluster has', () => {
    expect(jobOf(leads({ postgres: standby() }))).toMatchObject({
      kind: 'follow',
      follow: { upstream: FAR, slot: 'near', remote: { applicationName: 'demo/a' } },
    });
  });

  test('has nothing to do, renews its lease without a guard, and reports its role', () => {
    const decision = decide(
      leads({ cluster: ofStandby(quiet) }),
      memory({ ...settled, slots: { ...memory().slots, membersSeen: undefined } }),
    );
    const again = decide(leads({ cluster: ofStandby(quiet) }), { ...decision.memory, statusAtMs: NOW_MS });
    expect([decision.plan.verdict.kind, decision.plan.publish?.role]).toEqual(['renew', 'standby_leader']);
    expect([again.rule, again.why]).toEqual(['C90', 'no action. I am (a), the standby leader with the lock']);
    expect(decision.plan.publish).not.toHaveProperty('checkpointAfterPromote');
  });

  test('keeps running while etcd is unreachable, and stops being leader when its lease expires', () => {
    const lost = decide(
      leads({ lease: { kind: 'none' }, cluster: ofStandby({ leader: leaderKey('b') }) }),
      memory({
        ...settled,
        callbacks: { role: 'standby_leader', server: { pid: 42, startTicks: 4242 }, restarting: false },
      }),
    );
    expect(lost.plan.steps.map(({ kind }) => kind)).not.toContain('fence');
    expect(lost.plan.callbacks).toEqual([{ action: 'on_role_change', role: 'replica' }]);
    const silent = decide({ ...leads(), cluster: unknown('silent') }, memory({ lastConfig: ofStandby().config.value }));
    expect([silent.rule, silent.plan.steps]).toEqual(['U30', []]);
  });

  test('is reported to the callbacks', () => {
    const decision = decide(
      leads(),
      memory({ ...settled, callbacks: { role: 'replica', server: { pid: 42, startTicks: 4242 }, restarting: false } }),
    );
    expect(decision.plan.callbacks).toEqual([{ action: 'on_role_change', role: 'standby_leader' }]);
  });

  test('gets the recovery settings of the section, and the delay, which the others do not get', () => {
    const raw = {
      standby_cluster: {
        restore_command: 'cp %f %p',
        archive_cleanup_command: 'true',
        recovery_min_apply_delay: '5min',
      },
    };
    const leader = jobOf(leads({ postgres: standby(), cluster: ofStandby({ config: configKey(raw) }) }));
    expect(leader).toMatchObject({
      kind: 'follow',
      follow: undefined,
      settings: {
        recovery: { restore_command: 'cp %f %p', archive_cleanup_command: 'true', recovery_min_apply_delay: '5min' },
      },
    });
    const members = [member('a'), member('b', { role: 'standby_leader' })];
    const cluster = ofStandby({ leader: leaderKey('b'), members, config: configKey(raw) });
    const replica = jobOf(observation({ postgres: standby(), cluster }));
    expect(replica).toMatchObject({ kind: 'follow', follow: { member: 'b' } });
    expect(replica).toHaveProperty('settings.recovery', {
      restore_command: 'cp %f %p',
      archive_cleanup_command: 'true',
    });
  });

  test('is restarted as a standby leader', () => {
    const wish = { role: 'standby_leader' } as const;
    const job = jobOf(leads({ requests: [{ kind: 'restart', id: 1, wish }] }), settled);
    expect(job).toMatchObject({ kind: 'restart', role: 'standby', follow: { upstream: FAR } });
  });
});

describe('the other members', () => {
  ruleTable(OTHERS);

  test('a read-only term needs no guard', () => {
    const [first] = OTHERS;
    const step = first === undefined ? undefined : decide(first.obs, memory(first.mem)).plan.steps[0];
    // It reserves no timeline either, so the last reserved one is unchanged.
    expect(step).toMatchObject({ kind: 'takeKey', takeOver: { unguarded: true, timeline: 1 } });
  });
});

const copying = (from: string) => ({
  job: {
    kind: 'clone' as const,
    from: { member: from, upstream: FAR, slot: undefined, remote: { applicationName: 'demo/a' } },
    settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false },
  },
  startedMs: NOW_MS - 500,
  deadlineMs: NOW_MS + 9_000,
  progress: undefined,
  cancelled: false,
});

describe('the leader of a standby cluster', () => {
  test('gets the full start timeout after a clone that took longer than that', () => {
    const ended = {
      job: copying('far:5433').job,
      outcome: { kind: 'done', facts: {} },
      startedMs: 0,
      endedMs: NOW_MS,
    } as const;
    const copied = leads({ postgres: down({ state: 'in archive recovery' }, true), ended });
    expect(decide(copied, memory({ startingSinceMs: 0 })).plan.verdict.kind).toBe('renew');
  });

  test('is not stopped for a failed restart once PostgreSQL has come up after all', () => {
    const after = decide(leads({ cluster: ofStandby(quiet) }), memory({ ...settled, restartFailedTerm: 10 }));
    expect([after.plan.steps.map(({ kind }) => kind).includes('fence'), after.memory.restartFailedTerm]).toEqual([
      false,
      undefined,
    ]);
  });

  test('keeps its permanent slots with use_slots off, because they are not copies', () => {
    const config = configKey({ ...RAW, postgresql: { use_slots: false }, slots: { barman: { type: 'physical' } } });
    const obs = leads({
      cluster: ofStandby({ ...quiet, config }),
      postgres: following({
        receiver: { ...streaming, slot: undefined },
        slots: [physicalSlot('barman'), physicalSlot('b')],
      }),
    });
    const dropped = decide(obs, memory({ ...settled, remoteGiven: 'far:5433  demo/a' })).plan.steps.filter(
      (step) => step.kind === 'dropSlot',
    );
    expect(dropped).toEqual([{ kind: 'dropSlot', name: 'b' }]);
  });

  test('is unhealthy when it is not streaming, even if it is tagged nostream', () => {
    const self = { ...observation().self, tags: { nostream: true } };
    const after = decide(leads({ self, postgres: following({ receiver: undefined }) }), memory(settled));
    expect(after.memory.notStreamingSinceMs).toBe(NOW_MS);
  });
});

describe('the first member', () => {
  ruleTable(BIRTH);

  test.each([
    ['far:5433', 'J20'],
    ['elsewhere:5433', 'J10'],
  ])('keeps cloning from %s only while the configuration names it: %s', (from, rule) => {
    const obs = observation({ postgres: empty, cluster: ofStandby(mine), job: copying(from) });
    expect(decide(obs, memory()).rule).toBe(rule);
  });
});

describe('a former standby cluster', () => {
  ruleTable(PROMOTION);

  test('gets the usual time to be promoted', () => {
    const obs = leads({
      lease: held(10, { takenMs: NOW_MS - 9_000_000 }),
      cluster: ofStandby({ config: configKey() }),
    });
    expect(decide(obs, memory({ standbyLedMs: NOW_MS - 1_000 })).plan.verdict.kind).toBe('renew');
    expect(decide(obs, memory()).plan.verdict.kind).toBe('withhold');
  });
});

describe('a switchover within a standby cluster', () => {
  ruleTable(HANDING_OVER);
});

test('WAL that a demoted cluster discards may have been acknowledged, even by its own synchronous standbys', () => {
  const cluster = ofStandby({ config: configKey({ ...RAW, synchronous_mode: true }) });
  const { plan } = decide(leads({ postgres: wasPrimary, cluster }), memory());
  expect(plan.steps).toMatchObject([{ job: { kind: 'recordDivergence', mayBeAcknowledged: true } }]);
});

test('kornak.standby_application_name: member reconnects a running standby leader under its bare name', () => {
  const config = configKey({ ...RAW, kornak: { standby_application_name: 'member' } });
  expect(jobOf(leads({ cluster: ofStandby({ config }) }), settled)).toMatchObject({
    kind: 'follow',
    follow: { remote: { applicationName: 'a' } },
  });
});

describe('a new standby cluster that has only a restore_command', () => {
  const firstMember = (methods: readonly string[], state: Partial<ClusterView>): Observation => {
    const config = configKey({ standby_cluster: { restore_command: 'fetch %f %p', create_replica_methods: methods } });
    return observation({ postgres: empty, cluster: ofStandby({ ...state, config }) });
  };
  const uninitialized = { ...newborn, initialize: { value: undefined, revision: 0 } };

  test('is restored by its replica method', () => {
    expect(decide(firstMember(['restore'], uninitialized), memory()).rule).not.toBe('C77');
    expect(jobOf(firstMember(['restore'], mine))).toMatchObject({
      kind: 'clone',
      from: undefined,
      methods: ['restore'],
    });
  });

  test('does not claim /initialize if it has only pg_basebackup', () => {
    const { rule, plan } = decide(firstMember(['basebackup'], uninitialized), memory());
    expect([rule, plan.steps]).toEqual(['C77', []]);
  });
});
