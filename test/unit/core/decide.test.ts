import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import type { StepKind } from '../../../src/core/model/plan.ts';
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
  voteOf,
  postgres,
  primary,
  sender,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const ledByB = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' }), member('c')] });
const ledByA = view({ leader: leaderKey('a') });
const upstreamB = { host: 'b', port: 5432 };
const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
const nothing = view({
  initialize: { value: undefined, revision: 0 },
  config: { value: undefined, raw: undefined, revision: 0 },
  term: { value: undefined, revision: 0 },
  members: [],
});
const settledLeader = { checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS };

describe('fencing', () => {
  ruleTable([
    {
      name: 'a primary without a lease is killed',
      obs: observation({ postgres: primary() }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'a primary whose lease is lost is killed',
      obs: observation({ postgres: primary(), lease: { kind: 'lost', term: 10, why: 'refused' }, cluster: ledByA }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'a primary past its own deadline is killed',
      obs: observation({ postgres: primary(), lease: held(10, { deadlineMs: NOW_MS }), cluster: ledByA }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'a primary is killed if another member holds the leader lock',
      obs: observation({ postgres: primary(), lease: held(10), cluster: view({ leader: leaderKey('b', 20) }) }),
      rule: 'F30',
      steps: ['abandonLease', 'fence'],
    },
    {
      name: 'a view older than the term is ignored',
      obs: observation({
        postgres: primary({ senders: [] }),
        lease: held(200),
        cluster: view({ leader: undefined, revision: 150 }),
      }),
      rule: 'P90',
      steps: [],
    },
    {
      name: 'an unresponsive server that was a primary is killed',
      obs: observation({ postgres: postgres() }),
      mem: { role: 'primary' },
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'a standby needs no lease',
      obs: observation({ postgres: standby({ upstream: upstreamB, receiverRuns: true }), cluster: ledByB }),
      rule: 'R90',
      steps: [],
    },
    {
      name: 'the term that the local guard is armed for is resumed',
      obs: observation({
        postgres: primary(),
        cluster: ledByA,
        guard: { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 2_000 },
      }),
      rule: 'F10',
      steps: ['adoptKey'],
    },
    {
      name: 'a guard that is armed for another term is ignored',
      obs: observation({
        postgres: primary(),
        cluster: ledByA,
        guard: { kind: 'armed', term: 9, leaseId: 'lease-leader', deadlineMs: NOW_MS + 2_000 },
      }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'a lost lease is discarded once nothing can write',
      obs: observation({ postgres: down(), lease: { kind: 'lost', term: 10, why: 'refused' } }),
      rule: 'F40',
      steps: ['disarmGuard'],
    },
  ]);
});

describe('bootstrap', () => {
  ruleTable([
    {
      name: 'without a cluster, a member tries to create /initialize',
      obs: observation({ postgres: empty, cluster: nothing }),
      rule: 'B60',
      steps: ['raceInitialize'],
    },
    {
      name: 'the winner initializes the cluster',
      obs: observation({
        postgres: empty,
        cluster: { ...nothing, initialize: { value: '', revision: 5 }, bootstrapper: 'a' },
      }),
      rule: 'B50',
      steps: ['startJob'],
    },
    {
      name: 'the loser waits',
      obs: observation({
        postgres: empty,
        cluster: { ...nothing, initialize: { value: '', revision: 5 }, bootstrapper: 'b' },
      }),
      rule: 'B80',
      steps: [],
    },
    {
      name: 'the new cluster gets its first leader',
      obs: observation({
        postgres: down({ state: 'shut down' }),
        cluster: {
          ...nothing,
          config: configKey({}, 2),
          initialize: { value: '', revision: 5 },
          bootstrapper: 'a',
        },
      }),
      rule: 'B55',
      steps: ['takeKey'],
    },
    {
      name: 'the first leader starts as primary',
      obs: observation({
        postgres: down({ state: 'shut down' }),
        lease: held(10),
        cluster: view({ leader: leaderKey('a') }),
      }),
      rule: 'D10',
      steps: ['startJob'],
    },
    {
      name: 'a member without data clones from the leader',
      obs: observation({
        postgres: empty,
        cluster: { ...ledByB, status: { optime: undefined, slots: { a: at(1) }, retainSlots: [] } },
      }),
      rule: 'B70',
      steps: ['startJob'],
    },
    {
      name: 'a member without data waits for its slot before it clones',
      obs: observation({ postgres: empty, cluster: ledByB }),
      rule: 'B70',
      steps: [],
    },
    {
      name: 'the remains of an interrupted clone are moved aside',
      obs: observation({
        postgres: postgres({ postmaster: undefined, data: { kind: 'unfinished', work: 'clone' } }),
        cluster: ledByB,
      }),
      rule: 'B30',
      steps: ['startJob'],
    },
    {
      name: 'the data of another cluster is refused',
      obs: observation({ postgres: down({ systemId: '1234567890123' }) }),
      rule: 'G10',
      steps: ['exit'],
    },
    {
      name: 'the leader rewrites an invalid system identifier',
      obs: observation({
        postgres: primary(),
        lease: held(),
        cluster: view({ leader: leaderKey('a'), initialize: { value: 'nonsense', revision: 9 } }),
      }),
      rule: 'G20',
      steps: ['setInitialize'],
    },
    {
      name: 'only the leader restores a deleted system identifier (known failure 41)',
      obs: observation({
        postgres: standby({ upstream: upstreamB, receiverRuns: true }),
        cluster: { ...ledByB, initialize: { value: undefined, revision: 9 } },
      }),
      rule: 'R90',
      steps: [],
    },
    {
      name: 'bootstrap of an existing cluster is refused',
      obs: observation({ postgres: empty, cluster: ledByB, requests: [{ kind: 'bootstrap', id: 1 }] }),
      rule: 'B10',
      steps: ['answer'],
    },
  ]);
});

describe('the holder of the leader lock', () => {
  const claimed = { term: { value: { name: 'a', timeline: 2 }, revision: 10 } };
  ruleTable([
    {
      name: 'is promoted once its WAL receiver has stopped',
      obs: observation({ postgres: standby(), lease: held(), cluster: view({ ...claimed, leader: leaderKey('a') }) }),
      rule: 'L40',
      steps: ['startJob'],
    },
    {
      name: 'releases the lock if its reserved timeline is already in use',
      obs: observation({ postgres: standby(), lease: held(), cluster: ledByA }),
      rule: 'L30',
      steps: ['releaseKey'],
    },
    {
      name: 'stops the WAL receiver first',
      obs: observation({ postgres: standby({ receiverRuns: true }), lease: held(), cluster: ledByA }),
      rule: 'L20',
      steps: ['startJob'],
    },
    {
      name: 'gives up after failed promotions',
      obs: observation({ postgres: standby(), lease: held(), cluster: ledByA }),
      mem: { promoteTries: 2 },
      rule: 'L30',
      steps: ['releaseKey'],
    },
    {
      name: 'releases a lock for which it holds no lease',
      obs: observation({ postgres: down(), cluster: ledByA }),
      rule: 'L10',
      steps: ['releaseKey'],
    },
    {
      name: 'restarts a crashed PostgreSQL',
      obs: observation({ postgres: down(), lease: held(), cluster: ledByA }),
      mem: { servingTerm: 10 },
      rule: 'D20',
      steps: ['startJob'],
    },
    {
      name: 'releases the lock if PostgreSQL cannot be started',
      obs: observation({ postgres: down(), lease: held(), cluster: ledByA }),
      mem: { servingTerm: 10, startTries: 3 },
      rule: 'D20',
      steps: ['releaseKey'],
    },
    {
      name: 'continues as leader',
      obs: observation({
        postgres: primary({ slots: [] }),
        lease: held(),
        cluster: view({
          leader: leaderKey('a'),
          members: [member('a')],
          status: { optime: at(1000), slots: { a: at(1000) }, retainSlots: ['a'] },
        }),
      }),
      mem: settledLeader,
      rule: 'P90',
      steps: [],
    },
    {
      name: 'creates slots before replicas need them',
      obs: observation({ postgres: primary({ slots: [] }), lease: held(), cluster: ledByA }),
      mem: settledLeader,
      rule: 'P10',
      steps: ['writeStatus', 'createSlot', 'createSlot'],
    },
    {
      name: 'continues as leader while etcd is unreachable',
      obs: observation({ postgres: primary(), lease: held(), cluster: unknown('no answer') }),
      rule: 'U10',
      steps: [],
    },
  ]);

  test('makes commits wait for every member of /sync before it is promoted', () => {
    const cluster = view({
      ...claimed,
      leader: leaderKey('a'),
      sync: { value: syncOf('a', ['b', 'c']), revision: 30 },
    });
    const [step] = decide(observation({ postgres: standby(), lease: held(), cluster }), memory()).plan.steps;
    expect(step).toMatchObject({ job: { kind: 'promote', aboveTimeline: 1, settings: { syncNames: '2 (b,c)' } } });
  });

  test('does not renew its lease while PostgreSQL hangs', () => {
    const hung = decide(
      observation({ postgres: postgres(), lease: held(), cluster: ledByA }),
      memory({ role: 'primary', servingTerm: 10, answeredMs: NOW_MS - 5_001 }),
    );
    expect(hung.plan.verdict.kind).toBe('withhold');
    const busy = decide(
      observation({ postgres: postgres(), lease: held(), cluster: ledByA }),
      memory({ role: 'primary', servingTerm: 10, answeredMs: NOW_MS - 4_999 }),
    );
    expect(busy.plan.verdict.kind).toBe('renew');
  });
});

describe('switchover', () => {
  const wanted = view({ leader: leaderKey('a'), failover: { value: { leader: 'a', candidate: 'b' }, revision: 60 } });
  const serving = primary({ senders: [sender('b'), sender('c')] });
  const stopped = {
    switchover: {
      term: 10,
      revision: 60,
      candidate: 'b',
      shutdownLsn: at(1100),
      stoppedMs: NOW_MS - 50,
      releasedMs: undefined,
    },
    servingTerm: 10,
  };
  const peers = (received: number): Observation['peers'] =>
    new Map([
      [
        'b',
        {
          kind: 'seen',
          atMs: NOW_MS,
          value: {
            role: 'replica',
            state: 'running',
            location: undefined,
            receivedLsn: at(received),
            replayedLsn: at(received),
            timeline: 1,
            tags: {},
            watchdogFailed: false,
          },
        },
      ],
    ]);
  ruleTable([
    {
      name: 'PostgreSQL is stopped',
      obs: observation({ postgres: serving, lease: held(), cluster: wanted, peers: peers(1000) }),
      mem: { ...settledLeader, checkpointedFor: { revision: 60, sinceMs: NOW_MS } },
      rule: 'S40',
      steps: ['startJob'],
    },
    {
      name: 'it is refused if the candidate is not streaming',
      obs: observation({ postgres: primary(), lease: held(), cluster: wanted }),
      mem: settledLeader,
      rule: 'S30',
      steps: ['writeFailover'],
    },
    {
      name: 'a scheduled one waits',
      obs: observation({
        postgres: serving,
        lease: held(),
        cluster: view({
          ...wanted,
          failover: { value: { leader: 'a', candidate: 'b', scheduledAt: '2030-01-01T00:00:00+00:00' }, revision: 60 },
        }),
      }),
      mem: settledLeader,
      rule: 'P10',
      steps: ['writeStatus'],
    },
    {
      name: 'the candidate is asked whether it has all WAL',
      obs: observation({ postgres: down({ state: 'shut down' }), lease: held(), cluster: wanted }),
      mem: stopped,
      rule: 'S15',
      steps: [],
    },
    {
      name: 'a candidate at the start of the shutdown checkpoint has not received it yet',
      obs: observation({ postgres: down({ state: 'shut down' }), lease: held(), cluster: wanted, peers: peers(1100) }),
      mem: stopped,
      rule: 'S15',
      steps: [],
    },
    {
      name: 'the leader lock is released once the candidate has the shutdown checkpoint',
      obs: observation({ postgres: down({ state: 'shut down' }), lease: held(), cluster: wanted, peers: peers(1101) }),
      mem: stopped,
      rule: 'S10',
      steps: ['releaseKey'],
    },
    {
      name: 'it is aborted if the candidate does not receive the shutdown checkpoint',
      obs: observation({ postgres: down({ state: 'shut down' }), lease: held(), cluster: wanted }),
      mem: { ...stopped, switchover: { ...stopped.switchover, stoppedMs: NOW_MS - 6_000 } },
      rule: 'S20',
      steps: ['writeFailover', 'startJob'],
    },
  ]);
});

describe('a member when another one is the leader', () => {
  const forked = {
    ...ledByB,
    members: [member('a'), member('b', { role: 'primary', timeline: 2 })],
    history: { value: [{ timeline: 1, lsn: at(1000), reason: 'r' }], revision: 11 },
  };
  const recorded = { id: '1', verdict: 'diverged', isHeld: false, leader: 'b', atMs: NOW_MS } as const;
  ruleTable([
    {
      name: 'follows the leader',
      obs: observation({ postgres: standby(), cluster: ledByB }),
      rule: 'R40',
      steps: ['startJob'],
    },
    {
      name: 'withdraws its vote first',
      obs: observation({ postgres: standby(), cluster: { ...ledByB, votes: [voteOf('a', 1000)] } }),
      rule: 'R10',
      steps: ['withdrawVote'],
    },
    {
      name: 'withdraws a vote whose outcome is unknown',
      obs: observation({ postgres: standby(), cluster: ledByB, unsettled: new Set(['vote'] as const) }),
      rule: 'R10',
      steps: ['withdrawVote'],
    },
    {
      name: 'stops streaming from the old leader even before the new one serves',
      obs: observation({
        postgres: standby({ upstream: { host: 'c', port: 5432 }, receiverRuns: true }),
        cluster: view({ leader: leaderKey('b') }),
      }),
      rule: 'R20',
      steps: ['startJob'],
    },
    {
      name: 'follows if its WAL ends at or before the fork',
      obs: observation({ postgres: standby(), cluster: forked }),
      rule: 'R40',
      steps: ['startJob'],
    },
    {
      name: 'is stopped if it has WAL beyond the fork',
      obs: observation({ postgres: standby({ receivedLsn: at(1001) }), cluster: forked }),
      rule: 'R30',
      steps: ['startJob'],
    },
    {
      name: 'first finds the end of its WAL if it crashed as primary',
      obs: observation({ postgres: down(), cluster: forked }),
      rule: 'D50',
      steps: ['startJob'],
    },
    {
      name: 'is rewound if it was a primary and shut down cleanly beyond the fork',
      obs: observation({ postgres: down({ state: 'shut down', checkpointLsn: at(1000) }), cluster: forked }),
      mem: { recorded },
      rule: 'D60',
      steps: ['startJob'],
    },
    {
      name: 'follows if the leader has its shutdown checkpoint',
      obs: observation({
        postgres: down({ state: 'shut down', checkpointLsn: at(900), checkpointEndLsn: at(1000) }),
        cluster: forked,
      }),
      rule: 'D70',
      steps: ['startJob'],
    },
    {
      name: 'is reinitialized if pg_rewind cannot be used',
      obs: observation({
        postgres: postgres({
          postmaster: undefined,
          data: {
            kind: 'cluster',
            control: control({ state: 'shut down', checkpointLsn: at(1000), rewindable: false }),
            standbySignal: false,
          },
        }),
        cluster: forked,
      }),
      mem: { recorded },
      rule: 'D60',
      steps: ['startJob'],
    },
    {
      name: 'does not reload in the first moment after losing its connection',
      obs: observation({ postgres: standby({ upstream: upstreamB }), cluster: ledByB }),
      rule: 'R80',
      steps: [],
    },
    {
      name: 'reconnects soon after losing its connection',
      mem: { notStreamingSinceMs: NOW_MS - 200 },
      obs: observation({ postgres: standby({ upstream: upstreamB }), cluster: ledByB }),
      rule: 'R80',
      steps: ['applySettings'],
    },
    {
      name: 'limits how often it reconnects',
      obs: observation({ postgres: standby({ upstream: upstreamB }), cluster: ledByB }),
      mem: { nudgedMs: NOW_MS - 100 },
      rule: 'R90',
      steps: [],
    },
    {
      name: 'waits for a leader that does not serve yet',
      obs: observation({ postgres: down({ state: 'shut down' }), cluster: view({ leader: leaderKey('b') }) }),
      rule: 'D53',
      steps: [],
    },
  ]);
});

describe('agent shutdown', () => {
  const shutdown = [{ kind: 'shutdown', id: 7 }] as const;
  ruleTable([
    {
      name: 'PostgreSQL is stopped',
      obs: observation({ postgres: primary(), lease: held(), cluster: ledByA, requests: shutdown }),
      rule: 'X20',
      steps: ['startJob'],
    },
    {
      name: 'the leader lock is released after PostgreSQL has stopped',
      obs: observation({ postgres: down({ state: 'shut down' }), lease: held(), cluster: ledByA, requests: shutdown }),
      rule: 'X30',
      steps: ['releaseKey', 'exit'],
    },
  ]);
});

test('a server left running by an interrupted bootstrap is stopped first (B30)', () => {
  const left = postgres({ data: { kind: 'unfinished', work: 'bootstrap' }, sql: unknown('no answer') });
  const { rule, plan } = decide(observation({ postgres: left, cluster: nothing }), memory());
  expect({ rule, steps: plan.steps }).toMatchObject({
    rule: 'B30',
    steps: [{ kind: 'startJob', job: { kind: 'stop', mode: 'immediate' } }],
  });
});

test('the outcome of a job is attributed to the rule that started it', () => {
  const job = {
    kind: 'follow',
    follow: undefined,
    settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: true },
  } as const;
  const ended = { job, outcome: { kind: 'failed', why: 'refused' }, startedMs: NOW_MS - 10, endedMs: NOW_MS } as const;
  const first = decide(observation({ postgres: standby(), cluster: ledByB }), memory());
  const { events } = decide(observation({ postgres: standby(), cluster: ledByB, ended }), first.memory);
  expect(events.map(({ kind, rule }) => ({ kind, rule }))).toEqual([{ kind: 'job.failed', rule: first.rule }]);
});

test('etcd must be unreachable for a while before PostgreSQL is started without it', () => {
  const silent = observation({ postgres: down({ state: 'shut down' }), cluster: unknown('no answer') });
  expect(decide(silent, memory()).rule).toBe('U30');
  expect(decide(silent, memory({ silentSinceMs: NOW_MS - 3_000 })).rule).toBe('U20');
});

describe('a server that rejects the password', () => {
  const refused = { ...postgres({ loginRefused: 'password authentication failed' }) };
  const asStandby = {
    ...refused,
    data: { kind: 'cluster', control: control({ state: 'in archive recovery' }), standbySignal: true },
  } as const;
  ruleTable([
    {
      name: 'makes the agent exit if it has never logged in',
      obs: observation({ postgres: asStandby, cluster: ledByB }),
      rule: 'G05',
      steps: ['exit'],
    },
    {
      name: 'is stopped first if this agent started it',
      obs: observation({ postgres: asStandby, cluster: ledByB }),
      mem: { startTries: 1, role: 'replica' },
      rule: 'G05',
      steps: ['startJob'],
    },
    {
      name: 'is tolerated by an agent that has logged in before',
      obs: observation({ postgres: asStandby, cluster: ledByB }),
      mem: { wasLetIn: true, role: 'replica' },
      rule: 'Z90',
      steps: [],
    },
  ]);
});

test('nothing is written to etcd while it is unreachable', () => {
  const kinds: StepKind[] = ['takeKey', 'writeSync', 'putVote', 'setInitialize', 'writeConfig', 'raceInitialize'];
  for (const pg of [primary(), standby(), down(), empty]) {
    for (const lease of [held(), { kind: 'none' }, { kind: 'lost', term: 1, why: '' }] as const) {
      const { plan } = decide(observation({ postgres: pg, lease, cluster: unknown('no answer') }), memory());
      expect(plan.steps.filter((step) => kinds.includes(step.kind))).toEqual([]);
    }
  }
});
