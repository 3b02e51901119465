// Each stage of repairing a replica, and each way that a stage can end.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Job, RunningJob } from '../../../src/core/model/job.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation, PeerStatus } from '../../../src/core/model/observation.ts';
import { type Seen, seen, unknown } from '../../../src/core/model/seen.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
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
  peerStatus,
  postgres,
  primary,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { lacksSpace } from '../../../src/core/model/healing.ts';

/** b is the leader on timeline 2, which forked from timeline 1 at 900. */
function ledByB(more: Partial<ClusterView> = {}): ClusterView {
  return view({
    leader: leaderKey('b'),
    members: [member('a', { timeline: 1 }), member('b', { role: 'primary', timeline: 2 })],
    history: { value: [{ timeline: 1, lsn: at(900), reason: 'r' }], revision: 11 },
    status: { optime: undefined, slots: { a: at(0) }, retainSlots: [] },
    ...more,
  });
}

const LONG_AGO = NOW_MS - 60_000;
const upstream = { host: 'b', port: 5432 };
const diverged = down({ state: 'shut down', checkpointLsn: at(1000), checkpointEndLsn: at(1050) }, true);
const note = { id: '7', verdict: 'diverged', isHeld: false, leader: 'b', atMs: NOW_MS - 100 } as const;
const trouble = (kind: 'walRemoved' | 'credentials' | 'diverged' | 'broken') => ({ kind, text: `${kind} it says` });
const cut = (more: Partial<LocalPostgres> = {}): LocalPostgres => ({ ...standby({ upstream, timeline: 2 }), ...more });
const idle = {
  notStreamingSinceMs: LONG_AGO,
  nudgedMs: NOW_MS,
  progress: { receivedLsn: at(1000), replayedLsn: at(1000), atMs: LONG_AGO },
};

function ruled(obs: Parameters<typeof observation>[0], mem: Partial<Memory> = {}) {
  const decision = decide(observation({ cluster: ledByB(), ...obs }), memory({ role: 'replica', ...mem }));
  const [first] = decision.plan.steps;
  const job = decision.plan.steps.find((step) => step.kind === 'startJob')?.job;
  return { ...decision, first, job };
}

function running(job: Job, forMs: number): RunningJob {
  return { job, startedMs: NOW_MS - forMs, deadlineMs: NOW_MS + 60_000, progress: undefined, cancelled: false };
}

test('a WAL receiver that hangs while connecting is stopped', () => {
  const connecting = standby({ upstream, timeline: 2, receiverRuns: true, receiver: undefined });
  const first = ruled({ postgres: connecting });
  const before = ruled({ postgres: connecting, nowMs: NOW_MS + LIMITS.connectingMs - 1 }, first.memory);
  const after = ruled({ postgres: connecting, nowMs: NOW_MS + LIMITS.connectingMs }, before.memory);
  expect([first, before, after].map(({ job }) => job?.kind)).toEqual([undefined, undefined, 'cutOff']);
});

describe('diverged data', () => {
  test('is recorded before anything else is done with it', () => {
    const { rule, job } = ruled({ postgres: diverged });
    expect([rule, job?.kind]).toEqual(['D55', 'recordDivergence']);
    expect(job).toMatchObject({ cause: 'rewind', hold: false, mayBeAcknowledged: true });
  });

  test.each([
    { outcome: { kind: 'failed', why: 'refused', wasUnreached: true }, next: 'rewind' },
    { outcome: { kind: 'failed', why: 'cp failed', wasUnprepared: true }, next: 'recordDivergence' },
    { outcome: { kind: 'failed', why: 'no common ancestor' }, next: 'setAside' },
  ] as const)('uses up a try only if pg_rewind itself fails: "$outcome.why" leads to $next', ({ outcome, next }) => {
    const before = { recorded: note, rewindTries: LIMITS.rewindTries - 1 };
    const { job } = ruled({ postgres: diverged }, before);
    const ended = job && { job, outcome, startedMs: LONG_AGO, endedMs: LONG_AGO };
    expect(ruled({ postgres: diverged, ended }, before).job?.kind).toBe(next);
  });

  test('is not discarded while /sync lists the member', () => {
    const cluster = ledByB({ sync: { value: syncOf('b', ['A']), revision: 30 } });
    const { rule, plan, memory: after } = ruled({ postgres: diverged, cluster });
    expect([rule, plan.steps]).toEqual(['D54', []]);
    expect(after.healing?.why).toContain('/sync');
  });

  test('is rewound once it is recorded', () => {
    const { rule, job, events } = ruled({ postgres: diverged }, { recorded: note });
    expect([rule, job?.kind]).toEqual(['D60', 'rewind']);
    expect(job).toMatchObject({ record: '7' });
    expect(events).toContainEqual(expect.objectContaining({ kind: 'member.healing' }));
  });

  test.each([
    ['a divergence is recorded again', 'diverged', {}, undefined],
    ['a verdict of no divergence stays valid', 'none', {}, 'none'],
    [
      'a full replacement is recorded again',
      'none',
      { reclone: { cause: 'refused', why: '', fromLeader: false } },
      undefined,
    ],
  ] as const)('after a server has run on the data, %s', (_, verdict, mem, left) => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
    const ended = {
      job: { kind: 'startStandby', follow: undefined, settings },
      outcome: { kind: 'failed', why: 'killed' },
      startedMs: NOW_MS - 50,
      endedMs: NOW_MS,
    } as const;
    const { memory: after } = ruled({ postgres: diverged, ended }, { recorded: { ...note, verdict }, ...mem });
    expect(after.recorded?.verdict).toBe(left);
  });

  test('waits for the checkpoint after the leader’s promotion', () => {
    const members = [member('a'), member('b', { role: 'primary', timeline: 2, checkpointAfterPromote: false })];
    const { rule, plan } = ruled({ postgres: diverged, cluster: ledByB({ members }) }, { recorded: note });
    expect([rule, plan.steps]).toEqual(['D60', []]);
  });

  test.each([
    ['pg_rewind failed too often', {}, { rewindTries: LIMITS.rewindTries }],
    ['pg_rewind is off', { self: { ...observation().self, overrides: { usePgRewind: false } } }, {}],
    [
      'pg_control does not permit it',
      { postgres: down({ state: 'shut down', checkpointLsn: at(1000), rewindable: false }, true) },
      {},
    ],
  ] as const)('is moved aside if %s', (_, obs, mem) => {
    const { rule, job } = ruled({ postgres: diverged, ...obs }, { recorded: note, ...mem });
    expect([rule, job]).toEqual(['D60', { kind: 'setAside', work: 'diverged', record: '7' }]);
  });

  test('is held until an operator discards it, and rechecked at intervals', () => {
    const isHeld = { ...note, isHeld: true };
    const cluster = ledByB({ config: configKey({ kornak: { divergence: 'hold' } }) });
    const waits = ruled({ postgres: diverged, cluster }, { recorded: isHeld });
    expect([waits.rule, waits.plan.steps]).toEqual(['D57', []]);
    expect(waits).toMatchObject({ level: 'ERROR', problem: { code: 'KN8401' } });
    const later = { ...isHeld, atMs: NOW_MS - LIMITS.heldLookMs };
    const { rule, job } = ruled({ postgres: diverged, cluster }, { recorded: later });
    expect([rule, job]).toMatchObject(['D55', { kind: 'recordDivergence', hold: true }]);
  });

  test('is started unchanged if the leader’s server confirms that it has not diverged (known failure 67)', () => {
    const { rule, job } = ruled({ postgres: diverged }, { recorded: { ...note, verdict: 'none' } });
    expect([rule, job?.kind]).toEqual(['D70', 'startStandby']);
  });

  test('is recorded again against a new leader', () => {
    const { rule } = ruled({ postgres: diverged }, { recorded: { ...note, leader: 'c' } });
    expect(rule).toBe('D55');
  });

  test('is not checked before the leader has published its history (known failure 70)', () => {
    const cluster = ledByB({ history: { value: [{ timeline: 1, lsn: at(900), reason: 'r' }], revision: 9 } });
    expect(ruled({ postgres: diverged, cluster }).rule).toBe('D53');
  });

  test.each([
    { name: 'is checked against a history that is older than a Patroni leader’s key', timeline: 2, rule: 'D55' },
    { name: 'is not checked against a history that ends before the leader’s timeline', timeline: 3, rule: 'D53' },
  ])('$name', ({ timeline, rule }) => {
    const members = [member('a'), member('b', { role: 'primary', timeline })];
    expect(ruled({ postgres: diverged, cluster: ledByB({ leader: leaderKey('b', 40), members }) }).rule).toBe(rule);
  });
});

