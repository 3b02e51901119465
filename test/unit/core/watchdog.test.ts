// Decisions about the watchdog: it is armed before writes are accepted and disarmed only when nothing can write. A
// member may not lead without a required watchdog.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { updateMemory } from '../../../src/core/decide/memory/update.ts';
import { memberDataNow } from '../../../src/core/decide/questions/member-key/member-data.ts';
import { isFailoverPossible, mayOthersLead } from '../../../src/core/decide/questions/members/could-lead.ts';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { WatchdogMode, WatchdogState } from '../../../src/core/model/watchdog.ts';
import { resetByMs, watchdogTimeout } from '../../../src/core/settings/watchdog-timeout.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  observation,
  primary,
  standby,
  view,
} from '../../support/core-builders.ts';

const leaderView = view({ leader: leaderKey('a'), term: { value: { name: 'a', timeline: 2 }, revision: 10 } });
const armed: WatchdogState = { kind: 'armed', timeoutS: 4 };
const unusable: WatchdogState = { kind: 'unusable', why: '/dev/watchdog cannot be written: ENOENT' };

function seen(mode: WatchdogMode, more: Parameters<typeof observation>[0]): Observation {
  const base = observation({ lease: held(), cluster: leaderView, ...more });
  return { ...base, self: { ...base.self, watchdog: { mode, safetyMarginS: 5 } } };
}

const serving = memory({ servingTerm: 10, role: 'primary' });
const kinds = (made: ReturnType<typeof decide>): readonly string[] => made.plan.steps.map(({ kind }) => kind);

describe('a missing watchdog is published', () => {
  const keyOf = (mode: WatchdogMode, watchdog: WatchdogState): MemberData => {
    const { ctx } = updateMemory(seen(mode, { lease: { kind: 'none' }, postgres: standby(), watchdog }), memory());
    return decodeMember(encodeMember(memberDataNow(ctx))).value;
  };
  const withB = (data: MemberData) => [
    member('a', { role: 'primary' }),
    member('b', { kornak: data.kornak, xlogLocation: at(100) }),
  ];

  test.each<[WatchdogMode, WatchdogState, boolean]>([
    ['required', unusable, false],
    ['required', { kind: 'idle' }, true],
    ['automatic', unusable, true],
  ])('the leader counts on a standby in mode %s whose device is %j: %s', (mode, watchdog, counts) => {
    const cluster = { ...leaderView, members: withB(keyOf(mode, watchdog)) };
    const { ctx } = updateMemory(seen('off', { cluster, postgres: primary() }), serving);
    expect([isFailoverPossible(ctx), mayOthersLead(ctx)]).toEqual([counts, counts]);
  });

  test('it explains an outage, unless another member can lead', () => {
    const members = withB(keyOf('required', unusable)).slice(1);
    expect(whyNoPrimary(view({ members }))?.reason).toContain('/dev/watchdog');
    expect(whyNoPrimary(view({ members: [...members, member('c', { xlogLocation: at(100) })] }))?.reason).not.toContain(
      'watchdog',
    );
  });
});

