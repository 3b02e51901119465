// When each of Patroni's callbacks runs. Each row has an observation and the expected calls.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { CallbackRole, CallbacksCalled } from '../../../src/core/model/callback.ts';
import type { FinishedJob, Job } from '../../../src/core/model/job.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import {
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  primary,
  runningJob,
  standby,
  view,
} from '../../support/core-builders.ts';

const FIRST = { pid: 42, startTicks: 4242 };
const SECOND = { pid: 77, startTicks: 7777 };
const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
const stop: Job = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' };
const restart: Job = {
  kind: 'restart',
  role: 'standby',
  follow: undefined,
  settings,
  patience: { idleMs: 1, totalMs: 1 },
  startWithinMs: 1,
};

const reported = (role: CallbackRole | undefined, more: Partial<CallbacksCalled> = {}): CallbacksCalled => ({
  role,
  server: role === undefined ? undefined : FIRST,
  restarting: false,
  ...more,
});
const ended = (job: Job, outcome: FinishedJob['outcome'] = { kind: 'done', facts: {} }): FinishedJob => ({
  job,
  outcome,
  startedMs: NOW_MS - 900,
  endedMs: NOW_MS - 1,
});
const by = (postgres: LocalPostgres, postmaster: LocalPostgres['postmaster']): LocalPostgres => ({
  ...postgres,
  postmaster,
});

const leading = { lease: held(), cluster: view({ leader: leaderKey('a') }) } as const;
const following = {
  cluster: view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })] }),
};

interface Row {
  readonly what: string;
  readonly seen: Parameters<typeof observation>[0];
  readonly before: CallbacksCalled;
  readonly mem?: Partial<Memory>;
  readonly called: readonly string[];
}

const calls = (seen: Observation, mem: Memory): readonly string[] =>
  (decide(seen, mem).plan.callbacks ?? []).map(({ action, role }) => `${action} ${role}`);