test('a leader on timeline 1 clears the history of the cluster that it was upgraded from', () => {
  const cluster = ledByB({ leader: leaderKey('a') });
  const { plan, events } = ruled({ cluster, postgres: primary(), lease: held() }, { servingTerm: 10 });
  expect(plan.steps).toContainEqual({ kind: 'writeHistory', term: 10, entries: [], revision: 11 });
  const record = events.find(({ kind }) => kind === 'history.emptied');
  expect(record?.evidence['ends']).toMatch(/^1 at \w+\/\w+/);
});

test.each([
  { name: 'is healthy once it is on the leader’s timeline', timeline: 2, isHealthy: true },
  { name: 'is not healthy on an earlier timeline', timeline: 1, isHealthy: false },
])('a member that never streams $name', ({ timeline, isHealthy }) => {
  const self = { ...observation().self, tags: { nostream: true } };
  const healing = { rung: 'rewind', tries: 1, why: 'diverged', sinceMs: LONG_AGO } as const;
  const repaired = standby({ timeline, receivedLsn: at(800), replayedLsn: at(800) });
  const after = ruled({ self, postgres: repaired }, { healing, rewindTries: 1 }).memory;
  expect([after.healing, after.rewindTries]).toEqual(isHealthy ? [undefined, 0] : [healing, 1]);
});

describe('data that cannot be moved aside', () => {
  const why = '/data is a mount point: it cannot be moved aside';
  const setAside = { kind: 'setAside', work: 'diverged', record: '7' } as const;
  const refused = (nowMs: number) => ({
    job: setAside,
    outcome: { kind: 'failed', why } as const,
    startedMs: nowMs - 10,
    endedMs: nowMs,
  });
  const given = { recorded: note, rewindTries: LIMITS.rewindTries };

  test('is retried at intervals, with the reason logged once and kept published', () => {
    const failed = ruled({ postgres: diverged, ended: refused(NOW_MS) }, given);
    expect([failed.rule, failed.plan.steps]).toEqual(['D40', []]);
    expect(failed.memory).toMatchObject({ holdOffMs: NOW_MS + LIMITS.holdOffMaxMs, healing: { rung: 'clone', why } });
    expect(failed.events).toMatchObject([
      { kind: 'job.failed', text: `moving the data directory aside failed: ${why}` },
    ]);

    const nowMs = NOW_MS + LIMITS.holdOffMaxMs;
    const again = decide(observation({ cluster: ledByB(), postgres: diverged, nowMs }), failed.memory);
    expect(again.rule).toBe('D60');
    expect(again.plan.steps).toMatchObject([{ kind: 'startJob', job: setAside }]);
    expect(again.events).toEqual([]);
    expect(again.memory.healing?.why).toBe(why);
    const later = { cluster: ledByB(), postgres: diverged, nowMs: nowMs + 10 };
    const twice = decide(observation({ ...later, ended: refused(nowMs + 10) }), again.memory);
    expect([twice.rule, twice.events]).toEqual(['D40', []]);
    expect(twice.memory.healing).toMatchObject({ why, sinceMs: NOW_MS });
  });

  test('an unfinished rewind waits with the reason, and continues once an operator has emptied the directory', () => {
    const data = { kind: 'unfinished', work: 'rewind' } as const;
    const unfinished = postgres({ postmaster: undefined, data });
    const waits = ruled({ postgres: unfinished, ended: refused(NOW_MS) });
    expect([waits.rule, waits.plan.steps]).toEqual(['B80', []]);
    expect(waits.why).toContain(why);
    const emptied = postgres({ postmaster: undefined, data: { kind: 'empty' } });
    const nowMs = NOW_MS + LIMITS.holdOffMaxMs;
    expect(decide(observation({ cluster: ledByB(), postgres: emptied, nowMs }), waits.memory).rule).toBe('B70');
  });

  test('is no longer reported once it has been moved', () => {
    const ended = { ...refused(NOW_MS), outcome: { kind: 'done', facts: {} } as const };
    const { memory: after } = ruled({ postgres: diverged, ended }, { ...given, asideRefused: why });
    expect(after.asideRefused).toBeUndefined();
  });
});

