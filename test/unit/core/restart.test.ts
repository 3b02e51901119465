// Which restart requests are accepted, refused or scheduled, and what follows a failed restart.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { FinishedJob, Job } from '../../../src/core/model/job.ts';
import type { Asked, Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import type { RestartWish, ScheduledRestart } from '../../../src/core/model/restart.ts';
import {
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  postgres,
  primary,
  runningJob,
  standby,
  view,
} from '../../support/core-builders.ts';

const WALL_MS = observation().wallMs;
const NO_SETTINGS = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
const STARTED = '2026-11-23 06:34:44.230980+00:00';
const leaderView = view({ leader: leaderKey('a'), term: { value: { name: 'a', timeline: 1 }, revision: 10 } });
const leading = (more: Parameters<typeof observation>[0] = {}): Observation =>
  observation({ lease: held(), cluster: leaderView, postgres: primary(), ...more });
const replica = (more: Parameters<typeof observation>[0] = {}): Observation =>
  observation({
    cluster: view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })] }),
    postgres: standby({ upstream: { host: 'b', port: 5432 } }),
    ...more,
  });
const serving = memory({ servingTerm: 10, role: 'primary' });
const asked = (request: Asked): Pick<Observation, 'requests'> => ({ requests: [{ ...request, id: 7 }] });
const now = (wish: RestartWish = {}): Pick<Observation, 'requests'> => asked({ kind: 'restart', wish });
const later = (atMs: number, wish: RestartWish = {}): ScheduledRestart => ({
  wish,
  at: '2026-11-24T00:00:00+00:00',
  atMs,
  serverStartedAt: STARTED,
});
const restartJob = (role: 'primary' | 'standby' = 'primary'): Job => ({
  kind: 'restart',
  role,
  follow: undefined,
  settings: NO_SETTINGS,
  patience: { idleMs: 60_000, totalMs: 60_000 },
  startWithinMs: 1_000,
});
const ended = (job: Job, outcome: FinishedJob['outcome']): FinishedJob => ({
  job,
  outcome,
  startedMs: NOW_MS - 900,
  endedMs: NOW_MS - 1,
});
const answerOf = ({ plan }: Decision): unknown => plan.steps.find(({ kind }) => kind === 'answer');
const startedJob = ({ plan }: Decision): Job | undefined =>
  plan.steps.flatMap((step) => (step.kind === 'startJob' ? [step.job] : []))[0];

