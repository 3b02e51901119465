// How the leader handles switchover and failover requests, rule by rule.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView, FailoverRequest, Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation, PeerStatus } from '../../../src/core/model/observation.ts';
import type { StepKind } from '../../../src/core/model/plan.ts';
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
  patroniMember,
  peerStatus,
  postgres,
  primary,
  sender,
  standby,
  STREAMING,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const serving = primary({ senders: [sender('b'), sender('c')] });
const checkpointed = { checkpointedFor: { revision: 60, sinceMs: NOW_MS - 100 } };
const settled = { checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS, ...checkpointed };
const stopJob = {
  job: { kind: 'stop', mode: 'fast', checkpointFirst: true, why: 'switchover' },
  startedMs: NOW_MS - 500,
  deadlineMs: NOW_MS + 60_000,
  progress: undefined,
  cancelled: false,
} as const;

const peer = (more: Partial<PeerStatus> = {}): Seen<PeerStatus> => seen(peerStatus(more), NOW_MS);

const there: Observation['peers'] = new Map([
  ['b', peer()],
  ['c', peer()],
]);

interface Case {
  readonly name: string;
  readonly request?: FailoverRequest;
  readonly cluster?: Partial<ClusterView>;
  readonly more?: Partial<Omit<Observation, 'cluster'>>;
  readonly mem?: Partial<Memory>;
  readonly rule: string;
  readonly steps?: readonly StepKind[];
  readonly why?: string;
}

function run({ request, cluster, more, mem }: Case) {
  const obs = observation({
    postgres: serving,
    lease: held(),
    peers: there,
    cluster: view({ leader: leaderKey('a'), failover: { value: request, revision: 60 }, ...cluster }),
    ...more,
  });
  return decide(obs, memory({ ...settled, ...mem }));
}

test('the leader stops without waiting for a slow archiver (known failure 68)', () => {
  const { plan } = run({ name: '', request: { leader: 'a', candidate: 'b' }, rule: 'S40' });
  expect(plan.steps).toMatchObject([
    { kind: 'startJob', job: { kind: 'stop', leavesArchiver: true, patience: { totalMs: 3_600_000 } } },
  ]);
});

test('the shutdown waits only for the candidate', () => {
  const { plan } = run({ name: '', request: { leader: 'a', candidate: 'b' }, rule: 'S40' });
  expect(plan.steps).toMatchObject([{ job: { awaits: { names: ['b'], idleMs: 5_000 } } }]);
});

function table(cases: readonly Case[]): void {
  test.each(cases)('$name', (one) => {
    const decision = run(one);
    expect(decision.rule).toBe(one.rule);
    if (one.steps !== undefined) expect(decision.plan.steps.map((step) => step.kind)).toEqual(one.steps);
    if (one.why !== undefined) expect(decision.why).toContain(one.why);
  });
}

const tagged = (tags: Record<string, string | number | boolean>) => ({
  members: [member('a'), member('b'), member('c', { tags })],
});
const away = { leader: 'a' };
const voters = (...names: string[]) => ({ sync: { value: syncOf('a', names), revision: 30 } });

