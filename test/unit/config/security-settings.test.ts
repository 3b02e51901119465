import { expect, test } from 'vitest';
import { formatFinding } from '../../../src/config/finding.ts';
import { unusedDynamicKeys } from '../../../src/config/review/unused-dynamic-keys.ts';
import { decodeOver } from './written-config.ts';

function credentials(text: string): readonly (string | undefined)[] {
  const { config } = decodeOver(text);
  const pairs = [config?.restapi.authentication, config?.ctl.authentication];
  return pairs.map((pair) => pair && `${pair.username}/${pair.password.reveal()}`);
}

function securityWarnings(text: string, env = {}): readonly string[] {
  const { findings } = decodeOver(text, env);
  return findings.filter(({ code }) => code === 'KN3201' || code === 'KN3202').map(({ path }) => path);
}

test.each([
  ["restapi: {auth: 'a:b:c'}", ['a/b:c', 'a/b:c']],
  ["restapi: {auth: 'a:b'}\nctl: {auth: 'c:d'}", ['a/b', 'c/d']],
  ["restapi: {auth: 'a:b', authentication: {username: c, password: d}}", ['c/d', 'c/d']],
  ["restapi: {authentication: {username: 7, password: ''}}", ['7/', '7/']],
])('%j sets the credentials of restapi and ctl', (text, expected) => {
  expect(credentials(text)).toEqual(expected);
});

test.each([
  'auth: hunter2',
  'auth: [hunter2]',
  'authentication: hunter2',
  'authentication: []',
  'allowlist: 10.0.0.1',
  'verify_client: true',
])('restapi with %s does not start an open API', (setting) => {
  const { config, findings } = decodeOver(`restapi: {${setting}}`);
  expect(config).toBeUndefined();
  expect(findings.map(formatFinding).join()).not.toContain('hunter2');
});

test.each([
  ['restapi: {whitelist: [a]}', 'restapi.whitelist'],
  ['restapi: {alowlist: [a]}', 'restapi.alowlist'],
  ['restapi: {password: a}', 'restapi.password'],
  ['rest_api: {authentication: {username: a}}', 'rest_api'],
  ['bootstrap: {dcs: {restapi: {certfile: a}}}', 'bootstrap.dcs.restapi'],
  [
    'postgresql: {authentication: {replication: {ssl_mode: require}}}',
    'postgresql.authentication.replication.ssl_mode',
  ],
  [
    'postgresql: {authentication: {superuser: {gssencmode: require}}}',
    'postgresql.authentication.superuser.gssencmode',
  ],
  ['restapi: {keyfile: /k}', 'restapi.keyfile'],
  ['etcd3: {cacert: /ca}', 'etcd3.cacert'],
  ['etcd3: {url: "http://e", username: a}', 'etcd3.username'],
])('%s gets a security warning', (text, path) => {
  expect(securityWarnings(text)).toEqual([path]);
});

test('other unknown keys neither get a security warning nor crowd one out', () => {
  const others = Array.from({ length: 30 }, (_, index) => `other${index}: 1\n`).join('');
  expect(securityWarnings(`${others}tags: {owner_user: a}\nctl: {tls: on}`)).toEqual(['ctl.tls']);
});

test('unknown variables and keys of /config get the warning too', () => {
  expect(securityWarnings('tags: {}', { PATRONI_RESTAPI_AUTH: 'a:b' })).toEqual(['PATRONI_RESTAPI_AUTH']);
  expect(unusedDynamicKeys({ restapi: { allowlist: [] } })).toEqual([expect.stringContaining('SECURITY')]);
});

test("Patroni's other spellings are read", () => {
  const { config } = decodeOver(
    'etcd3: {protocol: https, ca_cert: /ca}\nrestapi: {allowlist: [10.0.0.0/255.255.240.0]}',
  );
  expect([config?.etcd.caFile, config?.restapi.allowlist]).toEqual(['/ca', ['10.0.0.0/20']]);
});

test.each([
  'ctl: {keyfile_password:hunter2}',
  'restapi: {authentication: {username: a, password hunter2}}',
  'bootstrap: {dcs: {postgresql: {parameters: {password=hunter2}}}}',
  'etcd3: {hosts: "root:hunter2@10.0.0.9:2379"}',
])('%s is reported without the password', (text) => {
  const { findings } = decodeOver(text);
  expect(findings).not.toEqual([]);
  expect(JSON.stringify(findings)).not.toContain('hunter2');
});

test('a password inside a key of /config is masked', () => {
  expect(unusedDynamicKeys({ 'password:hunter2': 1 })).toEqual([expect.stringMatching(/^password:\*\*\*: /)]);
});

test('credentials that are indented too little are directed to their own section', () => {
  const { findings } = decodeOver('restapi: {authentication: null, username: a}');
  expect(findings.map(({ remedy }) => remedy)).toEqual([expect.stringContaining('restapi.authentication.username')]);
});
