import { expect, test } from 'vitest';
import { quorumWarnings } from '../../../src/client/operations/quorum-warning.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { member } from '../../support/core-builders.ts';

const members = ['a', 'b', 'c'].map((name) => member(name, { state: 'running' }));
const viewOf = (leader: string | undefined, voters: readonly string[], quorum: number) =>
  ({ leader: leader && { name: leader }, members, sync: { value: { voters, quorum } } }) as unknown as ClusterView;

test.each([
  ["a leader's key, which may be that of a dead one", true, viewOf('a', ['b', 'c'], 1)],
  ['no leader, and a replica whose key still says that it runs', true, viewOf(undefined, ['b', 'c'], 1)],
  ['one named standby', false, viewOf(undefined, ['b'], 0)],
  ['a candidate outside /sync, which gets its own question', false, viewOf(undefined, ['a', 'c'], 1)],
])('a manual failover with %s warns of a loss: %s', (_, warns, view) => {
  expect(quorumWarnings(view, member('b')).length > 0).toBe(warns);
});