describe('a request to the leader', () => {
  table([
    {
      name: 'without a candidate selects the member with the most WAL',
      request: away,
      more: { postgres: primary({ senders: [sender('b'), sender('c', { flushLsn: at(1000) })] }) },
      rule: 'S37',
      why: 'switchover to b',
    },
    {
      name: 'selects the higher priority at equal positions',
      request: away,
      cluster: tagged({ failover_priority: 2 }),
      rule: 'S37',
      why: 'switchover to c',
    },
    {
      name: 'is refused for an ineligible candidate',
      request: { ...away, candidate: 'c' },
      cluster: tagged({ failover_priority: 0 }),
      rule: 'S30',
      why: 'c cannot become the leader: its failover_priority is 0',
    },
    {
      name: 'is refused for a candidate whose watchdog failed',
      request: { ...away, candidate: 'c' },
      more: { peers: new Map([['c', peer({ watchdogFailed: true })]]) },
      rule: 'S30',
      why: 'its watchdog does not work',
    },
    {
      name: 'is refused if it names another leader',
      request: { leader: 'b', candidate: 'c' },
      rule: 'S30',
      steps: ['writeFailover'],
      why: 'b is not the leader',
    },
    {
      name: 'is refused if the candidate is the leader',
      request: { candidate: 'a' },
      rule: 'S30',
      why: 'a is already the leader',
    },
    {
      name: 'is refused long after its scheduled time',
      request: { ...away, scheduledAt: '2026-11-23T23:00:00+00:00' },
      mem: { checkpointedFor: undefined },
      rule: 'S30',
      why: 'has passed',
    },
    {
      name: 'is carried out at its scheduled time',
      request: { ...away, scheduledAt: '2026-11-23T23:59:59+00:00' },
      cluster: { config: configKey() },
      rule: 'S37',
      steps: ['writeFailover'],
    },
    {
      name: 'for a switchover needs a synchronous standby',
      request: { ...away, candidate: 'c' },
      cluster: voters('b'),
      rule: 'S30',
      why: 'c is not a synchronous standby',
    },
    {
      name: 'without a candidate needs enough eligible members for an election (known failure 30)',
      request: away,
      cluster: { sync: { value: syncOf('a', ['b', 'c', 'd'], 1), revision: 30 }, ...tagged({ nofailover: true }) },
      rule: 'S30',
      why: 'only b could take over, and 2 are needed to elect one',
    },
    {
      name: 'with a candidate needs no quorum of eligible members (known failure 19)',
      request: { ...away, candidate: 'b' },
      cluster: { sync: { value: syncOf('a', ['b', 'c', 'd'], 1), revision: 30 }, ...tagged({ nofailover: true }) },
      rule: 'S40',
      why: 'switchover to b',
    },
    {
      name: 'for a failover may name any member',
      request: { candidate: 'c' },
      cluster: voters('b'),
      rule: 'S40',
      why: 'switchover to c',
    },
    {
      name: 'waits for the answer of its candidate',
      request: { ...away, candidate: 'c' },
      more: { peers: new Map() },
      rule: 'S35',
      steps: [],
    },
    {
      name: 'is refused before PostgreSQL is stopped if the candidate does not answer',
      request: { ...away, candidate: 'c' },
      more: { peers: new Map([['c', unknown('refused')]]) },
      mem: { switchoverAsked: { revision: 60, sinceMs: NOW_MS - 2_000 } },
      rule: 'S30',
      steps: ['writeFailover'],
      why: 'c did not answer',
    },
    {
      name: 'without a candidate skips members that do not answer',
      request: away,
      more: {
        peers: new Map([
          ['b', unknown('refused')],
          ['c', peer()],
        ]),
      },
      rule: 'S37',
      why: 'switchover to c',
    },
  ]);
});