describe('a running standby', () => {
  const isolated = (more: Parameters<typeof standby>[0] = {}) => standby({ timeline: 1, upstream, ...more });

  test('is checked for divergence when the same leader returns on a newer timeline (known failure 9)', () => {
    // b was the leader all along. Its server was promoted again while this member could not reach it.
    const { rule, job } = ruled({ postgres: isolated() });
    expect([rule, job?.kind]).toEqual(['R30', 'stop']);
    expect(ruled({ postgres: isolated({ receivedLsn: at(900), replayedLsn: at(900) }) }).rule).not.toBe('R30');
  });

  test('is checked by the WAL that it has, not by the timeline that its receiver reports (known failure 50)', () => {
    const receiver = { status: 'streaming', upstream, slot: 'a', timeline: 2 };
    expect(ruled({ postgres: isolated({ receiver, receiverRuns: true }) }).rule).toBe('R30');
    const onTwo = isolated({ receiver: { ...receiver, timeline: 1 }, receiverRuns: true, timeline: 2 });
    expect(ruled({ postgres: onTwo }).rule).not.toBe('R30');
  });
});

describe('a primary that crashed', () => {
  test.each(['in production', 'shutting down', 'in crash recovery', 'in archive recovery'] as const)(
    'runs crash recovery first and is never started as a standby: %s (known failure 85)',
    (state) => {
      const { rule, job } = ruled({ postgres: down({ state }) }, { role: 'primary' });
      expect([rule, job?.kind]).toEqual(['D50', 'recoverCrash']);
    },
  );
});

describe('crash recovery that fails', () => {
  const crashed = down({ state: 'in production' });
  const problem = POSTGRES_ERRORS.crashRecoveryFailed({ detail: 'PANIC' });
  const exhausted = { crashRecoveryFailure: { tries: LIMITS.crashRecoveryTries, problem } };

  test('is reported and retried, and the member does not start as a standby', () => {
    const outcome = { kind: 'failed', why: problem.message, problem } as const;
    const ended = { job: { kind: 'recoverCrash' }, outcome, startedMs: LONG_AGO, endedMs: NOW_MS } as const;
    const waits = ruled({ postgres: crashed, ended });
    expect([waits.job, waits.problem, waits.memory.healing?.tries]).toEqual([undefined, problem, 1]);
    expect(ruled({ postgres: crashed, nowMs: NOW_MS + LIMITS.holdOffMs }, waits.memory).job?.kind).toBe('recoverCrash');
  });

  test('ends with a record and a new clone, and keeps the data if there is room', () => {
    const settings = { use_pg_rewind: true, remove_data_directory_on_rewind_failure: true };
    const given = { postgres: crashed, cluster: ledByB({ config: configKey({ postgresql: settings }) }) };
    const { memory: after } = ruled(given, exhausted);
    expect(ruled(given, after).job?.kind).toBe('recordDivergence');
    expect(ruled(given, { ...after, recorded: note }).job).toEqual({
      kind: 'setAside',
      removeIfFull: true,
      work: 'diverged',
      record: note.id,
    });
  });

  test.each([
    { postgresql: { use_pg_rewind: true, remove_data_directory_on_rewind_failure: false } },
    { kornak: { divergence: 'hold' } },
  ])('is retried until a reinit with %j', (settings) => {
    const given = { postgres: crashed, cluster: ledByB({ config: configKey(settings) }) };
    expect(ruled(given, exhausted).job?.kind).toBe('recoverCrash');
    const reclone = { cause: 'reinitialize', why: 'requested', fromLeader: false } as const;
    expect(ruled(given, { ...exhausted, reclone }).job?.kind).toBe('recordDivergence');
  });

  test('does not count earlier failures with another cause', () => {
    const crashRecoveryFailure = { tries: 100, problem: POSTGRES_ERRORS.fileSystemUnresponsive() };
    const outcome = { kind: 'failed', why: problem.message, problem } as const;
    const ended = { job: { kind: 'recoverCrash' }, outcome, startedMs: LONG_AGO, endedMs: NOW_MS } as const;
    const waits = ruled({ postgres: crashed, ended }, { crashRecoveryFailure });
    expect(ruled({ postgres: crashed, nowMs: NOW_MS + LIMITS.holdOffMs }, waits.memory).job?.kind).toBe('recoverCrash');
  });

  test('does not replace data that PostgreSQL has not tried to recover', () => {
    const crashRecoveryFailure = { tries: 100, problem: POSTGRES_ERRORS.fileSystemUnresponsive() };
    expect(ruled({ postgres: crashed }, { crashRecoveryFailure }).job?.kind).toBe('recoverCrash');
  });
});

