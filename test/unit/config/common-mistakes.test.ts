// What `kornak --validate-config` says of the mistakes that people make most.
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { validated } from '../../../src/agent/validate.ts';
import { formatFinding } from '../../../src/config/finding.ts';
import { LEAST } from './written-config.ts';

const dir = mkdtempSync(join(tmpdir(), 'kornak-mistakes-'));
afterAll(() => rmSync(dir, { recursive: true }));

const GOOD = LEAST.replace('10.0.0.9:2379', '127.0.0.1:1');
const swapped = (right: string, wrong: string): string => GOOD.replace(right, wrong);
const below = (section: string, line: string): string => swapped(`${section}:\n`, `${section}:\n  ${line}\n`);
const shared = (pairs: string): string => swapped('dcs: {', `dcs: {${pairs}, `);

async function said(path: string, isStrict = false): Promise<string> {
  const { findings } = await validated({ paths: [path], isStrict, ignoresPorts: true });
  const lines = findings
    .filter(({ reason }) => !reason.startsWith('etcd does not answer'))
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

const MISTAKES: readonly (readonly [what: string, text: string, message: string])[] = [
  [
    'a line indented too little',
    swapped('  data_dir', ' data_dir'),
    'error: is not valid YAML: the line is indented otherwise than those beside it; use the same number of spaces (k.yml line 11)',
  ],
  ['a line indented too much', swapped('  data_dir', '    data_dir'), 'is indented deeper than the one above'],
  [
    'a key that slipped out of its section',
    `${GOOD}pg_hba: [a]`,
    'warning: pg_hba: SECURITY: this unknown key looks like a security setting and is NOT in effect; it belongs at postgresql.pg_hba (k.yml line 17)',
  ],
  ['a tab', swapped('  data_dir', '\tdata_dir'), 'a tab indents the line; use spaces (k.yml line 11)'],
  [
    'no space behind a colon',
    swapped('name: robin', 'name:robin'),
    'a colon with a space after it is missing; write key: value (k.yml line 2)',
  ],
  ['an open quote', swapped('robin', '"robin'), 'a quote, bracket or brace is not closed'],
  [
    'a key twice',
    `${GOOD}name: other`,
    'warning: name: stands here for the second time; the last one counts (k.yml line 17)',
  ],
  ['two documents', `${GOOD}---\na: 1`, 'a second document begins; leave out the line ---'],
  [
    'a template that was not filled in',
    swapped('robin', '{{ host }}'),
    'name: is not valid YAML: a key is a map or a list; fill in what {{ }} stands for',
  ],
  ['a sample that was not filled in', swapped('batman', "'#FIXME'"), 'error: scope: #FIXME: is still to be filled in'],
  [
    'a star without quotes',
    swapped('0.0.0.0:5432', '*:5432'),
    'postgresql.listen: is not valid YAML: a value begins with *',
  ],
  [
    'a format without quotes',
    `${GOOD}log:\n  format: %(message)s`,
    'a value begins with @, % or `; put the whole value in quotes (k.yml line 18)',
  ],
  ['an empty file', '', 'error: is empty (k.yml line 1)'],
  ['no scope', swapped('scope: batman\n', ''), 'error: scope: is required; for example scope: my-cluster'],
  [
    'a misspelt key',
    below('postgresql', 'bindir: /x'),
    'postgresql.bindir: is no key that Kornak or Patroni knows; it has no effect; did you mean bin_dir? (k.yml line 9)',
  ],
  [
    'a port as a word',
    swapped('0.0.0.0:8008', '0.0.0.0:http'),
    'error: restapi.listen: 0.0.0.0:http: must be host:port, the port 1 to 65535',
  ],
  [
    'a port too high',
    swapped('0.0.0.0:5432', '0.0.0.0:543210'),
    'error: postgresql.listen: 0.0.0.0:543210: must be addresses and a port from 1 to 65535',
  ],
  [
    'every address as the own one',
    swapped('10.0.0.1:5432', '0.0.0.0:5432'),
    'error: postgresql.connect_address: 0.0.0.0:5432: is no address of one machine',
  ],
  [
    'localhost as the own address',
    swapped('10.0.0.1:8008', 'localhost:8008'),
    'restapi.connect_address: localhost:8008: leads each other machine to itself',
  ],
  [
    'a URL as host of etcd',
    swapped('127.0.0.1:1', 'http://127.0.0.1:1'),
    'is no host or host:port; a URL goes into url (k.yml line 7)',
  ],
  ['version 2 of etcd', swapped('etcd3:', 'etcd:'), 'the same etcd serves version 3: name the section etcd3'],
  [
    'another store',
    swapped('etcd3:', 'consul:'),
    'error: consul: Kornak does not work with Consul; use etcd 3.4 or later',
  ],
  [
    'no password of the API',
    below('restapi', 'authentication: {username: a}'),
    'error: restapi.authentication.password: is required (k.yml line 4)',
  ],
  [
    'no password for streaming',
    below('postgresql', 'pg_hba: [host replication all all md5]').replace(', password: secret-r', ''),
    'replication.password: is not given, while pg_hba asks for one',
  ],
  [
    'a password of digits',
    swapped('secret-s', '012345'),
    'superuser.password: ***: was read as a number, which can change it (0123 becomes 83); put it in quotes (k.yml line 13)',
  ],
  [
    'no role for streaming',
    swapped('    replication:', '    replicaton:'),
    'error: postgresql.authentication.replication: is required',
  ],
  [
    'a misspelt sslmode',
    swapped('password: secret-r', 'sslmode: required'),
    'must be disable, allow, prefer, require, verify-ca or verify-full',
  ],
  [
    'a certificate that is not there',
    below('restapi', 'certfile: /no/cert.pem'),
    'error: restapi.certfile: /no/cert.pem: there is no such file (k.yml line 4)',
  ],
  [
    'clients checked against nothing',
    below('restapi', 'certfile: /c\n  verify_client: required'),
    'error: restapi.cafile: is required with verify_client',
  ],
  [
    'client certificates without TLS',
    below('restapi', 'verify_client: required'),
    'warning: restapi.verify_client: required: protects nothing without TLS',
  ],
  [
    'a directory of the log that is not there',
    `${GOOD}log: {dir: /no/log}`,
    'error: log.dir: /no/log: there is no such directory',
  ],
  [
    'a mode without its nought',
    `${GOOD}log: {mode: 644}`,
    'error: log.mode: 644: must be a whole number from 0 to 511',
  ],
  ['a level that is none', `${GOOD}log: {level: verbose}`, 'error: log.level: verbose: must be DEBUG, INFO,'],
  [
    'programs that are elsewhere',
    below('postgresql', 'bin_dir: /usr/pgsql-9/bin'),
    'error: postgresql.bin_dir: /usr/pgsql-9/bin: /usr/pgsql-9/bin lacks postgres, initdb',
  ],
  ['a tilde', swapped('/data/pg', '~/pg'), 'error: postgresql.data_dir: ~/pg: must be written out: nothing expands ~'],
  [
    'a data directory with other things in it',
    swapped('/data/pg', '/usr'),
    'error: postgresql.data_dir: /usr: is not empty and holds no cluster',
  ],
  [
    'a callback that is not there',
    below('postgresql', 'callbacks: {on_start: /no/vip}'),
    'postgresql.callbacks.on_start: /no/vip: there is no program /no/vip',
  ],
  [
    'pg_hba without dashes',
    below('postgresql', 'pg_hba:\n    local all all peer'),
    'postgresql.pg_hba: local all all peer: must be a list of lines',
  ],
  [
    'parameters with equals signs',
    below('postgresql', 'parameters:\n    work_mem = 4MB'),
    'error: postgresql.parameters: work_mem = 4MB: must be a map',
  ],
  [
    'an unknown parameter',
    below('postgresql', 'parameters: {shared_bufers: 1GB}'),
    'warning: postgresql.parameters.shared_bufers: 1GB: is no parameter of PostgreSQL',
  ],
  [
    'a wrong unit',
    below('postgresql', 'parameters: {work_mem: 4mb}'),
    'warning: postgresql.parameters.work_mem: 4mb: is no value for it in PostgreSQL',
  ],
  [
    'a value out of range',
    shared('postgresql: {parameters: {checkpoint_completion_target: 9}}'),
    'bootstrap.dcs.postgresql.parameters.checkpoint_completion_target: 9: must be from 0 to 1; 1 is used (k.yml line 16)',
  ],
  [
    'max_connections in the own file',
    below('postgresql', 'parameters: {max_connections: 500}'),
    'max_connections: 500: has no effect in the file of one member',
  ],
  [
    'synchronous_mode in the own file',
    `${GOOD}synchronous_mode: true`,
    'synchronous_mode: true: has no effect in the file of one member',
  ],
  [
    'a unit where none is taken',
    shared('maximum_lag_on_failover: 1MB'),
    'maximum_lag_on_failover: 1MB: must be a whole number without unit',
  ],
  [
    'dashes before an option',
    below('bootstrap', 'initdb: [--data-checksums]'),
    'is no name of an option; leave the dashes out',
  ],
];

test.each(MISTAKES)('%s', async (_, text, message) => {
  const lines = await said(written(text));
  expect(lines).toContain(message);
  expect(lines).not.toContain('secret-');
});

test('nothing is said of the file without them', async () => {
  expect(await said(written(GOOD))).toBe('');
});

test('a file that cannot be read', async () => {
  symlinkSync('loop.yml', join(dir, 'loop.yml'));
  expect(await said(join(dir, 'loop.yml'))).toBe('error: loop.yml: is a symbolic link that leads nowhere');
  expect(await said(join(dir, 'none.yml'))).toBe('error: none.yml: there is no such file');
});

test.each([`${GOOD}nmae: x`, below('postgresql', 'parameters: {bogus: 1}')])(
  '--strict makes an error of what is unknown (%#)',
  async (text) => {
    expect(await said(written(text))).toMatch(/^warning: [^\n]*$/);
    expect(await said(written(text), true)).toMatch(/^error: [^\n]*$/);
  },
);