describe('callbacks', () => {
  test.each<Row>([
    {
      what: 'a primary that the agent finds running or has bootstrapped',
      seen: { ...leading, postgres: primary() },
      before: reported(undefined),
      called: ['on_start primary'],
    },
    {
      what: 'a standby that the agent finds running',
      seen: { ...following, postgres: standby() },
      before: reported(undefined),
      called: ['on_start replica'],
    },
    { what: 'no change', seen: { ...following, postgres: standby() }, before: reported('replica'), called: [] },
    {
      what: 'a promoted server that accepts writes',
      seen: { ...leading, postgres: primary() },
      before: reported('replica'),
      called: ['on_role_change primary'],
    },
    {
      what: 'a standby that holds the leader lock and awaits promotion',
      seen: { ...leading, postgres: standby() },
      before: reported('replica'),
      called: [],
    },
    {
      what: 'a new server process in the same role, whatever started it',
      seen: { ...following, postgres: by(standby(), SECOND) },
      before: reported('replica'),
      called: ['on_start replica'],
    },
    {
      what: 'a former primary that returns as a standby, without on_start',
      seen: { ...following, postgres: by(standby(), SECOND) },
      before: reported('demoted', { server: undefined }),
      called: ['on_role_change replica'],
    },
    {
      what: 'a restart in progress',
      seen: { ...following, postgres: by(standby(), undefined), job: runningJob(restart) },
      before: reported('replica'),
      called: [],
    },
    {
      what: 'a completed restart',
      seen: { ...following, postgres: by(standby(), SECOND), ended: ended(restart) },
      before: reported('replica', { restarting: true }),
      called: ['on_restart replica'],
    },
    {
      what: 'a start after a failed restart',
      seen: { ...following, postgres: by(standby(), SECOND), ended: ended(restart, { kind: 'failed', why: 'late' }) },
      before: reported('replica', { restarting: true }),
      called: ['on_start replica'],
    },
    {
      what: 'a standby that was stopped',
      seen: { ...following, postgres: down({}, true), ended: ended(stop) },
      before: reported('replica'),
      called: ['on_stop replica'],
    },
    {
      what: 'a stop that failed',
      seen: { ...following, postgres: standby(), ended: ended(stop, { kind: 'failed', why: 'stuck' }) },
      before: reported('replica'),
      called: [],
    },
    {
      what: 'a primary that was stopped for a switchover',
      seen: { ...leading, postgres: down({ state: 'shut down' }), ended: ended(stop) },
      before: reported('primary'),
      called: ['on_stop demoted'],
    },
    {
      what: 'a primary that was stopped for an agent shutdown',
      seen: {
        ...leading,
        postgres: down({ state: 'shut down' }),
        ended: ended(stop),
        requests: [{ kind: 'shutdown', id: 1 }],
      },
      before: reported('primary'),
      called: ['on_stop primary'],
    },
    {
      what: 'a primary that was fenced',
      seen: { ...following, postgres: down(), lease: { kind: 'lost', term: 10, why: 'refused' } },
      before: reported('primary'),
      called: ['on_stop demoted'],
    },
    {
      what: 'a crashed primary that is being restarted under its lease',
      seen: { ...leading, postgres: down() },
      before: reported('primary'),
      mem: { servingTerm: 10, role: 'primary' },
      called: [],
    },
    {
      what: 'a crashed primary that is running again',
      seen: { ...leading, postgres: by(primary(), SECOND) },
      before: reported('primary', { server: undefined }),
      called: ['on_start primary'],
    },
    {
      what: 'a primary that failed to start and released the leader lock (known failure 32)',
      seen: { cluster: view(), postgres: down() },
      before: reported('primary', { server: undefined }),
      called: ['on_role_change demoted'],
    },
    {
      what: 'a bootstrap in progress',
      seen: { postgres: primary(), job: runningJob({ kind: 'bootstrap', settings }) },
      before: reported(undefined),
      called: [],
    },
  ])('$what: $called', ({ seen, before, mem, called }) => {
    expect(calls(observation(seen), memory({ callbacks: before, ...mem }))).toEqual(called);
  });

  test('on_stop is called when the stop job ends, even if the server exited earlier', () => {
    const gone = down({ state: 'shut down' });
    const during = decide(
      observation({ ...leading, postgres: gone, job: runningJob(stop) }),
      memory({ callbacks: reported('primary') }),
    );
    expect(during.plan.callbacks).toEqual([]);
    const after = observation({ ...leading, postgres: gone, ended: ended(stop) });
    expect(calls(after, during.memory)).toEqual(['on_stop demoted']);
  });

  test('each change is reported once', () => {
    const seen = observation({ ...leading, postgres: primary() });
    const first = decide(seen, memory({ callbacks: reported('replica') }));
    expect(first.plan.callbacks).toHaveLength(1);
    expect(decide(seen, first.memory).plan.callbacks).toEqual([]);
  });

  test('a primary that restarts after an aborted switchover is reported as primary again', () => {
    const stopped = observation({ ...leading, postgres: down({ state: 'shut down' }), ended: ended(stop) });
    const after = decide(stopped, memory({ callbacks: reported('primary') }));
    const back = observation({ ...leading, postgres: by(primary(), SECOND) });
    expect(calls(back, after.memory)).toEqual(['on_role_change primary']);
  });

  test('a configuration change is reported with the reload, and not before', () => {
    const seen = observation({ ...following, postgres: standby({ upstream: { host: 'b', port: 5432 } }) });
    const { plan, rule } = decide(seen, memory({ callbacks: reported('replica'), appliedConfig: 3 }));
    expect(rule).toBe('R60');
    expect(plan.steps).toMatchObject([{ kind: 'applySettings', callback: { action: 'on_reload', role: 'replica' } }]);
  });
});

describe('pre_promote', () => {
  const claimed = view({ leader: leaderKey('a'), term: { value: { name: 'a', timeline: 2 }, revision: 10 } });
  const seen = (more: Parameters<typeof observation>[0] = {}): Observation => {
    const base = observation({ lease: held(), cluster: claimed, postgres: standby(), ...more });
    return { ...base, self: { ...base.self, hasPrePromote: true } };
  };

  test('runs after the leader lock is acquired and before the promotion', () => {
    const { rule, plan } = decide(seen(), memory());
    expect(rule).toBe('L35');
    expect(plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'prePromote' } }]);
  });

  test('allows the promotion on success, for this term only', () => {
    const agreed = decide(seen({ ended: ended({ kind: 'prePromote' }) }), memory());
    expect(agreed.rule).toBe('L40');
    expect(decide(seen({ lease: held(11) }), agreed.memory).rule).not.toBe('L40');
  });

  test('releases the leader lock on failure, and the member stays out of the election for ttl', () => {
    const refused = ended({ kind: 'prePromote' }, { kind: 'failed', why: 'pre_promote failed (exit code 1)' });
    const { rule, plan, memory: after } = decide(seen({ ended: refused }), memory());
    expect(rule).toBe('L32');
    expect(plan.steps.map(({ kind }) => kind)).toEqual(['releaseKey']);
    expect(after.standAsideUntilMs).toBe(NOW_MS + 30_000);
  });

  test('is cancelled when the lease is lost', () => {
    const lost = observation({ cluster: claimed, postgres: standby(), job: runningJob({ kind: 'prePromote' }) });
    expect(decide(lost, memory()).plan.steps).toMatchObject([{ kind: 'cancelJob' }]);
  });
});