describe('an empty directory', () => {
  const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });

  test('is not filled while the first member is still initializing the cluster (known failure 63)', () => {
    const offers = member('c', { tags: { clonefrom: true } });
    const underWay = { initialize: { value: '', revision: 3 }, bootstrapper: 'b', leader: undefined };
    const waits = ruled({ postgres: empty, cluster: ledByB({ ...underWay, members: [member('b'), offers] }) });
    expect([waits.rule, waits.plan.steps]).toEqual(['B80', []]);
    expect(waits.why).toBe('waiting for b to initialize the cluster');
    const starting = [member('b', { role: 'primary', state: 'starting' }), offers];
    const notYet = ruled({ postgres: empty, cluster: ledByB({ members: starting }) });
    expect([notYet.rule, notYet.plan.steps]).toEqual(['B70', []]);
  });
});

describe('the checkpoint after a promotion', () => {
  test('is not satisfied by one that began in an earlier term (known failure 24)', () => {
    const lease = held(10, { takenMs: NOW_MS - 500 });
    const cluster = view({ leader: leaderKey('a'), history: { value: [], revision: 11 } });
    const ended = (startedMs: number) => ({
      job: { kind: 'checkpoint' } as const,
      outcome: { kind: 'done', facts: {} } as const,
      startedMs,
      endedMs: NOW_MS,
    });
    const after = (startedMs: number) =>
      ruled({ lease, cluster, postgres: primary(), ended: ended(startedMs) }, { role: 'primary', servingTerm: 10 });
    const early = after(NOW_MS - 600);
    expect(early.memory.checkpointTerm).toBeUndefined();
    expect(early.plan.publish?.checkpointAfterPromote).toBe(false);
    expect(after(NOW_MS - 400).memory.checkpointTerm).toBe(10);
  });
});

describe('a copy that was never started', () => {
  test('does not go through crash recovery (known failure 6)', () => {
    const { data } = down({ state: 'in production' });
    const copy = postgres({
      postmaster: undefined,
      data: { ...data, kind: 'cluster', backupLabel: true } as typeof data,
    });
    expect(ruled({ postgres: copy }).rule).toBe('D70');
    expect(ruled({ postgres: postgres({ postmaster: undefined, data }) }).rule).toBe('D50');
  });
});

describe('a standby that does not stream', () => {
  test('reports the cause with a hint, and keeps retrying', () => {
    const told = ruled({ postgres: cut({ trouble: trouble('credentials') }) }, idle);
    expect(told.rule).toBe('M50');
    expect(told.events).toMatchObject([{ kind: 'member.healing', level: 'WARNING', code: 'KN8304' }]);
    expect(told.plan.publish?.kornak?.healing?.why).toBe(`${told.why}; ${told.problem?.hint}`);
    const after = ruled({ postgres: cut({ trouble: trouble('credentials') }) }, { ...told.memory, nudgedMs: 0 });
    expect(after.rule).toBe('R80');
  });

  test('is reported even if its log shows no cause', () => {
    expect(ruled({ postgres: cut() }, idle).rule).toBe('M50');
    expect(ruled({ postgres: cut() }, { ...idle, notStreamingSinceMs: NOW_MS - 100 }).rule).not.toBe('M50');
  });

  test('is reported if its replay is not advancing', () => {
    const receiver = { status: 'streaming', upstream, slot: 'a', timeline: 2 };
    const stuck = standby({
      upstream,
      timeline: 2,
      receiver,
      receiverRuns: true,
      replayedLsn: at(500),
      replayPaused: true,
      // Later versions are resumed by the agent.
      serverVersion: 130_015,
    });
    const progress = { receivedLsn: at(1000), replayedLsn: at(500), atMs: NOW_MS - LIMITS.replayStuckMs - 1 };
    const { rule, problem } = ruled({ postgres: stuck }, { progress });
    expect([rule, problem?.code]).toEqual(['M50', 'KN8313']);
    expect(ruled({ postgres: stuck }, { progress: { ...progress, atMs: NOW_MS } }).rule).not.toBe('M50');
  });

  test('is reinitialized when neither the leader nor the archive has its WAL', () => {
    const lacking = cut({ trouble: trouble('walRemoved') });
    const gone = ruled({ postgres: lacking }, idle);
    expect([gone.rule, gone.memory.reclone?.cause]).toEqual(['M40', 'walRemoved']);
    const stops = ruled({ postgres: lacking }, gone.memory);
    expect([stops.rule, stops.job]).toMatchObject(['M20', { kind: 'stop', mode: 'fast' }]);
    const stopped = down(
      { state: 'shut down in recovery', minRecoveryEndLsn: at(800), minRecoveryEndTimeline: 1 },
      true,
    );
    expect(ruled({ postgres: stopped }, stops.memory)).toMatchObject({ rule: 'D55', job: { cause: 'reclone' } });
    const recorded = { ...note, verdict: 'none' } as const;
    expect(ruled({ postgres: stopped }, { ...stops.memory, recorded })).toMatchObject({
      rule: 'D60',
      job: { kind: 'setAside', record: '7' },
    });
  });

  test('waits while the archive still supplies WAL, or while /sync lists it', () => {
    const lacking = cut({ trouble: trouble('walRemoved') });
    const moving = { ...idle, progress: { ...idle.progress, atMs: NOW_MS - 1_000 } };
    expect(ruled({ postgres: lacking }, moving).rule).toBe('M50');
    const cluster = ledByB({ sync: { value: syncOf('b', ['a']), revision: 30 } });
    const voter = ruled({ postgres: lacking, cluster }, idle);
    expect([voter.rule, voter.memory.reclone]).toEqual(['M40', undefined]);
    expect(voter.plan.publish?.tags).toMatchObject({ nosync: true });
  });

  test('is rewound first if the leader rejects its timeline', () => {
    const refused = ruled({ postgres: cut({ trouble: trouble('diverged') }) }, idle);
    expect([refused.rule, refused.memory.reclone?.cause]).toEqual(['M40', 'refused']);
    const stopped = down(
      { state: 'shut down in recovery', minRecoveryEndLsn: at(800), minRecoveryEndTimeline: 1 },
      true,
    );
    expect(ruled({ postgres: stopped }, { ...refused.memory, recorded: note }).job?.kind).toBe('rewind');
  });
});

