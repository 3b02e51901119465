import { expect, test } from 'vitest';
import { newRefusals } from '../../../src/core/config-change/new-refusals.ts';
import { DYNAMIC_SETTINGS } from '../../../src/core/settings/dynamic-settings.ts';

function documentWith(key: string, value: unknown): unknown {
  return key.split('.').reduceRight((inner, name) => ({ [name]: inner }), value);
}

test.each(Object.values(DYNAMIC_SETTINGS).map(({ key }) => key))(
  'a value of the wrong type is refused for %s',
  (key) => {
    expect(newRefusals({}, documentWith(key, [[7]]), 'all')).toEqual([expect.stringContaining(key)]);
  },
);

test('a refusal says what is valid, and names no fallback', () => {
  const after = {
    ttl: 5,
    retry_timeout: 5,
    synchronous_mode: 'ture',
    postgresql: { parameters: { wal_level: 'minimal' } },
  };
  expect(newRefusals({}, after, 'all')).toEqual([
    'ttl: 5: is below the minimum of 20',
    'synchronous_mode: ture: must be on, off or quorum',
    'postgresql.parameters.wal_level: minimal: must be replica or logical',
  ]);
});

test.each([
  'synchronous_mode',
  'synchronous_mode_strict',
  'synchronous_node_count',
  'maximum_lag_on_failover',
  'check_timeline',
  'pause',
  'kornak',
  'kornak.require_standby',
  'kornak.last_leader_wait',
])('the REST API refuses a typing error in %s', (key) => {
  expect(newRefusals({}, documentWith(key, 'ture'), 'unsafe')).toHaveLength(1);
});

test('the REST API stores other invalid values, as Patroni does', () => {
  expect(newRefusals({}, { ttl: 5, slots: { feed: 0 }, primary_stop_timeout: 'soon' }, 'unsafe')).toEqual([]);
});

test.each([
  ['a ttl that shortens the other timers', { ttl: 20 }],
  ['a short lease without failsafe mode', { kornak: { leader_ttl: 3 } }],
  ['a lease that is longer than ttl', { kornak: { leader_ttl: 40 } }],
  ["a key of the user's own", { owner: 'team' }],
])('%s is accepted', (_, after) => {
  expect(newRefusals({}, after, 'all')).toEqual([]);
});

test('a stored invalid value blocks no other change, but cannot be replaced by another invalid one', () => {
  const before = { synchronous_mode: 'ture', postgresql: { parameters: { max_connections: 1 } } };
  expect(newRefusals(before, { ...before, ttl: 40 }, 'all')).toEqual([]);
  expect(newRefusals(before, { ...before, synchronous_mode: 'treu' }, 'all')).toHaveLength(1);
});
