import { expect, test } from 'vitest';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { authOptions, withChecksums } from '../../../src/postgres/jobs/bootstrap/initdb-defaults.ts';

const password = new Redacted('hush');
const ROLES = {
  localHost: '127.0.0.1',
  superuser: { username: 'postgres', password },
  replication: { username: 'replicator', password },
};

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

test.each([
  ['/run/postgresql', 'postgres', [], ['--auth-local=peer', '--auth-host=scram-sha-256']],
  ['/run/postgresql', 'root', [], undefined],
  ['127.0.0.1', 'postgres', [], undefined],
  ['127.0.0.1', 'postgres', ['--auth-local=peer'], undefined],
  ['127.0.0.1', 'postgres', ['--auth-host=trust'], []],
  ['127.0.0.1', 'root', ['--auth=trust'], []],
])('without a superuser password, an agent that uses %s as %s with %j gets %j', (localHost, account, given, added) => {
  expect(authOptions(given, { localHost, superuser: { username: 'postgres', password: undefined } }, account)).toEqual(
    added,
  );
});