describe('the timeout', () => {
  test.each([
    [{ ttlMs: 21_000, leaseMs: 24_000, isLeaseExplicit: true, safetyMarginS: 5 }, 16],
    [{ ttlMs: 20_000, leaseMs: 24_000, isLeaseExplicit: true, safetyMarginS: 5 }, 15],
    [{ ttlMs: 30_000, leaseMs: 60_000, isLeaseExplicit: true, safetyMarginS: 5 }, 25],
    [{ ttlMs: 30_000, leaseMs: 60_000, isLeaseExplicit: true, safetyMarginS: -1 }, 15],
    [{ ttlMs: 30_000, leaseMs: 6_000, isLeaseExplicit: true, safetyMarginS: 5 }, 4],
    [{ ttlMs: 30_000, leaseMs: 3_000, isLeaseExplicit: true, safetyMarginS: 5 }, 2],
    [{ ttlMs: 30_000, leaseMs: 30_000, isLeaseExplicit: false, safetyMarginS: 5 }, 25],
    [{ ttlMs: 90_000, leaseMs: 90_000, isLeaseExplicit: false, safetyMarginS: 5 }, 85],
    [{ ttlMs: 30_000, leaseMs: 30_000, isLeaseExplicit: false, safetyMarginS: 0 }, 28],
    [{ ttlMs: 30_000, leaseMs: 30_000, isLeaseExplicit: true, safetyMarginS: 5 }, 20],
  ])('%j is %i s', (timings, timeoutS) => {
    expect(watchdogTimeout(timings)).toEqual({ kind: 'fits', timeoutS });
    // Even if armed at the last allowed moment, it fires before another member can acquire the lease.
    const resetMs = resetByMs(0, timings.leaseMs, timeoutS * 1000);
    expect(timeoutS * 1000).toBeLessThan(resetMs);
    expect(resetMs).toBeLessThan(timings.leaseMs);
  });

  test.each([
    [{ ttlMs: 30_000, leaseMs: 2_000, isLeaseExplicit: true, safetyMarginS: 5 }, /too short/],
    [{ ttlMs: 20_000, leaseMs: 6_000, isLeaseExplicit: true, safetyMarginS: 20 }, /must be less than ttl/],
  ])('%j is impossible', (timings, why) => {
    const made = watchdogTimeout(timings);
    expect(made.kind === 'unfit' && why.test(made.why)).toBe(true);
  });
});

describe('a member that has acquired the leader lock', () => {
  test('arms the watchdog before it promotes', () => {
    const made = decide(seen('automatic', { postgres: standby() }), memory());
    expect([made.rule, made.plan.steps]).toEqual(['W20', [{ kind: 'armWatchdog', timeoutS: 4 }]]);
    expect(decide(seen('automatic', { postgres: standby(), watchdog: armed }), made.memory).rule).toBe('L40');
  });

  test('continues without a missing watchdog, unless it is required', () => {
    expect(decide(seen('automatic', { postgres: standby(), watchdog: unusable }), memory()).rule).toBe('L40');
    expect(decide(seen('off', { postgres: standby() }), memory()).rule).toBe('L40');
    const made = decide(seen('required', { postgres: standby(), watchdog: unusable }), memory());
    expect([made.rule, kinds(made)]).toEqual(['W30', ['releaseKey']]);
  });

  test('stops a running primary at once if the required watchdog fails', () => {
    const made = decide(seen('required', { postgres: primary(), watchdog: unusable }), serving);
    expect(made.rule).toBe('W30');
    expect(made.plan.steps).toMatchObject([{ kind: 'startJob', job: { kind: 'stop', mode: 'immediate' } }]);
  });

  test('changes the timeout with the configuration', () => {
    const changed = { ...leaderView, config: configKey({ ttl: 20, loop_wait: 5, retry_timeout: 5 }) };
    const lease = { ...held(), ttlMs: 60_000 } as const;
    const observed = seen('automatic', {
      cluster: changed,
      lease,
      postgres: primary(),
      watchdog: { kind: 'armed', timeoutS: 25 },
    });
    const made = decide(observed, serving);
    expect(made.plan.steps).toEqual([{ kind: 'armWatchdog', timeoutS: 15 }]);
    // The step is refused until the lease has been renewed, so it must be repeated.
    expect(decide(observed, made.memory).plan.steps).toEqual(made.plan.steps);
  });

  test('accepts a device that has shortened the timeout', () => {
    const shorter: WatchdogState = { kind: 'armed', timeoutS: 3, requestedS: 4 };
    const made = decide(seen('automatic', { postgres: primary(), watchdog: shorter }), serving);
    expect(made.rule).not.toBe('W20');
  });
});

test.each([
  ['is stopped', down()],
  ['is a standby', standby()],
])('a machine that was reset is not armed again unless it leads: its server %s', (_, postgres) => {
  const following = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })] });
  const steps = (more: Parameters<typeof observation>[0]) =>
    kinds(decide(seen('required', { postgres, ...more }), memory()));
  expect(steps({ cluster: following, lease: { kind: 'none' } })).not.toContain('armWatchdog');
  expect(steps({})).toContain('armWatchdog');
});