describe('before PostgreSQL is stopped', () => {
  const request = { ...away, candidate: 'b' };
  const checkpoint = {
    job: { kind: 'checkpoint' },
    startedMs: NOW_MS - 100,
    deadlineMs: NOW_MS + 30_000,
    progress: undefined,
    cancelled: false,
  } as const;

  test('the chosen candidate is written to the request, which keeps its schedule so that it can be cancelled', () => {
    const scheduledAt = '2026-11-23T23:59:59+00:00';
    const decision = run({
      name: '',
      request: { ...away, scheduledAt },
      mem: { checkpointedFor: undefined },
      rule: 'S37',
    });
    expect(decision.plan.steps).toEqual([
      { kind: 'writeFailover', value: { leader: 'a', candidate: 'b', scheduledAt }, revision: 60 },
    ]);
  });

  test('a scheduled request does not become stale during the checkpoint', () => {
    const late = { ...request, scheduledAt: '2026-11-23T23:00:00+00:00' };
    expect(run({ name: '', request: late, mem: { checkpointedFor: undefined }, rule: '' }).rule).toBe('S30');
    expect(run({ name: '', request: late, rule: '' }).rule).toBe('S40');
  });

  test('the state "stopping" is published with the decision, and not before', () => {
    const stateOf = (mem: Partial<Memory>) => run({ name: '', request, mem, rule: '' }).plan.publish?.state;
    expect([stateOf({ checkpointedFor: undefined }), stateOf({})]).toEqual(['running', 'stopping']);
  });

  test('with a before_stop script, "stopping" is published only once PostgreSQL has stopped serving', () => {
    const self = { ...observation().self, hasBeforeStop: true };
    const handOver = { term: 10, revision: 60, candidate: 'b' };
    const switchover = { ...handOver, shutdownLsn: undefined, stoppedMs: undefined, releasedMs: undefined };
    const stateOf = (more: Case['more']) =>
      run({ name: '', request, mem: { switchover }, more: { self, ...more }, rule: '' }).plan.publish?.state;
    expect(run({ name: '', request, more: { self }, rule: '' })).toMatchObject({
      rule: 'S40',
      plan: { publish: { state: 'running' } },
    });
    expect(stateOf({ job: stopJob })).toBe('running');
    expect(stateOf({ job: stopJob, postgres: postgres() })).toBe('stopping');
  });

  table([
    {
      name: 'a checkpoint runs while clients are still served',
      request,
      mem: { checkpointedFor: undefined },
      rule: 'S38',
      steps: ['startJob'],
    },
    {
      name: 'a running checkpoint is sufficient',
      request,
      more: { job: checkpoint },
      mem: { checkpointedFor: undefined },
      rule: 'S38',
      steps: [],
    },
    {
      name: 'a checkpoint for another request is not sufficient',
      request,
      mem: { checkpointedFor: { revision: 59, sinceMs: NOW_MS - 100 } },
      rule: 'S38',
    },
    { name: 'the leader continues its work during the checkpoint', request, more: { job: checkpoint }, rule: 'P10' },
    {
      name: 'the wait for the checkpoint is limited',
      request,
      more: { job: checkpoint },
      mem: { checkpointedFor: { revision: 60, sinceMs: NOW_MS - 30_000 } },
      rule: 'S40',
      steps: ['cancelJob'],
    },
    { name: 'the leader stops after the checkpoint', request, rule: 'S40', steps: ['startJob'] },
  ]);
});

describe('a switchover whose request was withdrawn', () => {
  const inProgress = {
    switchover: {
      term: 10,
      revision: 60,
      candidate: 'b',
      shutdownLsn: undefined,
      stoppedMs: undefined,
      releasedMs: undefined,
    },
  };
  const job = { ...stopJob };
  table([
    { name: 'is cancelled while PostgreSQL serves', more: { job }, mem: inProgress, rule: 'S05', steps: ['cancelJob'] },
    {
      name: 'is cancelled if another request has replaced it',
      request: { ...away, candidate: 'c' },
      cluster: { failover: { value: away, revision: 61 } },
      more: { job },
      mem: inProgress,
      rule: 'S05',
    },
    {
      name: 'continues if the leader started it without a request',
      more: { job },
      mem: { switchover: { ...inProgress.switchover, revision: 0 } },
      rule: 'J20',
    },
    { name: 'continues once PostgreSQL is down', more: { job, postgres: down() }, mem: inProgress, rule: 'J20' },
    {
      name: 'continues as long as the request exists',
      request: { ...away, candidate: 'b' },
      more: { job },
      mem: inProgress,
      rule: 'J20',
    },
  ]);

  test('restarts the leader if the stop was cancelled too late', () => {
    const ended = {
      job: stopJob.job,
      outcome: { kind: 'failed', why: 'cancelled' },
      startedMs: NOW_MS - 10,
      endedMs: NOW_MS,
    } as const;
    const decision = run({ name: '', rule: '', more: { postgres: down(), ended }, mem: inProgress });
    expect({ rule: decision.rule, switchover: decision.memory.switchover }).toEqual({
      rule: 'D20',
      switchover: undefined,
    });
  });
});

