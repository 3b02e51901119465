// Files that work with Patroni, and values that contain line breaks.
import { expect, test } from 'vitest';
import { requireBootstrapSection } from '../../../src/agent/prepare.ts';
import { formatFinding } from '../../../src/config/finding.ts';
import { serverParameters } from '../../../src/core/settings/server-parameters.ts';
import { printedRows, cell } from '../../../src/ctl/output/print-rows.ts';
import { confLine, settingIn } from '../../../src/postgres/access/conf/postgresql-conf.ts';
import { decodeOver } from './written-config.ts';

test.each([
  ['bootstrap: {dcs: null, initdb: {}}', { bootstrap: { dcs: {}, initdbArguments: [] } }],
  ['bootstrap: {initdb: [no-sync, data-checksums]}', { bootstrap: { initdbArguments: ['--data-checksums'] } }],
  ['postgresql: {authentication: {superuser: null}}', { postgresql: { superuser: { password: undefined } } }],
  [
    'postgresql: {authentication: {superuser: null}, pg_rewind: {username: old}}',
    { postgresql: { superuser: { username: 'old' } } },
  ],
  ['postgresql: {connect_address: null}', { postgresql: { connUrl: 'postgres://localhost:5432/postgres' } }],
  ['restapi: {connect_address: api.example}', { restapi: { apiUrl: 'http://api.example:80/patroni' } }],
  ["tags: []\nwatchdog: ''\npostgresql: {callbacks: [], pg_hba: '', pre_promote: false}", { tags: {} }],
  ['log: {file_size: 0}', { log: { fileSizeBytes: Number.MAX_SAFE_INTEGER } }],
  ['citus: {}', { name: 'robin' }],
])('%j is accepted', (text, expected) => {
  expect(decodeOver(text).config).toMatchObject(expected);
});

test('variables of Kubernetes service links do no harm', () => {
  const env = {
    PATRONI_ETCD3_PORT: 'tcp://10.0.0.1:2379',
    PATRONI_ETCD_PORT: 'tcp://a:1',
    PATRONI_ETCD_SERVICE_HOST: 'a',
  };
  expect(decodeOver('tags: {}', env).config?.etcd.endpoints).toEqual(['http://10.0.0.9:2379']);
});

test('a namespace inside etcd3 is refused, because ignoring it would start a second cluster', () => {
  expect(decodeOver('etcd3: {namespace: /db}').config).toBeUndefined();
  expect(decodeOver('etcd3: {namespace: /db}\nnamespace: /db').config?.storePrefix).toBe('/db/batman/');
});

test('an invalid bootstrap section never creates a cluster, and is fatal where the section is needed', () => {
  const { config, findings } = decodeOver('bootstrap: {method: restore, restore: {no_params: true}}');
  expect(config).toMatchObject({ name: 'robin', bootstrap: undefined });
  expect(() => requireBootstrapSection(findings)).toThrow('bootstrap.restore.command');
});

test.each([
  'scope: "a\\n"',
  'namespace: "a\\tb"',
  'postgresql: {database: "a\\rb"}',
  'postgresql: {authentication: {replication: {password: "a\\n"}}}',
  'postgresql: {authentication: {replication: {sslcert: "/a\\tb"}}}',
])('%s is refused with the cause', (text) => {
  const { config, findings } = decodeOver(text);
  expect(config).toBeUndefined();
  expect(findings[0]?.reason).toMatch(/line break|tab/);
});

test.each([
  ['>\n      cp %p\n      /wal/%f\n', 'cp %p /wal/%f'],
  ["|\n      a '\\n'\n      port = 1\n", "a '\\n'\nport = 1"],
])('the YAML block %j reaches postgresql.conf as one line', (block, expected) => {
  const local =
    decodeOver(`postgresql:\n  parameters:\n    archive_command: ${block}`).config?.postgresql.parameters ?? {};
  const fixed = { listenAddresses: '*', port: 5432, clusterName: 'c', majorVersion: 15 };
  const text = serverParameters(local, { parameters: {} }, fixed).parameters.get('archive_command')?.text ?? '';
  const line = confLine('archive_command', text);
  expect([line.includes('\n'), settingIn([line], 'archive_command')]).toEqual([false, expected]);
});

test('a key or value cannot split a message or a row', () => {
  const { findings } = decodeOver('"a\\rb\\nc": 1\npostgresql: {parameters: {"d\\te": 1}}');
  expect(findings.map(formatFinding).join()).toMatch(/^(?=.*a\\rb\\nc)(?=.*d\\te)\P{Cc}*$/u);
  expect(printedRows('tsv', { columns: [{ title: 'A' }], rows: [[cell('a\tb\nc')]] })).toBe('A\na\\tb\\nc');
});
