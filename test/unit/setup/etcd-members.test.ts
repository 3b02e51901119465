import { expect, test } from 'vitest';
import { isInQuorum } from '../../../src/setup/observe/etcd-members.ts';

test.each([
  ['is healthy: successfully committed proposal: took = 2ms', true],
  ['is unhealthy: failed to commit proposal: Active Alarm(s): NOSPACE ', true],
  ['is unhealthy: failed to commit proposal: context deadline exceeded', false],
])('a member that %s is in a quorum: %s', (text, expected) => {
  const health = `https://10.0.0.2:2379 is healthy: successfully committed proposal\nhttps://10.0.0.1:2379 ${text}\n`;
  expect(isInQuorum(health, '10.0.0.1')).toBe(expected);
  expect(isInQuorum(health, '10.0.0.3')).toBe(false);
});