describe('handing over', () => {
  const stopped = {
    switchover: {
      term: 10,
      revision: 60,
      candidate: 'c',
      shutdownLsn: at(1100),
      stoppedMs: NOW_MS - 50,
      releasedMs: undefined,
    },
  };
  const has = (...names: string[]): Observation['peers'] =>
    new Map(['b', 'c'].map((name) => [name, peer({ receivedLsn: at(names.includes(name) ? 1200 : 1000) })]));
  const shut = down({ state: 'shut down', checkpointLsn: at(1100) });
  const request = { candidate: 'c' };
  const config = configKey({ pause: true });
  const holding = { more: { postgres: shut, peers: has('c') }, mem: stopped };
  const afterRelease = {
    cluster: { config, leader: undefined, term: { ...view().term, revision: 10 } },
    more: { postgres: { ...shut, pauseNoted: true }, lease: { kind: 'none' } },
    mem: { switchover: { ...stopped.switchover, releasedMs: NOW_MS - 10 } },
  } as const;
  const other = { leader: 'a', candidate: 'b' };
  table([
    { name: 'a replaced request is restored before the release', ...holding, request: other, rule: 'S07' },
    { name: 'and after it', ...afterRelease, request: other, rule: 'S07', steps: ['writeFailover'] },
    { name: 'a withdrawn request is restored in maintenance mode', ...afterRelease, rule: 'S07' },
    { name: 'a manual failover after the release is kept', ...afterRelease, request: { candidate: 'b' }, rule: 'D30' },
    {
      name: 'the requested candidate itself must have all WAL (known failure 53)',
      request,
      more: { postgres: shut, peers: has('b') },
      mem: stopped,
      rule: 'S15',
    },
    {
      name: 'the WAL switch without the shutdown checkpoint is not enough (known failure 43)',
      request,
      more: { postgres: shut, peers: new Map([['c', peer({ receivedLsn: at(1100) })]]) },
      mem: stopped,
      rule: 'S15',
    },
    {
      name: 'a position on another timeline does not count',
      request,
      more: { postgres: shut, peers: new Map([['c', peer({ receivedLsn: at(9000), timeline: 2 })]]) },
      mem: stopped,
      rule: 'S15',
    },
    {
      name: 'an asynchronous candidate is added to /sync once it has all WAL',
      request,
      cluster: voters('b'),
      more: { postgres: shut, peers: has('c') },
      mem: stopped,
      rule: 'S08',
      steps: ['applySettings', 'writeSync'],
    },
    {
      name: 'before the quorum is lowered, the stopped server is configured for it, in case it is started by hand',
      request,
      cluster: { sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } },
      more: { postgres: shut, peers: has('b', 'c') },
      mem: { ...stopped, syncNamesSet: 'ANY 1 (b,c)' },
      rule: 'S08',
      steps: ['applySettings', 'writeSync'],
    },
    {
      name: 'that is tried only once, so that a full disk cannot prevent the handover',
      request,
      cluster: { sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } },
      more: { postgres: shut, peers: has('b', 'c') },
      mem: { ...stopped, syncNamesSet: '2 (b,c)' },
      rule: 'S08',
      steps: ['writeSync'],
    },
    {
      name: 'the leader lock is released once the candidate is in /sync',
      request,
      cluster: voters('c'),
      more: { postgres: shut, peers: has('c') },
      mem: stopped,
      rule: 'S10',
      steps: ['releaseKey'],
    },
    {
      name: 'the position in its member key saves asking the candidate',
      request,
      cluster: { ...voters('c'), members: [member('a'), member('c', { receiveLsn: at(1200), timeline: 1 })] },
      more: { postgres: shut, peers: new Map() },
      mem: stopped,
      rule: 'S10',
    },
    {
      name: 'a member key from before the shutdown checkpoint does not count',
      request,
      cluster: { ...voters('c'), members: [member('a'), member('c', { receiveLsn: at(1100), timeline: 1 })] },
      more: { postgres: shut, peers: new Map() },
      mem: stopped,
      rule: 'S15',
    },
    {
      name: 'a synchronous candidate is already in /sync',
      request,
      cluster: voters('b', 'c'),
      more: { postgres: shut, peers: has('b', 'c') },
      mem: stopped,
      rule: 'S10',
    },
    {
      name: 'an unanswered write to /sync is settled first',
      request,
      cluster: voters('c'),
      more: { postgres: shut, peers: has('c'), unsettled: new Set(['sync'] as const) },
      mem: stopped,
      rule: 'S08',
    },
  ]);

  table([
    {
      name: 'the switchover is not aborted while a write to /sync may still take effect',
      request,
      cluster: { sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } },
      more: { postgres: shut, peers: new Map(), unsettled: new Set(['sync'] as const) },
      mem: { switchover: { ...stopped.switchover, stoppedMs: NOW_MS - 6_000 } },
      rule: 'S18',
      steps: ['writeSync'],
    },
    {
      name: 'no write can take effect once the leader key is gone in failsafe mode',
      request,
      cluster: { leader: undefined, sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } },
      more: { postgres: shut, peers: new Map(), unsettled: new Set(['sync'] as const) },
      mem: { switchover: { ...stopped.switchover, stoppedMs: NOW_MS - 6_000 } },
      rule: 'F35',
    },
    {
      name: 'the switchover is aborted once the outcome of that write is known',
      request,
      cluster: { sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } },
      more: { postgres: shut, peers: new Map() },
      mem: { switchover: { ...stopped.switchover, stoppedMs: NOW_MS - 6_000 } },
      rule: 'S20',
    },
  ]);

  test.each([
    [60, ['writeFailover', 'startJob']],
    [61, ['startJob']],
  ])('an aborted switchover deletes only its own request: revision %i', (revision, steps) => {
    const decision = run({
      name: '',
      rule: '',
      cluster: { failover: { value: request, revision } },
      more: { postgres: shut, peers: new Map() },
      mem: { switchover: { ...stopped.switchover, stoppedMs: NOW_MS - 6_000 } },
    });
    expect(decision.plan.steps.map((step) => step.kind)).toEqual(steps);
    expect(decision.plan.steps.at(-1)).toMatchObject({ job: { kind: 'startPrimary', isPlanned: true } });
  });

  test.each([
    ['the lease was lost before the release', { kind: 'none' }, undefined, false],
    ['the lease was lost after the release', { kind: 'none' }, NOW_MS - 10, true],
    ['the lease belongs to the next term', held(11), NOW_MS - 10, false],
    ['the lease belongs to the same term', held(10), undefined, true],
  ] as const)('a switchover is remembered only for its own term: %s', (_, lease, releasedMs, stays) => {
    const mem = memory({ switchover: { ...stopped.switchover, releasedMs } });
    const decision = decide(observation({ postgres: standby(), lease, cluster: view({ leader: undefined }) }), mem);
    expect(decision.memory.switchover !== undefined).toBe(stays);
  });

  test('a crash in a later term is not a switchover, so the former candidate is not added to /sync', () => {
    const decision = run({
      name: '',
      rule: '',
      cluster: {
        leader: leaderKey('a', 11),
        sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 },
        term: { value: { name: 'a', timeline: 3 }, revision: 11 },
      },
      more: { postgres: down(), lease: held(11), peers: has('c') },
      mem: { ...stopped, servingTerm: 11 },
    });
    expect({ rule: decision.rule, steps: decision.plan.steps.map((step) => step.kind) }).toEqual({
      rule: 'D20',
      steps: ['startJob'],
    });
  });

  test('PostgreSQL does not stay down if etcd becomes unreachable (known failure 69)', () => {
    const obs = observation({ postgres: shut, cluster: unknown('no answer') });
    const decision = decide(obs, memory({ ...stopped, silentSinceMs: NOW_MS - 3_000 }));
    expect({ rule: decision.rule, steps: decision.plan.steps.map((step) => step.kind) }).toEqual({
      rule: 'U20',
      steps: ['startJob'],
    });
  });

  test('members that are known to have all WAL need no quorum (known failure 19)', () => {
    const cluster = { sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 } };
    const { plan } = run({
      name: '',
      rule: '',
      request,
      cluster,
      more: { postgres: shut, peers: has('b', 'c') },
      mem: stopped,
    });
    expect(plan.steps.slice(1)).toMatchObject([
      { kind: 'writeSync', value: { leader: 'a', voters: ['b', 'c'], quorum: 0 } },
    ]);
  });

  test('a member without all WAL is not listed in /sync', () => {
    const { plan } = run({
      name: '',
      rule: '',
      request,
      cluster: voters('b'),
      more: { postgres: shut, peers: has('c') },
      mem: stopped,
    });
    expect(plan.steps).toMatchObject([{ settings: { syncNames: '2 (b,c)' } }, { value: { voters: ['c'] } }]);
  });

  test('after the release, the old leader waits only while another member could lead', () => {
    const released = { switchover: { ...stopped.switchover, releasedMs: NOW_MS - 100 }, servingTerm: undefined };
    const one = (cluster: Partial<ClusterView>) =>
      run({
        name: '',
        rule: '',
        cluster: { leader: undefined, ...cluster },
        more: { postgres: shut, lease: { kind: 'none' } },
        mem: released,
      }).rule;
    expect(one({})).toBe('D30');
    expect(one({ members: [member('a')] })).toBe('D70');
    expect(one({ members: [member('a'), member('c', { tags: { nofailover: true } })] })).toBe('D70');
  });
});