describe('a standby that cannot finish starting', () => {
  const control = { state: 'in archive recovery', minRecoveryEndLsn: at(1000), minRecoveryEndTimeline: 1 } as const;
  const starting = { ...down(control, true), postmaster: { pid: 42, startTicks: 1 }, starting: true };
  const start: Extract<Job, { kind: 'startStandby' }> = {
    kind: 'startStandby',
    follow: undefined,
    settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false },
  };

  test('is checked against pg_control while it starts (known failure 3)', () => {
    const job = running(start, LIMITS.walGoneMs + 1);
    expect(ruled({ postgres: starting, job })).toMatchObject({ rule: 'J10', first: { kind: 'cancelJob' } });
    const given = ruled({ postgres: starting }, { startingSinceMs: LONG_AGO, startedFollowing: 'b' });
    expect([given.rule, given.job?.kind]).toEqual(['M30', 'stop']);
  });

  test('is given the new leader even if the agent has yet to withdraw a vote', () => {
    const alone = { postgres: starting, unsettled: new Set(['vote'] as const) };
    expect(ruled({ ...alone, job: running(start, LIMITS.startAloneMs + 1) }).rule).toBe('J10');
    expect(ruled(alone).rule).toBe('R10');
  });

  test('is waited for if it may still finish', () => {
    expect(ruled({ postgres: starting, job: running(start, 1_000) }).rule).toBe('J20');
    const fits = {
      ...starting,
      ...down({ ...control, minRecoveryEndLsn: at(800) }, true),
      postmaster: starting.postmaster,
    };
    const follow = { member: 'b', upstream, slot: 'a' };
    const job = running({ ...start, follow }, LIMITS.walGoneMs + 1);
    expect(ruled({ postgres: { ...fits, starting: true }, job }).rule).toBe('J20');
  });

  test('is reinitialized if its WAL has been removed', () => {
    const lacking = {
      ...starting,
      ...down({ ...control, minRecoveryEndLsn: at(800) }, true),
      postmaster: starting.postmaster,
    };
    const gone = { ...lacking, starting: true, trouble: trouble('walRemoved') };
    const given = ruled({ postgres: gone }, { startingSinceMs: LONG_AGO, startedFollowing: 'b' });
    expect([given.rule, given.memory.reclone?.cause]).toEqual(['M30', 'walRemoved']);
  });

  test('is reinitialized if its data is corrupt, but only after enough attempts', () => {
    const broken = { ...down({ ...control, minRecoveryEndLsn: at(800) }, true), trouble: trouble('broken') };
    const tried = ruled({ postgres: broken }, { startTries: LIMITS.startTries });
    expect([tried.rule, tried.memory.reclone?.cause]).toEqual(['D52', 'broken']);
    expect(ruled({ postgres: broken }, { startTries: 1 }).rule).toBe('D70');
  });
});

describe('reinitialize', () => {
  const request = (more: { force?: boolean; fromLeader?: boolean } = {}): Observation['requests'] => [
    { kind: 'reinitialize', id: 5, force: more.force ?? false, fromLeader: more.fromLeader ?? false },
  ];
  const cloning: Job = {
    kind: 'clone',
    from: { member: 'b', upstream, slot: 'a' },
    settings: { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false },
  };

  test.each([
    ['without a leader', { cluster: view() }, 'Cluster has no leader, can not reinitialize'],
    [
      'on the leader',
      { cluster: view({ leader: leaderKey('a') }), postgres: primary(), lease: held() },
      'I am the leader, can not reinitialize',
    ],
    ['while another job runs', { job: running(cloning, 10) }, 'creating the replica already in progress'],
  ] as const)('is refused %s', (_, obs, text) => {
    const { rule, first } = ruled({ postgres: cut(), requests: request(), ...obs });
    expect([rule, first]).toEqual(['N10', { kind: 'answer', requestId: 5, ok: false, text }]);
  });

  test('is accepted, stops the server immediately and replaces its data', () => {
    const taken = ruled({ postgres: cut(), requests: request({ fromLeader: true }) });
    expect([taken.rule, taken.first]).toMatchObject(['N20', { ok: true, text: 'reinitialize started' }]);
    expect(taken.plan.publish?.state).toBe('creating replica');
    const stops = ruled({ postgres: cut() }, taken.memory);
    expect([stops.rule, stops.job]).toMatchObject(['M20', { kind: 'stop', mode: 'immediate' }]);
    const stopped = down({ state: 'in archive recovery', minRecoveryEndLsn: at(800), minRecoveryEndTimeline: 1 }, true);
    expect(ruled({ postgres: stopped }, stops.memory)).toMatchObject({ rule: 'D55', job: { cause: 'reinitialize' } });
    const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
    expect(ruled({ postgres: empty }, stops.memory)).toMatchObject({ rule: 'B70', job: { kind: 'clone' } });
  });

  test('with force, cancels the running job first (known failure 79)', () => {
    const { rule, plan } = ruled({ postgres: cut(), requests: request({ force: true }), job: running(cloning, 10) });
    expect([rule, plan.steps.map(({ kind }) => kind)]).toEqual(['N20', ['answer', 'cancelJob']]);
    const again = ruled(
      { postgres: cut(), job: running(cloning, 10) },
      { reclone: { cause: 'reinitialize', why: 'w', fromLeader: false } },
    );
    expect(again.rule).toBe('J20');
  });

  test('also moves aside files that are not a cluster', () => {
    const foreign = postgres({ postmaster: undefined, data: { kind: 'foreign', what: 'x' } });
    expect(ruled({ postgres: foreign }).rule).toBe('B80');
    const asked = { reclone: { cause: 'reinitialize', why: 'w', fromLeader: false } } as const;
    expect(ruled({ postgres: foreign }, asked)).toMatchObject({ rule: 'M10', job: { kind: 'setAside' } });
  });
});

