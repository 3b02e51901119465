// What `kornak --validate-config` reports for the most common mistakes.
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { validated } from '../../../src/agent/validate.ts';
import { formatFinding } from '../../../src/config/finding.ts';
import { LEAST } from '../../unit/config/written-config.ts';

const dir = mkdtempSync(join(tmpdir(), 'kornak-mistakes-'));
afterAll(() => rmSync(dir, { recursive: true }));

const GOOD = LEAST.replace('10.0.0.9:2379', '127.0.0.1:1');
const swapped = (right: string, wrong: string): string => GOOD.replace(right, wrong);
const below = (section: string, line: string): string => swapped(`${section}:\n`, `${section}:\n  ${line}\n`);
const shared = (pairs: string): string => swapped('dcs: {', `dcs: {${pairs}, `);

async function output(path: string, isStrict = false): Promise<string> {
  const { findings } = await validated({ paths: [path], isStrict, ignoresPorts: true });
  const lines = findings
    .filter(({ kind }) => kind !== 'etcdUnreachable')
    .map((found) => `${found.severity}: ${formatFinding(found)}`);
  return lines
    .join('\n')
    .replaceAll(`${dir}/`, '')
    .replaceAll(/ column \d+/g, '');
}

function written(text: string): string {
  writeFileSync(join(dir, 'k.yml'), text);
  return join(dir, 'k.yml');
}