test('a renamed leader takes over /sync from its old name (known failure 8)', () => {
  const cluster = {
    sync: { value: syncOf('old-name', ['b']), revision: 30 },
    config: configKey({ synchronous_mode: true }),
  };
  const { plan } = run({ name: '', rule: '', cluster });
  // No standby is listed for this leader until commits wait for it.
  const written = { leader: 'a', voters: [], quorum: 0 };
  expect(plan.steps.find((step) => step.kind === 'writeSync')).toMatchObject({ value: written });
});

describe('the candidate of a switchover', () => {
  const stopping = (state: MemberData['state']) => [member('a', { state, role: 'primary' }), member('b'), member('c')];
  const patroniStopping = (): readonly Member[] => {
    const { kornak: _, ...data } = memberData({ state: 'stopping', role: 'primary' });
    return [{ ...member('a'), data }, member('b'), member('c')];
  };
  const seenBy = (
    me: string,
    more: { receiverRuns?: boolean; candidate?: string; members?: ClusterView['members'] },
  ) => {
    const { receiverRuns = false, candidate = 'b', members = stopping('stopping') } = more;
    const server = standby({ upstream: { host: 'a', port: 5432 }, ...(receiverRuns && STREAMING) });
    const failover = { value: { leader: 'a', candidate }, revision: 60 };
    const cluster = view({ leader: leaderKey('a'), failover, members });
    return decide(
      observation({ self: { ...observation().self, name: me }, postgres: server, cluster }),
      memory({ role: 'replica' }),
    );
  };

  test.each(['stopping', 'stopped'] as const)(
    'stops its WAL receiver once the stream from a %s leader has ended',
    (state) => {
      const decision = seenBy('b', { members: stopping(state) });
      expect(decision.rule).toBe('R22');
      expect(decision.plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'cutOff' } }]);
    },
  );

  test.each([
    ['while it streams', 'b', { receiverRuns: true }],
    ['while the leader serves', 'b', { members: stopping('running') }],
    ['with a Patroni leader, which announces its stop in advance', 'b', { members: patroniStopping() }],
    ['if another member is the candidate', 'c', {}],
  ])('keeps its upstream %s', (_, me, more) => {
    expect(seenBy(me, more).rule).not.toBe('R22');
  });
});