describe('the clone source', () => {
  const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
  const offer = (more: Parameters<typeof member>[1] = {}) =>
    member('c', { tags: { clonefrom: true }, timeline: 2, replicationState: 'streaming', ...more });
  const source = (cluster: ClusterView, mem: Partial<Memory> = {}) => {
    const { job } = ruled({ postgres: empty, cluster }, mem);
    return job?.kind === 'clone' ? [job.from?.member, job.from?.slot] : [];
  };
  const withOffer = (each: ReturnType<typeof member>) => ledByB({ members: [...ledByB().members, each] });

  test('is a replica that is tagged clonefrom and follows the leader', () => {
    expect(source(withOffer(offer()))).toEqual(['c', undefined]);
  });

  test.each([
    ['the replica is stopped', offer({ state: 'stopped' })],
    ['the replica is not streaming', offer({ replicationState: 'in archive recovery' })],
    ['the replica is on another timeline', offer({ timeline: 1 })],
    ['the replica is not tagged clonefrom', offer({ tags: {} })],
  ] as const)('is the leader if %s', (_, each) => {
    expect(source(withOffer(each))).toEqual(['b', 'a']);
  });

  test('has no damaged pages, unless every usable member has', () => {
    const kornak = { protocol: 1, can: [], concerns: [{ kind: 'damage', detail: 'one page' }] } as const;
    const ledByDamaged = (each: ReturnType<typeof member>) =>
      ledByB({ members: [member('b', { role: 'primary', timeline: 2, kornak }), each] });
    expect(source(withOffer(offer({ kornak })))[0]).toBe('b');
    expect(source(ledByDamaged(offer({ tags: {} })))[0]).toBe('c');
    expect(source(ledByDamaged(offer({ kornak })))[0]).toBe('b');
    expect(source(ledByDamaged(offer({ tags: {}, kornak: { protocol: 1, can: [], replayStall: 'delayed' } })))[0]).toBe(
      'b',
    );
  });

  test.each([
    ['a local replica before a local leader', 'east', { c: 'west', d: 'east' }, 'd'],
    ['a local replica before a remote one', 'west', { c: 'west', d: 'east' }, 'd'],
    ['a local leader before a remote replica', 'east', { c: 'west' }, 'b'],
    ['a remote replica before a remote leader', 'west', { c: 'north' }, 'c'],
  ])('is %s', (_, site, offers, expected) => {
    const replicas = Object.entries(offers).map(([name, where]) => ({ ...offer({ site: where }), name }));
    const cluster = ledByB({ members: [member('b', { role: 'primary', timeline: 2, site }), ...replicas] });
    const self = { ...observation().self, site: 'east' };
    for (const random of [0, 0.99])
      expect(ruled({ postgres: empty, cluster, self, random }).job).toMatchObject({ from: { member: expected } });
  });

  test('is the leader on request, and after a failure', () => {
    const asked = { reclone: { cause: 'reinitialize', why: 'w', fromLeader: true } } as const;
    expect(source(withOffer(offer()), asked)[0]).toBe('b');
    expect(source(withOffer(offer()), { cloneTries: 1 })[0]).toBe('b');
    expect(source(withOffer(offer()), { cloneTries: 2 })[0]).toBe('c');
  });

  test('a clone from a replica survives a leader change, but a clone from the former leader does not', () => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
    const from = (name: string): RunningJob =>
      running({ kind: 'clone', from: { member: name, upstream, slot: undefined }, settings }, 500);
    const cluster = withOffer(offer());
    expect(ruled({ postgres: empty, cluster, job: from('c') }).rule).toBe('J20');
    expect(ruled({ postgres: empty, cluster, job: from('d') }).rule).toBe('J10');
  });
});

