import { expect, test } from 'vitest';
import { synchronousSettings } from '../../../src/agent/generate/synchronous-settings.ts';

test.each([
  ['standby1', { synchronous_mode: true }],
  ['FIRST 2 (s1, s2, s3)', { synchronous_mode: true, synchronous_node_count: 2 }],
  ['ANY 1 (s1, "s 2")', { synchronous_mode: 'quorum' }],
  ['s1, barman', { synchronous_mode: true }],
  ['FIRST 2 (s1, barman)', { synchronous_mode: true }],
  ['', undefined],
  ['*', undefined],
  ['Barman', undefined],
])('--generate-config replaces synchronous_standby_names = %j with %j', (text, expected) => {
  expect(synchronousSettings(text, ['barman'])).toEqual(expected);
});
