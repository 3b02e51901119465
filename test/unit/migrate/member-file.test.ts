import { expect, test } from 'vitest';
import { featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import { wantedService } from '../../../src/features/consul/service.ts';
import { convertFile, convertSettings, droppedSettings } from '../../../src/features/migrate/member-file.ts';

const convert = (text: string, hosts = 'e1'): string => convertFile(text, 'patroni.yml', hosts);
const settings = (text: string, hosts?: string) => readYaml(convert(text, hosts), '').map ?? {};
const etcd3 = { hosts: ['e1:2379'] };
const kornak = { require_migration: true };

test('comments and other sections stay as they were written', () => {
  const before = '# top\nscope:   "shop"  # name\n\n';
  const after = '\n\n# next\nlog: {mode: 0640}\n';
  expect(convert(`${before}etcd:\n  # inner\n  host: old # last\n  password: "a #b"${after}`)).toBe(
    `${before}# inner\n# last\netcd3:\n  hosts:\n  - e1:2379\n  password: 'a #b'\nkornak:\n  require_migration: true${after}`,
  );
});

test.each([
  'etcd:\r\n  host: old\r\nname: a',
  '---\n  etcd: {host: old} # note\n  name: a\n',
  '{"etcd": {"host": "old"}, "raft": {}, "name": "a"}',
  'consul:\nname: a\nzookeeper:\n  hosts:\n  - z1\n  # - z2\n',
  'etcd3: {host: other}\nname: a\nconsul: {host: c, token: t}',
])('converts %j', (text) => {
  expect(settings(text)).toEqual({ etcd3, kornak, name: 'a' });
});

test.each([
  ['etcd: {url: "https://old", cacert: /ca}', 'e1'],
  ['zookeeper: {hosts: [z]}\netcd3: {cacert: /ca}', 'https://e1'],
  ['etcd: {host: old, cacert: /ca}', 'https://e1/, '],
])('uses TLS for %j and %j', (text, hosts) => {
  expect(settings(text, hosts)).toEqual({ etcd3: { ...etcd3, protocol: 'https', cacert: '/ca' }, kornak });
});

test.each([
  ['etcd3: {host: a}', 'e1', 'KN2301'],
  ['etcd: {host: &a old}\nname: *a', 'e1', 'KN2302'],
  ['etcd: {host', 'e1', 'KN2302'],
  ...['', 'e1:x', 'user:secret@e1', 'http://a,https://b'].map((hosts) => ['etcd: {host: a}', hosts, 'KN2303']),
])('refuses %j with %j', async (text, hosts, code) => {
  await expect(Promise.resolve().then(() => convert(text, hosts))).rejects.toMatchObject({ problem: { code } });
});

test("a skipped check of etcd's certificate carries over, but not to another etcd", () => {
  const checks = { verify: false, verify_hostname: false, hostname_checks_common_name: false };
  const converted = (old: object) => settings(JSON.stringify(old))['etcd3'];
  expect(converted({ etcd: { hosts: 'e0,e1', ...checks } })).toEqual({ ...etcd3, ...checks });
  expect(converted({ etcd: { host: 'old' }, etcd3: checks })).toEqual({ ...etcd3, ...checks });
  expect(converted({ etcd: { host: 'old', ...checks } })).toEqual({ ...etcd3, hostname_checks_common_name: false });
  expect(converted({ zookeeper: { hosts: ['z'], verify: false } })).toEqual(etcd3);
});

test('the keys that are left out are named', () => {
  const old = { consul: { host: 'c', register_service: true, verify: false, dc: 'east' }, etcd3: { cacert: '/ca' } };
  expect(droppedSettings(old, convertSettings(old, 'e1'))).toEqual([expect.stringMatching(/left out: consul\.dc$/)]);
});

test('an existing kornak section keeps its settings', () => {
  expect(settings('kornak:\n  state_dir: /s\netcd: {host: a}\n')).toEqual({
    etcd3,
    kornak: { ...kornak, state_dir: '/s' },
  });
});

test("a Consul service keeps Patroni's name and tags", () => {
  const local = settings(
    'consul: {host: c, scheme: https, token: t, checks: [], register_service: true, service_tags: [x]}',
  );
  const decoded = featureSettingsOf({ local, shared: {} }, 'consul');
  if ('errors' in decoded) throw new Error(decoded.errors.join());
  expect([decoded.settings.url, decoded.settings.token?.reveal()]).toEqual(['https://c:8500', 't']);
  const member = { scope: '15/My_db', apiUrl: 'http://pg1:8008/patroni', connUrl: 'postgres://pg1:5433/postgres' };
  const service = (role: string, state: string): unknown => wantedService({ ...member, role, state }, decoded.settings);
  expect(service('primary', 'running')).toMatchObject({
    Name: '15u0047my-db',
    Port: 5433,
    Tags: ['x', 'primary', 'master'],
  });
  expect(service('standby_leader', 'running')).toMatchObject({ Check: { HTTP: 'http://pg1:8008/standby-leader' } });
  expect([service('demoted', 'running'), service('replica', 'stopped')]).toEqual(['unchanged', 'none']);
});
