// Which member acquires the free leader lock of a standby cluster in maintenance mode. This member is a.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Upstream } from '../../../src/core/model/local-postgres.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import {
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const FAR = { host: 'far', port: 5433 };
const paused = (section: unknown) => configKey({ pause: true, standby_cluster: section });
const ARCHIVE = paused({ restore_command: 'fetch %f %p' });
const ledBy = (name: string) => ({ value: { name, timeline: 1 }, revision: 10 });

function observed(upstream: Upstream | undefined, keys: Partial<ClusterView> = {}, more: Partial<Observation> = {}) {
  const postgres = { ...standby({ upstream }), pauseNoted: true };
  return observation({ postgres, cluster: view({ leader: undefined, config: paused(FAR), ...keys }), ...more });
}

test.each<[string, Observation]>([
  ['follows the source', observed(FAR)],
  [
    'follows the source, and is tagged nofailover',
    observed(FAR, {}, { self: { ...observation().self, tags: { nofailover: true } } }),
  ],
  [
    'was the last leader of a cluster that follows an archive',
    observed(undefined, { config: ARCHIVE, term: ledBy('a') }),
  ],
])('a member acquires it without a vote or a guard if it %s', (_, obs) => {
  expect(decide(obs, memory())).toMatchObject({
    rule: 'Y78',
    plan: { steps: [{ kind: 'takeKey', takeOver: { unguarded: true } }] },
  });
});

test.each<[string, Observation]>([
  ['it follows another member', observed({ host: 'b', port: 5432 })],
  ['it has no upstream', observed(undefined)],
  [
    'it is tagged nostream',
    observed(
      undefined,
      { config: ARCHIVE, term: ledBy('a') },
      { self: { ...observation().self, tags: { nostream: true } } },
    ),
  ],
  ['another member led from the archive', observed(undefined, { config: ARCHIVE, term: ledBy('b') })],
  ['the cluster is not a standby cluster', observed(undefined, { config: paused(undefined), term: ledBy('a') })],
  ['another member runs as a primary', observed(FAR, { members: [member('a'), member('b', { role: 'primary' })] })],
  ['another member has a maintenance marker', observed(FAR, { unguarded: [{ name: 'b', term: 10, revision: 11 }] })],
  ['/sync names another leader', observed(FAR, { sync: { value: syncOf('b', ['c']), revision: 7 } })],
])('a member leaves it alone if %s', (_, obs) => {
  expect(decide(obs, memory())).toMatchObject({ rule: 'Y80', plan: { steps: [] } });
});

test('the former leader leaves it to the candidate of a switchover', () => {
  const obs = observed(FAR, { failover: { value: { leader: 'a', candidate: 'b' }, revision: 60 } });
  expect(decide(obs, memory()).rule).toBe('V10');
});

test('the member is not promoted if standby_cluster is removed before its next cycle', () => {
  const acquired = decide(observed(FAR), memory());
  const keys = {
    leader: leaderKey('a'),
    term: { value: { name: 'a', timeline: 2 }, revision: 10 },
    config: paused(undefined),
  };
  const obs = observed(FAR, keys, { lease: held(10, { unguarded: true }), nowMs: NOW_MS + 50 });
  expect(decide(obs, acquired.memory).rule).toBe('C20');
});