describe('a primary that crashed while it held the lock', () => {
  const gone = { ...down({ state: 'in production' }), lastError: 'it does not start' };
  const leading = (config: Record<string, unknown> = {}) => ({
    cluster: view({ leader: leaderKey('a'), config: configKey(config) }),
    lease: held(),
    postgres: gone,
  });
  const led = { role: 'primary', servingTerm: 10 } as const;
  const alone = (config: Record<string, unknown> = {}) => ({
    ...leading(config),
    cluster: view({ leader: leaderKey('a'), members: [member('a')], config: configKey(config) }),
  });

  test('is restarted in place', () => {
    expect(ruled(leading(), led)).toMatchObject({ rule: 'D20', job: { kind: 'startPrimary' } });
  });

  test('is logged as an error, as is each failed start', () => {
    expect(ruled(leading(), led).events).toMatchObject([{ kind: 'postgres.crashed', level: 'ERROR', code: 'KN8201' }]);
    const failed = ruled(leading(), { ...led, startTries: 1, holdOffMs: NOW_MS + 500 });
    expect(failed).toMatchObject({ rule: 'D20', level: 'ERROR', problem: { code: 'KN8203' } });
  });

  test('releases the lock immediately if primary_start_timeout is 0 and another member can take over', () => {
    expect(ruled(leading({ primary_start_timeout: 0 }), led)).toMatchObject({
      rule: 'D20',
      first: { kind: 'releaseKey' },
    });
    expect(ruled(alone({ primary_start_timeout: 0 }), led)).toMatchObject({
      rule: 'D20',
      job: { kind: 'startPrimary' },
    });
  });

  test('queries the other members before it concludes that none can take over', () => {
    const status = { optime: at(9_000_000), slots: {}, retainSlots: [] };
    const far = leading({ primary_start_timeout: 0 });
    const obs = { ...far, cluster: { ...far.cluster, status } };
    expect(ruled(obs, led)).toMatchObject({ rule: 'D17', plan: { probe: [{ name: 'b' }, { name: 'c' }] } });
    const told = (receivedLsn: number) =>
      new Map<string, Seen<PeerStatus>>([
        ['c', { kind: 'unknown', why: 'no answer' }],
        [
          'b',
          seen(
            {
              role: 'replica',
              state: 'running',
              location: undefined,
              receivedLsn: at(receivedLsn),
              replayedLsn: undefined,
              timeline: 1,
              tags: {},
              watchdogFailed: false,
            },
            NOW_MS,
          ),
        ],
      ]);
    expect(ruled({ ...obs, peers: told(9_000_000) }, led)).toMatchObject({
      rule: 'D20',
      first: { kind: 'releaseKey' },
    });
    expect(ruled({ ...obs, peers: told(100) }, led)).toMatchObject({ rule: 'D20', job: { kind: 'startPrimary' } });
  });

  test('releases the lock after failed starts, unless no other member can take over', () => {
    const tried = { ...led, startTries: LIMITS.startTries };
    expect(ruled(leading(), tried)).toMatchObject({ rule: 'D20', first: { kind: 'releaseKey' } });
    expect(ruled(alone(), tried)).toMatchObject({ rule: 'D20', job: { kind: 'startPrimary' } });
  });

  test('does not recover for longer than primary_start_timeout (known failure 74)', () => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
    const recovering = { ...gone, postmaster: { pid: 42, startTicks: 1 }, starting: true };
    const job = running({ kind: 'startPrimary', settings }, 400_000);
    const late = { ...led, startingSinceMs: NOW_MS - 400_000 };
    const { rule, first, plan } = ruled({ ...leading(), postgres: recovering, job }, late);
    expect([rule, first?.kind]).toEqual(['D15', 'fence']);
    expect(plan.verdict.kind).toBe('renew');
    expect(ruled({ ...alone(), postgres: recovering, job }, late).rule).toBe('J20');
    expect(ruled({ ...leading(), postgres: recovering, job }, { ...led, startingSinceMs: NOW_MS - 100 }).rule).toBe(
      'J20',
    );
  });

  test('is not killed while it starts after a cancelled switchover', () => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
    const starting = { ...gone, postmaster: { pid: 42, startTicks: 1 }, starting: true };
    const cluster = { ...leading().cluster, config: configKey({ primary_start_timeout: 0 }) };
    const obs = { ...leading(), postgres: starting, cluster };
    const start = { kind: 'startPrimary', settings } as const;
    expect(ruled({ ...obs, job: running({ ...start, isPlanned: true }, 100) }, led).rule).toBe('J20');
    expect(ruled({ ...obs, job: running(start, 100) }, led).rule).toBe('D15');
  });

  test('is not killed during a requested restart, which has its own timeout', () => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
    const starting = { ...gone, postmaster: { pid: 42, startTicks: 1 }, starting: true };
    const times = { patience: { idleMs: 1_000, totalMs: 1_000 }, startWithinMs: 600_000 };
    const job = running({ kind: 'restart', role: 'primary', follow: undefined, settings, ...times }, 400_000);
    const late = { ...led, startingSinceMs: NOW_MS - 400_000 };
    expect(ruled({ ...leading(), postgres: starting, job }, late).rule).toBe('J20');
  });
});

describe('remove_data_directory_on_*', () => {
  const ON_FAILURE = 'remove_data_directory_on_rewind_failure';
  const ON_DIVERGENCE = 'remove_data_directory_on_diverged_timelines';
  const halfRewound = postgres({ postmaster: undefined, data: { kind: 'unfinished', work: 'rewind' } });
  function outcome(postgresql: object, mem: Partial<Memory>, local = diverged): string {
    const cluster = ledByB({ config: configKey({ postgresql }) });
    const { job, why, problem } = ruled(
      { postgres: local, cluster, self: { ...observation().self, overrides: {} } },
      { recorded: note, ...mem },
    );
    if (job === undefined) return problem?.code === 'KN8402' ? 'kept' : why;
    if (job.kind !== 'setAside') return job.kind;
    return job.remove === true ? 'removed' : 'moved aside';
  }

  test.each([
    [{}, 'moved aside'],
    [{ [ON_DIVERGENCE]: true }, 'removed'],
    [{ [ON_DIVERGENCE]: false, [ON_FAILURE]: true }, 'kept'],
    [{ [ON_FAILURE]: true }, 'moved aside'],
  ])('without pg_rewind and with %j, the data directory is %s', (settings, expected) => {
    expect(outcome({ use_pg_rewind: false, ...settings }, {})).toBe(expected);
  });

  test.each([
    [{}, 'moved aside'],
    [{ [ON_FAILURE]: true, [ON_DIVERGENCE]: false }, 'removed'],
    [{ [ON_FAILURE]: false, [ON_DIVERGENCE]: true }, 'removed'],
    [{ [ON_FAILURE]: false }, 'kept'],
  ])('after pg_rewind failed and with %j, the data directory is %s', (settings, expected) => {
    const all = { use_pg_rewind: true, ...settings };
    expect(outcome(all, {})).toBe('rewind');
    expect(outcome(all, { rewindTries: LIMITS.rewindTries })).toBe(expected);
    expect(outcome(all, {}, halfRewound)).toBe(expected);
  });

  test('the diverged WAL is saved before the data directory is removed', () => {
    expect(outcome({ use_pg_rewind: false, [ON_DIVERGENCE]: true }, { recorded: undefined })).toBe('recordDivergence');
  });

  test.each([
    [{ [ON_DIVERGENCE]: false, [ON_FAILURE]: false }, 'moved aside'],
    [{ [ON_FAILURE]: true }, 'removed'],
  ])('for a reinit with %j, the data directory is %s', (settings, expected) => {
    const reclone = { cause: 'reinitialize', why: 'requested', fromLeader: false } as const;
    for (const local of [diverged, halfRewound]) expect(outcome(settings, { reclone }, local)).toBe(expected);
  });
});

