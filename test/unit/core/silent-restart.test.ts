// PostgreSQL stops while etcd is unreachable. A member that is still the leader, by its lease or in failsafe mode,
// restarts it.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import type { LeaseState, Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen as seenNow, unknown } from '../../../src/core/model/seen.ts';
import { config, down, held, memory, NOW_MS, observation, primary, standby } from '../../support/core-builders.ts';

const SERVING = {
  servingTerm: 10,
  checkpointTerm: 10,
  historyTerm: 10,
  statusAtMs: NOW_MS,
  syncNamesSeen: '',
} as const;
const STOPPED: NonNullable<Memory['switchover']> = {
  term: 10,
  revision: 6,
  candidate: 'b',
  shutdownLsn: undefined,
  stoppedMs: NOW_MS - 20_000,
  releasedMs: undefined,
};

function gone(
  mode: 'off' | 'on' | 'standby',
  mem: Partial<Memory> = {},
  lease: LeaseState = held(),
  seen: Partial<Omit<Observation, 'cluster'>> = {},
): Decision {
  const more = mode === 'standby' ? { standby_cluster: { host: 'x' } } : { synchronous_mode: mode };
  const lastConfig = config({ failsafe_mode: true, ...more });
  const obs = observation({ postgres: down(), lease, cluster: unknown('etcd is unreachable'), ...seen });
  return decide(obs, memory({ lastConfig, ...SERVING, ...mem }));
}

function namesIn({ plan }: Decision): string | undefined {
  const [step] = plan.steps;
  return step?.kind === 'startJob' && step.job.kind === 'startPrimary' ? step.job.settings.syncNames : 'no start';
}

describe('a primary that stopped while etcd is unreachable', () => {
  test('is restarted under the lease', () => {
    const decision = gone('off');
    expect(decision.rule).toBe('U15');
    expect(namesIn(decision)).toBeUndefined();
    expect(decision.events.map(({ kind }) => kind)).toEqual(['postgres.crashed']);
  });

  test('is restarted with the synchronous standbys last seen, not the intended ones, because /sync may not have been updated', () => {
    expect(namesIn(gone('on', { syncNamesSeen: 'ANY 1 (b,c)', syncNamesSet: 'b' }))).toBe('ANY 1 (b,c)');
    expect(namesIn(gone('on'))).toBeUndefined();
  });

  test('remembers the synchronous standbys only for the current term', () => {
    const sync = { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true };
    const seen = decide(observation({ postgres: primary({ sync }), lease: held() }), memory(SERVING));
    expect(seen.memory.syncNamesSeen).toBe('b');
    expect(decide(observation({ postgres: standby() }), seen.memory).memory.syncNamesSeen).toBeUndefined();
  });

  test.each([
    ['its synchronous standbys are unknown', 'on', { syncNamesSeen: undefined }, held()],
    ['the cluster has become a standby cluster', 'standby', {}, held()],
    ['no lease is held', 'off', {}, { kind: 'none' }],
    ['it has not been primary in this term', 'off', { servingTerm: undefined }, held()],
    ['a start has just failed', 'off', { holdOffMs: NOW_MS + 500 }, held()],
    ['it has just been stopped for a switchover', 'off', { switchover: { ...STOPPED, stoppedMs: NOW_MS } }, held()],
    ['the lock may have been released', 'off', { switchover: { ...STOPPED, releasedMs: NOW_MS - 9_000 } }, held()],
    ['/sync may list successors', 'on', { syncNamesSeen: 'b', switchover: STOPPED }, held()],
  ] as const)('stays down if %s', (_, mode, mem, lease) => {
    expect(gone(mode, mem, lease).rule).not.toBe('U15');
  });

  test('stays down if a release with an unknown outcome may have let another member take over', () => {
    expect(gone('off', {}, held(), { unsettled: new Set(['release']) }).rule).toBe('U30');
  });

  test('stays down if its required watchdog is unavailable', () => {
    const { self } = observation();
    const watchdog = { kind: 'unusable', why: 'no such device' } as const;
    const required = { ...self, watchdog: { mode: 'required', safetyMarginS: 5 } } as const;
    expect(gone('off', {}, held(), { self: required, watchdog }).rule).toBe('U30');
  });

  test('stays down if a start would hang on its storage', () => {
    const volume = { use: 'data', path: '/data', state: 'readOnly', sinceMs: NOW_MS - 60_000 } as const;
    const health = { ...NO_HEALTH, storage: seenNow([{ ...volume, freeBytes: 0, why: undefined }], NOW_MS) };
    expect(gone('off', {}, held(), { postgres: { ...down(), health } }).rule).toBe('U30');
  });

  test('is restarted if the outage prevents a switchover from finishing', () => {
    expect(gone('off', { switchover: STOPPED }).rule).toBe('U15');
  });
});