describe('while a switchover is prepared', () => {
  const request = { ...away, candidate: 'b' };
  const job = { ...stopJob, job: { kind: 'checkpoint' } } as const;
  const bound = {
    members: [member('a'), member('b', { kornak: { protocol: 1, can: [], bound: true } }), patroniMember('c')],
  };
  const ruleOf = (one: Partial<Case>) => run({ name: '', rule: '', request, ...one }).rule;

  test('the candidate is asked again if its answer expires during the checkpoint', () => {
    const mem = { checkpointedFor: undefined, switchoverAsked: { revision: 60, sinceMs: NOW_MS - 10 } };
    const begun = run({ name: '', rule: 'S38', request, mem });
    const nowMs = NOW_MS + 8_000;
    const later = { nowMs, lease: held(10, { deadlineMs: nowMs + 2_000 }), peers: new Map() };
    expect(ruleOf({ mem: begun.memory, more: { ...later, job } })).toMatch(/^P/);
    expect(ruleOf({ mem: begun.memory, more: later })).toBe('S35');
  });

  test('a candidate that falls behind during the checkpoint is checked when that ends', () => {
    const behind = primary({ senders: [sender('b', { state: 'catchup' })] });
    expect(ruleOf({ more: { postgres: behind, job } })).toMatch(/^P/);
    expect(ruleOf({ more: { postgres: behind } })).toBe('S30');
  });

  test('beside Patroni, the leader keeps serving for a limited time, until a newly started candidate may lead', () => {
    expect(ruleOf({ cluster: bound })).toMatch(/^P/);
    expect(ruleOf({ cluster: bound, mem: { checkpointedFor: { revision: 60, sinceMs: NOW_MS - 61_000 } } })).toBe(
      'S40',
    );
  });

  test('the leader does not wait for a newly started candidate that a handover frees', () => {
    const members = ['a', 'b'].map((name) => member(name, { kornak: { protocol: 1, can: [], bound: true } }));
    expect(ruleOf({ cluster: { members } })).toBe('S40');
  });

  test('a newly started agent publishes that it may not lead yet, until it may', () => {
    const started = observation({
      postgres: standby(),
      cluster: view({ leader: leaderKey('b'), config: configKey({ failsafe_mode: true, kornak: { leader_ttl: 3 } }) }),
      grant: { kind: 'unread', sinceMs: NOW_MS - 2_990 },
    });
    const { plan, memory: after } = decide(started, memory());
    expect([plan.publish?.kornak?.bound, plan.wakeMs]).toEqual([true, NOW_MS + 10]);
    expect(decide({ ...started, nowMs: plan.wakeMs }, after).plan.publish?.kornak).not.toHaveProperty('bound');
  });
});