describe('damaged WAL on a standby', () => {
  const damaged = cut({ trouble: { kind: 'walDamaged', text: 'unreadable' } });

  test('is fetched again after a restart', () => {
    const { rule, job, events, memory: after } = ruled({ postgres: damaged }, idle);
    expect([rule, job?.kind, events[0]?.code, after.reclone]).toEqual(['M37', 'stop', 'KN8315', undefined]);
    expect(ruled({ postgres: damaged }, after).job).toBeUndefined();
  });

  test('causes no restart while the member is in /sync, or in maintenance mode', () => {
    const cluster = ledByB({ sync: { value: syncOf('b', ['a']), revision: 30 } });
    expect(ruled({ postgres: damaged, cluster }, idle).plan).toMatchObject({
      steps: [],
      publish: { tags: { nosync: true } },
    });
    expect(
      ruled({ postgres: damaged, cluster: ledByB({ config: configKey({ pause: true }) }) }, idle).job,
    ).toBeUndefined();
  });

  test('leads to a new clone only if replay stops at the same position again', () => {
    expect(ruled({ postgres: damaged }, { ...idle, refetchedLsn: at(1000) }).memory.reclone?.cause).toBe('broken');
    expect(ruled({ postgres: damaged }, { ...idle, refetchedLsn: at(950) }).rule).toBe('M37');
  });
});

describe('a standby that cannot load its WAL receiver', () => {
  const ended = { ...idle, notStreamingSinceMs: NOW_MS - 20_000 };
  const serving = peerStatus({ role: 'primary' });
  const unloadable = {
    postgres: cut({ trouble: { kind: 'receiverLibrary', text: 'undefined symbol' } }),
    peers: new Map([['b', seen(serving, NOW_MS)]]),
  };

  test('is restarted, also while it is in /sync', () => {
    const cluster = ledByB({ sync: { value: syncOf('b', ['a']), revision: 30 } });
    const { rule, job, events } = ruled({ ...unloadable, cluster }, ended);
    expect([rule, job?.kind, events[0]?.code]).toEqual(['M38', 'stop', 'KN8327']);
  });

  test.each([
    ['does not answer', unknown('refused')],
    ['is stopping', seen({ ...serving, state: 'stopping' }, NOW_MS)],
    ['last answered when the stream ended', seen(serving, ended.notStreamingSinceMs)],
  ])('stays up for an election if the leader %s', (_, answer) => {
    const { job, events } = ruled({ ...unloadable, peers: new Map([['b', answer]]) }, ended);
    expect([job, events[0]?.code]).toEqual([undefined, 'KN8327']);
  });

  test('is restarted without an answer once the leader has kept its lock for longer than ttl', () => {
    expect(ruled({ ...unloadable, peers: new Map() }, idle).rule).toBe('M38');
  });

  test('is not restarted while it cannot read WAL that it has acknowledged', () => {
    const { sql } = standby({ upstream, timeline: 2, hasUnreadableWal: true });
    expect(ruled({ ...unloadable, postgres: { ...unloadable.postgres, sql } }, ended).job).toBeUndefined();
  });

  test('is not restarted again until it has streamed, and is never cloned', () => {
    const again = ruled(unloadable, { ...ruled(unloadable, ended).memory, ...ended });
    expect([again.job, again.memory.reclone]).toEqual([undefined, undefined]);
    const receiver = { status: 'streaming', upstream, slot: 'a', timeline: 2 };
    const streamed = ruled(
      { postgres: standby({ upstream, timeline: 2, receiver, receiverRuns: true }) },
      again.memory,
    );
    expect(ruled(unloadable, { ...streamed.memory, ...ended }).rule).toBe('M38');
  });

  test('is not restarted in maintenance mode', () => {
    expect(
      ruled({ ...unloadable, cluster: ledByB({ config: configKey({ pause: true }) }) }, ended).job,
    ).toBeUndefined();
  });
});

test.each([
  ['blocked', 'KN8314'],
  ['delayed', 'KN8316'],
] as const)('a standby that does not stream because replay is %s says so', (replayStall, code) => {
  expect(ruled({ postgres: standby({ upstream, timeline: 2, replayStall }) }, idle).problem?.code).toBe(code);
});

test.each(['clone', 'rewind'])('after a %s, the member no longer asks to stay out of /sync', (kind) => {
  const syncWatch = { ...memory().syncWatch, leaving: { sinceMs: NOW_MS, atMs: NOW_MS } };
  const job = { kind, from: undefined } as Job;
  const ended = { job, outcome: { kind: 'done' }, startedMs: NOW_MS, endedMs: NOW_MS } as const;
  const stopped = postgres({ postmaster: undefined });
  expect(ruled({ postgres: stopped, ended }, { syncWatch }).memory.syncWatch.leaving).toBeUndefined();
});

test('a clone that does not fit is reported once, and stays published until one gets past the check', () => {
  const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });
  const job = { kind: 'clone', from: undefined } as Job;
  const refused = (free: string) => {
    const problem = POSTGRES_ERRORS.noSpaceToClone({ dir: '/data', needed: '9 GB', free, copies: 'none' });
    const outcome = { kind: 'failed', why: problem.message, problem } as const;
    return { postgres: empty, ended: { job, outcome, startedMs: NOW_MS, endedMs: NOW_MS } };
  };
  const first = ruled(refused('2 GB'), { cloneWantedMs: 0 });
  const retry = ruled({ postgres: empty, nowMs: NOW_MS + LIMITS.holdOffMaxMs }, first.memory);
  const second = ruled(refused('1 GB'), retry.memory);
  const copying = ruled({ postgres: empty, job: { ...running(job, 1), progress: { text: 'copying' } } }, second.memory);
  expect([first.job, retry.job?.kind]).toEqual([undefined, 'clone']);
  expect([first, second].map(({ events }) => events.some(({ kind }) => kind === 'job.failed'))).toEqual([true, false]);
  expect([first, retry, copying].map((each) => lacksSpace(each.memory.healing?.why))).toEqual([true, true, false]);
});
