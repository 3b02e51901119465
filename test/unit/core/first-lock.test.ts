// The server that ran post_bootstrap becomes the primary without a restart.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import { leaderKey, memory, NOW_MS, observation, primary, view } from '../../support/core-builders.ts';

const NOTHING = { value: undefined, revision: 0 };
const claimed = (more: Partial<ClusterView> = {}): ClusterView =>
  view({ initialize: { value: '', revision: 3 }, bootstrapper: 'a', term: NOTHING, ...more });

function afterBootstrap(given: Parameters<typeof observation>[0] = {}) {
  const bootstrapServer = { pid: primary().postmaster?.pid ?? 0, sinceMs: NOW_MS };
  return decide(
    observation({ postgres: primary(), cluster: claimed(), ...given }),
    memory({ role: 'primary', bootstrapServer }),
  );
}

test('the configuration of a new cluster is written first', () => {
  const { plan } = afterBootstrap({ cluster: claimed({ config: { ...NOTHING, raw: undefined } }) });
  expect(plan.steps).toMatchObject([{ kind: 'writeConfig', value: { failsafe_mode: true } }]);
});

test('the lock is acquired on the same timeline, provided that /initialize is unchanged', () => {
  expect(afterBootstrap().plan.steps).toMatchObject([
    { kind: 'applySettings' },
    { kind: 'takeKey', takeOver: { timeline: 1, initializeRevision: 3, unguarded: false } },
  ]);
});

test.each([
  ['another member holds /initialize', { cluster: claimed({ bootstrapper: 'b' }) }],
  ['another member leads', { cluster: claimed({ leader: leaderKey('b') }) }],
  ['etcd is unreachable', { cluster: unknown('no answer') }],
  ['the lock was not acquired in time', { nowMs: NOW_MS + LIMITS.firstLockMs + 1 }],
  ['it is another server', { postgres: { ...primary(), postmaster: { pid: 987_654, startTicks: 1 } } }],
])('the server is fenced if %s', (_, given) => {
  expect(afterBootstrap(given).rule).toBe('F30');
});