describe('a requested restart', () => {
  test('of the leader: starts as primary under its lease, waiting for its synchronous standbys from the first commit', () => {
    const sync = { value: { leader: 'a', voters: ['b'], quorum: 0 }, revision: 5 };
    const seen = leading({ ...now({ timeoutMs: 10_000 }), cluster: { ...leaderView, sync } });
    const made = decide(seen, serving);
    expect(made.rule).toBe('T50');
    expect(startedJob(made)).toMatchObject({ kind: 'restart', role: 'primary', startWithinMs: 10_000 });
    expect(startedJob(made)).toMatchObject({ settings: { syncNames: 'b' } });
    expect(made.plan.verdict.kind).toBe('renew');
  });

  test('of a standby: as a standby of the leader', () => {
    const made = decide(replica(now()), memory());
    expect(made.rule).toBe('T50');
    expect(startedJob(made)).toMatchObject({ role: 'standby', follow: { member: 'b' } });
  });

  test('is started once; while it runs, the lease is kept and nothing else is done', () => {
    const first = decide(leading(now()), serving);
    const during = decide(
      leading({ ...now(), job: runningJob(restartJob()), postgres: postgres({ postmaster: undefined }) }),
      first.memory,
    );
    expect(during.rule).toBe('J20');
    expect(during.plan.verdict.kind).toBe('renew');
    expect(during.plan.publish?.state).toBe('restarting');
  });

  test('of a synchronous standby: first asks the leader to replace it, for a limited time', () => {
    const sync = { value: { leader: 'b', voters: ['a'], quorum: 0 }, revision: 5 };
    const counted = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })], sync });
    const first = decide(replica({ ...now(), cluster: counted }), memory());
    expect([first.rule, first.plan.steps]).toEqual(['T50', []]);
    expect(first.plan.publish?.tags).toMatchObject({ nosync: true });
    const late = decide(replica({ ...now(), cluster: counted, nowMs: NOW_MS + 25_000 }), {
      ...first.memory,
      syncWatch: { ...first.memory.syncWatch, leaving: { sinceMs: NOW_MS, atMs: NOW_MS + 24_950 } },
    });
    expect(startedJob(late)).toMatchObject({ kind: 'restart', role: 'standby' });
  });

  test('waits until the running checkpoint is cancelled', () => {
    const made = decide(leading({ ...now(), job: runningJob({ kind: 'checkpoint' }) }), serving);
    expect(made.rule).toBe('T50');
    expect(made.plan.steps.map(({ kind }) => kind)).toEqual(['cancelJob']);
  });

  test.each<RestartWish>([{}, { restartPending: true }])('waits for a change of the upstream: %j', (wish) => {
    const job = runningJob({ kind: 'follow', follow: undefined, settings: NO_SETTINGS });
    const waiting = decide(replica({ ...now(wish), job }), memory());
    expect([waiting.rule, waiting.plan.steps]).toEqual(['J20', []]);
  });

  test('is refused for its own conditions when a later request is acceptable', () => {
    const requests = [
      { kind: 'restart', wish: { restartPending: true }, id: 7 },
      { kind: 'restart', wish: {}, id: 8 },
    ] as const;
    const made = decide(leading({ requests }), serving);
    expect(answerOf(made)).toMatchObject({ requestId: 7, ok: false, text: 'restart conditions are not satisfied' });
  });

  test('is cancelled when the lease is lost', () => {
    const lost = observation({ cluster: leaderView, postgres: down(), job: runningJob(restartJob()) });
    expect(decide(lost, memory()).plan.steps).toMatchObject([{ kind: 'cancelJob' }]);
  });

  test.each<[string, Observation, string]>([
    ['another role', leading(now({ role: 'replica' })), 'restart conditions are not satisfied'],
    ['a version that is not lower', leading(now({ postgresVersion: '15.18' })), 'restart conditions are not satisfied'],
    ['no pending restart', leading(now({ restartPending: true })), 'restart conditions are not satisfied'],
    [
      'another running job',
      replica({ ...now(), job: runningJob({ kind: 'startStandby', follow: undefined, settings: NO_SETTINGS }) }),
      'starting PostgreSQL as standby already in progress',
    ],
    [
      'a server that is starting',
      observation({ cluster: leaderView, lease: held(), postgres: postgres({ starting: true }), ...now() }),
      'postgres is still starting',
    ],
  ])('is refused for %s', (_, seen, text) => {
    const made = decide(seen, serving);
    expect(made.rule).toBe('T40');
    expect(answerOf(made)).toEqual({ kind: 'answer', requestId: 7, ok: false, text });
  });

  test('is accepted with a lower version and the right role', () => {
    expect(decide(leading(now({ role: 'primary', postgresVersion: '15.19' })), serving).rule).toBe('T50');
  });

  test('is answered with its result', () => {
    const before = memory({ ...serving, restart: { requestId: 7, outcome: undefined } });
    const done = decide(leading({ ended: ended(restartJob(), { kind: 'done', facts: {} }) }), before);
    expect(done.rule).toBe('T10');
    expect(answerOf(done)).toMatchObject({ ok: true, text: 'restarted successfully' });
    const failed = decide(
      leading({ postgres: down(), ended: ended(restartJob(), { kind: 'failed', why: 'FATAL' }) }),
      before,
    );
    expect(answerOf(failed)).toMatchObject({ ok: false, text: 'restart failed' });
    expect(failed.plan.publish?.state).toBe('restart failed');
  });

  test('is answered even if it never began', () => {
    const before = memory({ ...serving, restart: { requestId: 7, outcome: undefined } });
    expect(answerOf(decide(leading(), before))).toMatchObject({ ok: false, text: 'restart failed' });
  });
});

