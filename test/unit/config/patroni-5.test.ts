// The settings that Patroni 5.0 added, and those of Patroni that have no meaning here.
import { expect, test } from 'vitest';
import { unusedDynamicKeys } from '../../../src/config/review/unused-dynamic-keys.ts';
import { withShared } from '../../../src/config/sources/with-shared.ts';
import { withoutSecrets, withSecretsOf } from '../../../src/core/settings/hidden-secrets.ts';
import { decodeOver } from './written-config.ts';

const HTTPS = 'etcd3: {protocol: https}';

function reported(text: string, env = {}): readonly string[] {
  return decodeOver(text, env).findings.map(({ severity, code, path }) => `${severity} ${code} ${path}`);
}

test('the new settings are valid', () => {
  const text = `
restapi: {handshake_timeout: 2}
etcd3: {protocol: https, verify: true, verify_hostname: true, hostname_checks_common_name: false}
postgresql: {pg_hosts: [a a.crt a.key], pg_hosts_replica: [b b.crt b.key]}
bootstrap:
  dcs:
    manage_synchronized_standby_slots: true
    standby_cluster: {host: 'a,b', port: '5432,5433', application_name: dr}`;
  const { config, findings } = decodeOver(text, { PATRONI_RESTAPI_REQUEST_TIMEOUT: '5' });
  expect(findings).toEqual([]);
  expect(config).toMatchObject({
    restapi: { handshakeTimeoutMs: 2_000, requestTimeoutMs: 5_000 },
    postgresql: { pgHosts: ['a a.crt a.key'], byRole: { replica: { pgHosts: ['b b.crt b.key'] } } },
  });
});

test.each([
  ['restapi: {handshake_timeout: 0}', 'restapi.handshake_timeout'],
  ['restapi: {request_timeout: soon}', 'restapi.request_timeout'],
  ['etcd3: {verify: /etc/ca.pem, protocol: https}', 'etcd3.verify'],
  ['postgresql: {pg_hosts: a a.crt a.key}', 'postgresql.pg_hosts'],
  ['postgresql: {pg_hosts_primary: [{a: b}]}', 'postgresql.pg_hosts_primary'],
  ['etcd3: {verify: false}', 'etcd3.verify'],
  ['thread_pool_size: 5', 'thread_pool_size'],
  ['thread_stack_size: 524288', 'thread_stack_size'],
  ['restapi: {thread_pool_size: 5}', 'restapi.thread_pool_size'],
  ['postgresql: {use_unix_socket_repl: true}', 'postgresql.use_unix_socket_repl'],
  ['postgresql: {bin_name: {pg_isready: ready}}', 'postgresql.bin_name.pg_isready'],
  ['citus: {databases: [shop]}', 'citus'],
])('%s has no effect, and the agent starts with a warning', (text, path) => {
  const { config, findings } = decodeOver(text);
  expect(config).toBeDefined();
  expect(findings).toMatchObject([{ severity: 'warning', path }]);
});

test('a skipped check of the certificate gets a warning', () => {
  expect(reported('etcd3: {protocol: https, verify: false}')).toEqual(['warning KN3203 etcd3.verify']);
  expect(reported(HTTPS, { PATRONI_ETCD3_VERIFY_HOSTNAME: 'off' })).toEqual(['warning KN3203 etcd3.verify_hostname']);
});

test('Citus is refused with a list of databases too', () => {
  const env = { PATRONI_CITUS_GROUP: '0', PATRONI_CITUS_DATABASES: 'shop,crm' };
  for (const { config, findings } of [decodeOver('citus: {group: 1, databases: [shop]}'), decodeOver('{}', env)]) {
    expect(config).toBeUndefined();
    expect(findings).toMatchObject([{ severity: 'error', path: 'citus' }]);
  }
});

test('/config supplies pg_hosts, unless the file has it', () => {
  const lines = (text: string) =>
    withShared(decodeOver(text).document, { pg_hosts: ['shared'] }, true).config?.postgresql.pgHosts;
  expect([lines('{}'), lines('postgresql: {pg_hosts: [own]}')]).toEqual([['shared'], ['own']]);
});

test('a passphrase command in pg_hosts is masked, and survives an edit', () => {
  const stored = { postgresql: { pg_hosts_primary: ['a, b a.crt "a key" "" "echo hunter2" on # x', 'c c.crt c.key'] } };
  const shown = withoutSecrets(stored);
  expect(shown).toEqual({ postgresql: { pg_hosts_primary: ['a, b a.crt "a key" "" *** on # x', 'c c.crt c.key'] } });
  expect(withSecretsOf(stored, shown)).toEqual({ value: stored, unknown: [] });
});

const MANAGED = { manage_synchronized_standby_slots: true };

test.each([
  [{ standby_cluster: { host: 'a', aplication_name: 'dr' } }, [/did you mean application_name/]],
  [MANAGED, [/^manage_synchronized_standby_slots: has no effect without/]],
  [{ ...MANAGED, synchronous_mode: true, postgresql: { use_slots: false } }, [/has no effect without/]],
  [{ ...MANAGED, synchronous_mode: 'quorum', standby_cluster: { host: 'a', application_name: 'dr' } }, []],
])('the keys without effect in %j', (document, lines) => {
  expect(unusedDynamicKeys(document)).toEqual(lines.map((line): unknown => expect.stringMatching(line)));
});
