import { expect, test } from 'vitest';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import { turnOf } from '../../../src/core/config-change/settings-trial.ts';

const member = (settings?: object, state = 'running') =>
  JSON.stringify({ state, kornak: settings && { protocol: 1, can: [], settings } });
const BEHIND = member({ revision: 4 });

function viewWith(c: string, b = BEHIND) {
  const values = {
    config: '{"ttl":30}',
    leader: 'a',
    sync: '{"leader":"a","sync_standby":"b"}',
    'members/a': BEHIND,
    'members/b': b,
    'members/c': c,
  };
  const keyValues = Object.entries(values).map(([key, value]) => ({
    key: `/${key}`,
    value,
    modRevision: 5,
    createRevision: 5,
    version: 1,
    leaseId: undefined,
  }));
  return decodeCluster(keyValues, 5, keysBelow('/'));
}

test.each([
  ['an asynchronous replica tests the change first', viewWith(BEHIND), 'c', { kind: 'go' }],
  ['the leader waits for it', viewWith(BEHIND), 'a', { kind: 'wait', first: 'c' }],
  ['the leader proceeds after that replica accepts the change', viewWith(member({ revision: 5 })), 'a', { kind: 'go' }],
  [
    'the leader rejects a change that the replica rejected',
    viewWith(member({ revision: 5, refused: 'x' })),
    'a',
    { kind: 'refused' },
  ],
  [
    'a rejection of an earlier revision is ignored',
    viewWith(member({ revision: 4, refused: 'x' })),
    'a',
    { kind: 'wait' },
  ],
  ['a stopped replica is skipped', viewWith(member({ revision: 4 }, 'stopped')), 'a', { kind: 'wait', first: 'b' }],
  ['a leader with only Patroni replicas tests the change itself', viewWith(member(), member()), 'a', { kind: 'go' }],
])('%s', (_, view, me, turn) => {
  expect(turnOf(view, me)).toMatchObject(turn);
});