describe('a leader whose restart failed', () => {
  const failed = memory({ ...serving, restartFailedTerm: 10, startTries: 1 });

  test('releases the lock to a member that can take over', () => {
    const made = decide(leading({ postgres: down({ state: 'shut down' }) }), failed);
    expect(made.rule).toBe('T70');
    expect(made.plan.steps.map(({ kind }) => kind)).toEqual(['releaseKey']);
  });

  test('stops a server that is still starting first', () => {
    const starting = postgres({ starting: true });
    const made = decide(leading({ postgres: starting }), failed);
    expect([made.rule, made.plan.steps[0]?.kind]).toEqual(['T70', 'fence']);
  });

  test.each([
    { after: 'the time of the restart (soak seed 105261)', mem: failed },
    { after: 'primary_start_timeout', mem: { ...serving, startingSinceMs: NOW_MS - 400_000 } },
  ])('in maintenance mode lets a server keep starting after $after', ({ mem }) => {
    const unguarded = [{ name: 'a', term: 10, revision: 60 }];
    const obs = leading({
      cluster: { ...leaderView, config: configKey({ pause: true }), unguarded },
      lease: held(10, { unguarded: true }),
      guard: { kind: 'disarmed' },
      postgres: postgres({ starting: true, pauseNoted: true }),
    });
    expect(decide(obs, mem).plan.steps).toEqual([]);
  });

  test('keeps trying if no other member can take over', () => {
    const alone = { ...leaderView, members: [member('a')] };
    const made = decide(leading({ cluster: alone, postgres: down({ state: 'shut down' }) }), failed);
    expect(made.rule).toBe('D20');
    expect(startedJob(made)).toMatchObject({ kind: 'startPrimary' });
  });

  test('keeps the lock if PostgreSQL comes up after all', () => {
    expect(decide(leading(), failed).memory.restartFailedTerm).toBeUndefined();
  });
});

describe('a scheduled restart', () => {
  const wanted: Asked = { kind: 'scheduleRestart', wish: {}, at: '2026-11-24T01:00:00+00:00', atMs: WALL_MS + 9_000 };

  test('is stored and published, and wakes the loop in time', () => {
    const made = decide(leading(asked(wanted)), serving);
    expect(made.rule).toBe('T20');
    expect(answerOf(made)).toMatchObject({ ok: true, text: 'Restart scheduled' });
    const next = decide(replica(), memory({ scheduledRestart: later(WALL_MS + 150) }));
    expect(next.plan.wakeMs).toBe(NOW_MS + 150);
    expect(next.plan.publish?.scheduledRestart).toEqual({
      schedule: '2026-11-24T00:00:00+00:00',
      postmaster_start_time: STARTED,
    });
  });

  test('is refused if another is scheduled, or in maintenance mode', () => {
    const second = decide(leading(asked(wanted)), memory({ ...serving, scheduledRestart: later(WALL_MS + 9_000) }));
    expect(answerOf(second)).toMatchObject({ ok: false, text: 'Another restart is already scheduled' });
    const paused = { ...leaderView, config: configKey({ pause: true }) };
    const lease = held(10, { unguarded: true });
    expect(answerOf(decide(leading({ ...asked(wanted), lease, cluster: paused }), serving))).toMatchObject({
      text: "Can't schedule restart in the paused state",
    });
  });

  test('can be cancelled', () => {
    const planned = memory({ ...serving, scheduledRestart: later(WALL_MS + 9_000) });
    const made = decide(leading(asked({ kind: 'cancelRestart' })), planned);
    expect([made.rule, made.memory.scheduledRestart]).toEqual(['T30', undefined]);
    expect(answerOf(made)).toMatchObject({ ok: true, text: 'scheduled restart deleted' });
    expect(answerOf(decide(leading(asked({ kind: 'cancelRestart' })), serving))).toMatchObject({
      ok: false,
      text: 'no restarts are scheduled',
    });
  });

  test('runs at its scheduled time', () => {
    const made = decide(leading(), memory({ ...serving, scheduledRestart: later(WALL_MS - 10) }));
    expect(made.rule).toBe('T60');
    expect(startedJob(made)).toMatchObject({ kind: 'restart', role: 'primary' });
    expect(made.memory.scheduledRestart).toBeUndefined();
  });

  test.each<[string, ScheduledRestart, RegExp]>([
    ['its time is long past', later(WALL_MS - 16_000), /time has passed/],
    ['a condition is not met', later(WALL_MS - 10, { role: 'replica' }), /not a replica/],
    ['the server has been restarted since', { ...later(WALL_MS - 10), serverStartedAt: 'before' }, /restarted since/],
  ])('is dropped when %s', (_, scheduledRestart, why) => {
    const made = decide(leading(), memory({ ...serving, scheduledRestart }));
    expect([made.rule, made.memory.scheduledRestart]).toEqual(['T60', undefined]);
    expect(made.why).toMatch(why);
    expect(made.events.map(({ kind }) => kind)).toContain('restart.dropped');
  });
});

describe('a changed configuration', () => {
  test('is not applied to a server that is still being bootstrapped (known failure 14)', () => {
    const job = runningJob({ kind: 'bootstrap', settings: NO_SETTINGS });
    const seen = observation({ cluster: view({ config: configKey({}, 99) }), postgres: primary(), job });
    const made = decide(seen, memory({ appliedConfig: 4 }));
    expect([made.rule, made.plan.steps]).toEqual(['J20', []]);
    expect(made.memory.appliedConfig).toBe(4);
  });
});