describe('the watchdog is disarmed', () => {
  const following = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })] });

  test('only after the last PostgreSQL process is gone (known failure 2)', () => {
    const gone = { cluster: following, lease: { kind: 'none' }, watchdog: armed } as const;
    expect(decide(seen('automatic', { ...gone, postgres: down() }), memory()).rule).toBe('W10');
    const left = { ...down(), health: { ...NO_HEALTH, leftovers: 2 } };
    expect(kinds(decide(seen('automatic', { ...gone, postgres: left }), memory()))).not.toContain('disarmWatchdog');
  });

  test('not while a cancelled promotion or start may still complete, and neither is the guard (soak seed 108960)', () => {
    const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: true };
    const promote = { kind: 'promote', term: 10, aboveTimeline: 1, settings } as const;
    const job = { job: promote, startedMs: 0, deadlineMs: Infinity, progress: undefined, cancelled: true };
    const lease = { kind: 'lost', term: 10, why: 'revoked' } as const;
    const calledOff = { cluster: view({}), lease, postgres: standby(), job };
    expect(kinds(decide(seen('automatic', { ...calledOff, watchdog: armed }), memory()))).toEqual([]);
    expect(kinds(decide(seen('off', calledOff), memory()))).toEqual([]);
    const starting = {
      ...calledOff,
      postgres: down(),
      job: { ...job, job: { kind: 'startPrimary', settings } },
    } as const;
    expect(kinds(decide(seen('automatic', { ...starting, watchdog: armed }), memory()))).toEqual([]);
    expect(kinds(decide(seen('off', { ...calledOff, job: undefined }), memory()))).toEqual(['disarmGuard']);
  });

  test('not while the lease is held, even during a restart', () => {
    const made = decide(seen('automatic', { postgres: down(), watchdog: armed }), serving);
    expect(kinds(made)).not.toContain('disarmWatchdog');
  });

  test('on a standby, in maintenance mode, and when it is turned off', () => {
    const lost = { cluster: following, lease: { kind: 'none' } } as const;
    expect(decide(seen('automatic', { ...lost, postgres: standby(), watchdog: armed }), memory()).rule).toBe('W10');
    const paused = { ...leaderView, config: configKey({ pause: true }) };
    expect(decide(seen('automatic', { cluster: paused, postgres: primary(), watchdog: armed }), serving).rule).toBe(
      'W10',
    );
    expect(decide(seen('off', { postgres: primary(), watchdog: armed }), serving).rule).toBe('W10');
  });

  test('before the agent exits', () => {
    const made = decide(
      seen('automatic', {
        postgres: down({ state: 'shut down' }),
        watchdog: armed,
        requests: [{ kind: 'shutdown', id: 1 }],
      }),
      serving,
    );
    expect(kinds(made)).toEqual(['releaseKey', 'disarmWatchdog', 'exit']);
  });
});

describe('without a required watchdog', () => {
  test('a member is not a candidate in an election', () => {
    const nobody = { cluster: view(), lease: { kind: 'none' }, watchdog: unusable } as const;
    const made = decide(seen('required', { ...nobody, postgres: standby() }), memory({ candidateSinceMs: 0 }));
    expect(kinds(made)).not.toContain('takeKey');
  });

  test('a member does not bootstrap a cluster', () => {
    const none = view({ initialize: { value: undefined, revision: 0 }, members: [] });
    const empty = { ...down(), data: { kind: 'empty' } } as const;
    const made = decide(
      seen('required', { cluster: none, lease: { kind: 'none' }, postgres: empty, watchdog: unusable }),
      memory(),
    );
    expect(kinds(made)).toEqual([]);
    expect(made.why).toMatch(/watchdog is required/);
  });
});

describe('a required watchdog that another process has open', () => {
  const watchdog: WatchdogState = { kind: 'unusable', why: '/dev/watchdog is in use', isBusy: true };

  test('does not stop a running primary', () => {
    const made = decide(seen('required', { postgres: primary(), watchdog }), serving);
    expect(made.rule).toBe('P10');
    expect(made.plan.verdict.kind).toBe('renew');
  });

  test('still prevents a promotion', () => {
    const made = decide(seen('required', { postgres: standby(), watchdog }), memory());
    expect([made.rule, kinds(made)]).toEqual(['W30', ['releaseKey']]);
  });
});