describe('the other replica of a synchronous cluster', () => {
  const base = { name: '', rule: '', request: { leader: 'a', candidate: 'b' }, cluster: voters('b') };

  function afterStop(agoMs: number, complete: readonly string[]) {
    const { switchover } = run(base).memory;
    const peers = new Map(complete.map((name) => [name, peer({ receivedLsn: at(9000) })]));
    return run({
      ...base,
      more: { postgres: down({ state: 'shut down', checkpointLsn: at(5000) }), peers },
      mem: { switchover: switchover && { ...switchover, shutdownLsn: at(5000), stoppedMs: NOW_MS - agoMs } },
    });
  }

  test('is added to /sync before the leader lock is released', () => {
    expect(afterStop(10, ['b', 'c']).plan.steps.at(-1)).toMatchObject({ value: syncOf('a', ['b', 'c']) });
  });
  test('has half a second to report the shutdown checkpoint', () => {
    expect([afterStop(499, ['b']).rule, afterStop(500, ['b']).rule]).toEqual(['S15', 'S10']);
  });
  test.each([{ nosync: true }, { replicatefrom: 'a' }])('is not awaited with the tags %j', (tags) => {
    const cluster = { ...voters('b'), ...tagged(tags) };
    expect(run({ ...base, cluster }).memory.switchover?.standbys).toEqual([]);
  });
  test('may be the candidate only if the request allows it', () => {
    const request = { leader: 'a', candidate: 'c' };
    expect(run({ ...base, request }).rule).toBe('S30');
    expect(run({ ...base, request: { ...request, allowsAsync: true } }).rule).toBe('S40');
  });
});

test('the old primary lets the first commits pass, unless they need it', () => {
  const kornak = { protocol: 1, can: [] };
  const waits = (standbys: readonly string[], sinceMs: number): boolean => {
    const members = ['a', 'b', 'c'].map((name) => member(name, { kornak }));
    const cluster = view({ leader: leaderKey('b'), members, sync: { value: syncOf('b', standbys), revision: 30 } });
    const mem = memory({ role: 'primary', termSeen: { revision: cluster.term.revision, sinceMs } });
    return decide(observation({ postgres: down({ state: 'shut down' }), cluster }), mem).rule === 'D30';
  };
  expect([waits(['a', 'c'], NOW_MS), waits(['a'], NOW_MS), waits(['c'], NOW_MS - 1_500)]).toEqual([true, false, false]);
});