describe('parameters that need a restart', () => {
  const startup = [
    { name: 'max_connections', value: '100', pending: undefined },
    { name: 'shared_buffers', value: '16MB', pending: '32MB' },
  ];
  const config = { ...leaderView, config: configKey({ postgresql: { parameters: { max_connections: 120 } } }) };

  test('are the command-line values that differ from the configuration, plus those that the server reports', () => {
    const made = decide(leading({ cluster: config, postgres: primary({ startup }) }), serving);
    expect(made.plan.publish).toMatchObject({
      pendingRestart: true,
      pendingRestartReason: {
        max_connections: { old_value: '100', new_value: '120' },
        shared_buffers: { old_value: '16MB', new_value: '32MB' },
      },
    });
  });

  test('stay published while the server is starting and cannot be queried (known failure 13)', () => {
    const told = decide(leading({ cluster: config, postgres: primary({ startup }) }), serving);
    const starting = decide(leading({ cluster: config, postgres: postgres({ starting: true }) }), told.memory);
    expect(starting.memory.pendingRestart).toEqual(told.memory.pendingRestart);
    const none = decide(leading({ cluster: config, postgres: postgres({ starting: true }) }), serving);
    expect(none.plan.publish?.pendingRestart).toBeUndefined();
  });

  test('are cleared once the server runs with the new values', () => {
    const told = decide(leading({ cluster: config, postgres: primary({ startup }) }), serving);
    const again = [{ name: 'max_connections', value: '120', pending: undefined }];
    const made = decide(leading({ cluster: config, postgres: primary({ startup: again }) }), told.memory);
    expect(made.plan.publish?.pendingRestart).toBeUndefined();
  });
});

describe('a restart right after a configuration change', () => {
  const cluster = { ...leaderView, config: configKey({ postgresql: { parameters: { wal_level: 'logical' } } }, 20) };
  function after(ms: number, self: Partial<Observation['self']>, more: Partial<Observation> = now()): Observation {
    const base = leading({ ...more, cluster, nowMs: NOW_MS + ms, wallMs: WALL_MS + ms });
    const lease = base.lease.kind === 'held' ? { ...base.lease, deadlineMs: base.nowMs + 5_000 } : base.lease;
    return { ...base, lease, self: { ...base.self, ...self } };
  }
  const untested = { settings: { revision: 4 } };
  const tested = { settings: { revision: 20 } };
  const restarts = (made: Decision): boolean => startedJob(made)?.kind === 'restart';

  test.each([
    ['/config', untested],
    ['the local file', { ...tested, isTestingLocal: true }],
  ])('waits until the change of %s has been tested, while the leader keeps working', (_name, self) => {
    const first = decide(after(0, self), serving);
    expect([first.rule, restarts(first), answerOf(first)]).toEqual(['P10', false, undefined]);
    expect(startedJob(decide(after(3_000, tested), first.memory))).toMatchObject({
      kind: 'restart',
      settings: { parameters: { wal_level: 'logical' } },
    });
  });

  test('does not wait forever', () => {
    const first = decide(after(0, untested), serving);
    expect(restarts(decide(after(91_000, untested), first.memory))).toBe(true);
  });

  test('with restart_pending is refused only after PostgreSQL has had time to load the change', () => {
    const pending = now({ restartPending: true });
    const first = decide(after(0, untested, pending), serving);
    const second = decide(after(1_000, tested, pending), first.memory);
    const third = decide(after(4_000, tested, pending), second.memory);
    expect([first, second, third].map(answerOf)).toMatchObject([undefined, undefined, { ok: false }]);
    expect([first, second, third].some(restarts)).toBe(false);
  });

  test('that is scheduled does not expire while it waits', () => {
    const first = decide(after(0, untested, {}), { ...serving, scheduledRestart: later(WALL_MS) });
    expect(restarts(first)).toBe(false);
    expect(restarts(decide(after(30_000, tested, {}), first.memory))).toBe(true);
  });
});

test("a primary's restart waits for every replica that could take over if the start fails", () => {
  const jobWith = (voters: readonly string[]): Job | undefined => {
    const cluster = { ...leaderView, sync: { value: { leader: 'a', voters, quorum: 0 }, revision: 30 } };
    return startedJob(decide(leading({ ...now(), cluster }), serving));
  };
  expect(jobWith([])).toMatchObject({ kind: 'restart', awaits: undefined });
  expect(jobWith(['b'])).toMatchObject({ awaits: { names: ['b'] } });
});
