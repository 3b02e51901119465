import { expect, test } from 'vitest';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { authOptions, withChecksums } from '../../../src/postgres/jobs/bootstrap/initdb-defaults.ts';

const password = new Redacted('hush');
const ROLES = { superuser: { username: 'postgres', password }, replication: { username: 'replicator', password } };

test.each([
  [[], 15, ['--data-checksums']],
  [['--data-checksums'], 15, ['--data-checksums']],
  [['--no-data-checksums'], 17, []],
  [['--no-data-checksums'], 18, ['--no-data-checksums']],
])('initdb gets the checksum option for %j on PostgreSQL %i', (given, major, expected) => {
  expect(withChecksums(given, major)).toEqual(expected);
});

test.each([
  [[], 'postgres', ['--auth-local=peer', '--auth-host=scram-sha-256']],
  [[], 'root', ['--auth-local=scram-sha-256', '--auth-host=scram-sha-256']],
  [['--auth-host=md5'], 'postgres', ['--auth-local=peer']],
  [['--auth-local=trust'], 'postgres', ['--auth-host=scram-sha-256']],
  [['--auth=trust'], 'postgres', []],
])(
  'initdb gets the authentication methods that %j leaves open, for an agent that runs as %s',
  (given, account, added) => {
    expect(authOptions(given, ROLES, account)).toEqual(added);
  },
);

test('an agent without a superuser password is not locked out', () => {
  const roles = { ...ROLES, superuser: { username: 'postgres' } };
  expect(authOptions([], roles, 'postgres')).toEqual([]);
});
