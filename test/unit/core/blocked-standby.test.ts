// When a replica ends the queries that keep it from streaming.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import {
  configKey,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const leader = member('b', { role: 'primary' });
const streamingC = { members: [member('a'), leader, member('c', { replicationState: 'streaming' })] };

function unblocks(cluster: Partial<ClusterView>, forMs = 2_000): boolean {
  const obs = observation({
    postgres: standby({ replayStall: 'blocked', upstream: { host: 'b', port: 5432 } }),
    cluster: view({
      leader: leaderKey('b'),
      config: configKey({ synchronous_mode: true }),
      members: [member('a'), leader],
      sync: { value: syncOf('b', ['c']), revision: 30 },
      ...cluster,
    }),
  });
  const { steps } = decide(obs, memory({ notStreamingSinceMs: NOW_MS - forMs })).plan;
  return steps.some(
    (step) => step.kind === 'startJob' && step.job.kind === 'follow' && step.job.unblocksReplay === true,
  );
}

test('they end after 2 s if the leader has too few synchronous standbys', () => {
  expect(unblocks({}, 1_999)).toBe(false);
  expect(unblocks({})).toBe(true);
  expect(unblocks({ ...streamingC, config: configKey({ synchronous_mode: true, synchronous_node_count: 2 }) })).toBe(
    true,
  );
});

test.each<[string, Partial<ClusterView>]>([
  ['another standby is synchronous', streamingC],
  ['synchronous mode is off', { config: configKey({ synchronous_mode: false }) }],
  ['the cluster is in maintenance mode', { config: configKey({ synchronous_mode: true, pause: true }) }],
  ['the member is tagged nosync', { members: [member('a', { tags: { nosync: true } }), leader] }],
])('they continue if %s', (_, cluster) => {
  expect(unblocks(cluster)).toBe(false);
});