const MISTAKES: readonly (readonly [title: string, text: string, expected: RegExp])[] = [
  [
    'a line indented too little',
    swapped('  data_dir', ' data_dir'),
    /error: .*indented differently.*line 11.*\[KN3005]/,
  ],
  ['a line indented too much', swapped('  data_dir', '    data_dir'), /indented deeper.*\[KN3005]/],
  [
    'a key outside its section',
    `${GOOD}pg_hba: [a]`,
    /warning: pg_hba: SECURITY.*postgresql\.pg_hba.*line 17.*\[KN3201]/,
  ],
  ['a tab', swapped('  data_dir', '\tdata_dir'), /tab.*line 11.*\[KN3005]/],
  ['no space after a colon', swapped('name: robin', 'name:robin'), /colon.*line 2.*\[KN3005]/],
  ['an open quote', swapped('robin', '"robin'), /not closed.*\[KN3006]/],
  ['a key twice', `${GOOD}name: other`, /warning: name: .*line 17.*\[KN3008]/],
  ['two documents', `${GOOD}---\na: 1`, /second document.*\[KN3005]/],
  ['a template that was not filled in', swapped('robin', '{{ host }}'), /name: .*\{\{ }}.*\[KN3005]/],
  ['a sample that was not filled in', swapped('batman', "'#FIXME'"), /error: scope: #FIXME.*\[KN3102]/],
  ['a star without quotes', swapped('0.0.0.0:5432', '*:5432'), /postgresql\.listen: .*begins with \*.*\[KN3005]/],
  ['a format without quotes', `${GOOD}log:\n  format: %(message)s`, /begins with @.*line 18.*\[KN3005]/],
  ['an empty file', '', /error: is empty.*line 1.*\[KN3002]/],
  ['no scope', swapped('scope: batman\n', ''), /error: scope: .*scope: my-cluster.*\[KN3101]/],
  [
    'a misspelt key',
    below('postgresql', 'bindir: /x'),
    /postgresql\.bindir: .*did you mean bin_dir.*line 9.*\[KN3104]/,
  ],
  [
    'a port as a word',
    swapped('0.0.0.0:8008', '0.0.0.0:http'),
    /error: restapi\.listen: 0\.0\.0\.0:http: .*65535.*\[KN3102]/,
  ],
  [
    'a port too high',
    swapped('0.0.0.0:5432', '0.0.0.0:543210'),
    /error: postgresql\.listen: 0\.0\.0\.0:543210: .*65535.*\[KN3102]/,
  ],
  [
    'a wildcard as connect_address',
    swapped('10.0.0.1:5432', '0.0.0.0:5432'),
    /error: postgresql\.connect_address: 0\.0\.0\.0:5432.*\[KN3111]/,
  ],
  [
    'localhost as connect_address',
    swapped('10.0.0.1:8008', 'localhost:8008'),
    /restapi\.connect_address: localhost:8008.*\[KN3111]/,
  ],
  ['a URL as host of etcd', swapped('127.0.0.1:1', 'http://127.0.0.1:1'), /etcd3\.host: .*url key.*line 7.*\[KN3102]/],
  ['version 2 of etcd', swapped('etcd3:', 'etcd:'), /etcd: .*kornakctl migrate.*\[KN3109]/],
  ['an unsupported DCS', swapped('etcd3:', 'consul:'), /error: consul: .*etcd 3\.4.*\[KN3109]/],
  [
    'no password of the API',
    below('restapi', 'authentication: {username: a}'),
    /error: restapi\.authentication\.password: .*line 4.*\[KN3101]/,
  ],
  [
    'no password for streaming',
    below('postgresql', 'pg_hba: [host replication all all md5]').replace(', password: secret-r', ''),
    /replication\.password: .*pg_hba.*\[KN3101]/,
  ],
  [
    'a password of digits',
    swapped('secret-s', '012345'),
    /superuser\.password: \*\*\*: .*in quotes.*line 13.*\[KN3103]/,
  ],
  [
    'no role for streaming',
    swapped('    replication:', '    replicaton:'),
    /error: postgresql\.authentication\.replication:.*\[KN3101]/,
  ],
  [
    'a misspelt sslmode',
    swapped('password: secret-r', 'sslmode: required'),
    /sslmode: .*verify-ca or verify-full.*\[KN3102]/,
  ],
  [
    'a certificate that is not there',
    below('restapi', 'certfile: /no/cert.pem'),
    /error: restapi\.certfile: \/no\/cert\.pem: .*line 4.*\[KN3301]/,
  ],
  [
    'verify_client without a CA file',
    below('restapi', 'certfile: /c\n  verify_client: required'),
    /error: restapi\.cafile: .*verify_client.*\[KN3101]/,
  ],
  [
    'client certificates without TLS',
    below('restapi', 'verify_client: required'),
    /warning: restapi\.verify_client: required: .*TLS.*\[KN3202]/,
  ],
  ['a missing log directory', `${GOOD}log: {dir: /no/log}`, /error: log\.dir: \/no\/log: .*directory.*\[KN3301]/],
  ['a file mode without the leading zero', `${GOOD}log: {mode: 644}`, /error: log\.mode: 644: .*0 to 511.*\[KN3102]/],
  ['an unknown log level', `${GOOD}log: {level: verbose}`, /error: log\.level: verbose: .*DEBUG, INFO.*\[KN3102]/],
  [
    'a wrong bin_dir',
    below('postgresql', 'bin_dir: /usr/pgsql-9/bin'),
    /error: postgresql\.bin_dir: .*lacks postgres, initdb.*\[KN3303]/,
  ],
  ['a tilde', swapped('/data/pg', '~/pg'), /error: postgresql\.data_dir: ~\/pg.*\[KN3102]/],
  [
    'a data directory with other things in it',
    swapped('/data/pg', '/usr'),
    /error: postgresql\.data_dir: \/usr.*\[KN3302]/,
  ],
  [
    'a callback that is not there',
    below('postgresql', 'callbacks: {on_start: /no/vip}'),
    /postgresql\.callbacks\.on_start: \/no\/vip.*\[KN3303]/,
  ],
  [
    'pg_hba without dashes',
    below('postgresql', 'pg_hba:\n    local all all peer'),
    /postgresql\.pg_hba: local all all peer: .*list.*\[KN3102]/,
  ],
  [
    'parameters with equals signs',
    below('postgresql', 'parameters:\n    work_mem = 4MB'),
    /error: postgresql\.parameters: work_mem = 4MB: .*map.*\[KN3102]/,
  ],
  [
    'an unknown parameter',
    below('postgresql', 'parameters: {shared_bufers: 1GB}'),
    /warning: postgresql\.parameters\.shared_bufers: 1GB.*\[KN3114]/,
  ],
  [
    'a wrong unit',
    below('postgresql', 'parameters: {work_mem: 4mb}'),
    /warning: postgresql\.parameters\.work_mem: 4mb.*\[KN3114]/,
  ],
  [
    'a value out of range',
    shared('postgresql: {parameters: {checkpoint_completion_target: 9}}'),
    /bootstrap\.dcs\.postgresql\.parameters\.checkpoint_completion_target: 9: .*0 to 1.*line 16.*\[KN3114]/,
  ],
  [
    'max_connections in the local file',
    below('postgresql', 'parameters: {max_connections: 500}'),
    /max_connections: 500.*\[KN3106]/,
  ],
  ['synchronous_mode in the local file', `${GOOD}synchronous_mode: true`, /synchronous_mode: true.*\[KN3106]/],
  [
    'a unit on a setting that takes none',
    shared('maximum_lag_on_failover: 1MB'),
    /maximum_lag_on_failover: 1MB: .*unit.*\[KN3102]/,
  ],
  [
    'dashes before an option',
    below('bootstrap', 'initdb: [--data-checksums]'),
    /bootstrap\.initdb: .*dashes.*\[KN3102]/,
  ],
];

test.each(MISTAKES)('%s', async (_, text, expected) => {
  const lines = await output(written(text));
  expect(lines).toMatch(expected);
  expect(lines).not.toContain('secret-');
});

test('a correct file has no findings', async () => {
  expect(await output(written(GOOD))).toBe('');
});

test('a file that cannot be read', async () => {
  symlinkSync('loop.yml', join(dir, 'loop.yml'));
  expect(await output(join(dir, 'loop.yml'))).toMatch(/^error: loop\.yml: .*symbolic link.*\[KN3001]$/);
  expect(await output(join(dir, 'none.yml'))).toMatch(/^error: none\.yml: .*no such file.*\[KN3001]$/);
});

test.each([`${GOOD}nmae: x`, below('postgresql', 'parameters: {bogus: 1}')])(
  '--strict turns an unknown name into an error (%#)',
  async (text) => {
    expect(await output(written(text))).toMatch(/^warning: [^\n]*$/);
    expect(await output(written(text), true)).toMatch(/^error: [^\n]*$/);
  },
);
