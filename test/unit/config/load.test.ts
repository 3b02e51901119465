import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { formatFinding } from '../../../src/config/finding.ts';
import { load } from '../../../src/config/load.ts';
import { decodeOver, decodeText, LEAST } from './written-config.ts';

function errors(loaded: ReturnType<typeof decodeText>): readonly string[] {
  return loaded.findings.filter(({ severity }) => severity === 'error').map(formatFinding);
}

function warnings(loaded: ReturnType<typeof decodeText>): readonly string[] {
  return loaded.findings.filter(({ severity }) => severity === 'warning').map(formatFinding);
}

test('a minimal configuration has no findings', () => {
  const { config, findings } = decodeText(LEAST);
  expect(findings).toEqual([]);
  expect(config).toMatchObject({
    storePrefix: '/service/batman/',
    kornak: { stateDir: '/data/pg.kornak', leaderTtlMs: undefined },
    log: { level: 'INFO', type: 'plain' },
    postgresql: { database: 'postgres', configDir: '/data/pg', localHost: 'localhost', binDir: '' },
    bootstrap: { initdbArguments: [], dynamic: { synchronousMode: 'on' } },
  });
});

test('a short leader_ttl of a new cluster is warned of only where failsafe mode is off', () => {
  const of = (more: string): readonly string[] =>
    warnings(decodeOver(`bootstrap: {dcs: {kornak: {leader_ttl: 3}${more}}}`)).filter((text) =>
      /leader_ttl/.test(text),
    );
  expect(of('')).toEqual([]);
  expect(of(', failsafe_mode: false')).toEqual([expect.stringContaining('can outlast it')]);
});

test('secrets do not appear in JSON or inspect output', () => {
  const { config } = decodeText(LEAST);
  expect(`${JSON.stringify(config)}${inspect(config, { depth: 10 })}`).not.toMatch(/secret-/);
  expect(config?.postgresql.superuser.password?.reveal()).toBe('secret-s');
});

test('a password under a misspelt key is not shown', () => {
  const { findings } = decodeOver('etcd3: {pasword: geheim}');
  expect(findings.map(formatFinding).join()).toMatch(/did you mean password/);
  expect(findings.map(formatFinding).join()).not.toContain('geheim');
});

/** YAML that overrides the minimal configuration, and the one error it causes. */
const REFUSED: readonly (readonly [string, string, string])[] = [
  ['a number for a name', 'name: 5', 'name: 5: must be text; put it in quotes; for example name: node-1'],
  ['a list for a map', 'restapi: [1]', 'restapi: must be a map; for example'],
  ['a port out of range', 'restapi: {listen: "h:70000"}', 'restapi.listen: h:70000: must be host:port'],
  ['a password that YAML reads as a boolean', 'etcd3: {password: no}', 'etcd3.password: ***: must be text'],
  ['a URL for an address', 'restapi: {listen: "http://0.0.0.0:8008"}', 'restapi.listen: http://0.0.0.0:8008: must be'],
  ['an IPv6 address without port', 'restapi: {connect_address: "2001:db8::1"}', 'restapi.connect_address: 2001:db8::1'],
  ['a name with a slash', 'name: a/b', 'name: a/b: must not contain a slash'],
  ['the root as data directory', 'postgresql: {data_dir: /}', 'postgresql.data_dir: /: must not be the root'],
  ['a number in pg_hba', 'postgresql: {pg_hba: [a, 1]}', 'postgresql.pg_hba.1: 1: must be a line of text'],
  ['parameters in a list', 'postgresql: {parameters: [a]}', 'postgresql.parameters: must be a map'],
  ['neither true nor false', 'postgresql: {use_pg_rewind: maybe}', 'postgresql.use_pg_rewind: maybe: must be true'],
  ['an unknown log level', 'log: {level: loud}', 'log.level: loud: must be DEBUG, INFO'],
  ['a leader_ttl below the floor', 'kornak: {leader_ttl: 1}', 'kornak.leader_ttl: 1: must be at least 2 s'],
  ['a leader_ttl far above ttl', 'kornak: {leader_ttl: 46}', 'kornak.leader_ttl: 46: must be at most 45 s with'],
  ['the reserved name', 'name: __patroni_strict_sync_replica_placeholder__', 'name: __patroni_strict'],
  ['etcd by its old API', 'etcd: {host: a}', 'etcd: Kornak does not support etcd'],
  ['Consul, which Patroni would prefer', 'consul: {host: a}', 'consul: Kornak does not support Consul, and Patroni'],
  ['an invalid URL', 'etcd3: {url: "a b"}', 'etcd3.url: a b: must be a URL'],
  ['a URL for a host', 'etcd3: {host: "http://a:1"}', 'etcd3.host: http://a:1: "http://a:1" is not a host'],
];

test.each(REFUSED)('refused: %s', (_, over, expected) => {
  const loaded = decodeOver(over);
  expect(loaded.config).toBeUndefined();
  expect(errors(loaded)).toEqual([expect.stringContaining(expected)]);
  expect(errors(loaded)[0]).toContain('over.yml line 1');
});

/** Mistakes that Patroni runs with. */
const TOLERATED: readonly (readonly [string, string, string])[] = [
  ['* with other addresses', 'postgresql: {listen: "*,a:1"}', 'postgresql.listen: *,a:1: * must be the only address'],
  ['every address as connect_address', 'restapi: {connect_address: "0.0.0.0:1"}', 'restapi.connect_address'],
  [
    'a shared leader_ttl far above ttl',
    'bootstrap: {dcs: {ttl: 20, kornak: {leader_ttl: 31}}}',
    'bootstrap.dcs.kornak.leader_ttl: 31: must be at most 30 s with a ttl of 20 s',
  ],
  ['an option that the agent sets', 'bootstrap: {initdb: [pgdata]}', 'bootstrap.initdb: option pgdata is set by'],
  ['a non-numeric ttl', 'bootstrap: {dcs: {ttl: abc}}', 'bootstrap.dcs.ttl: abc: must be a whole number'],
  [
    'another method of bootstrap without its command',
    'bootstrap: {method: wale, wale: {no_params: true}}',
    'bootstrap.wale.command: must be a command',
  ],
  ['an unknown log type', 'log: {type: text}', 'log.type: text: must be plain or json; ignored'],
  ['a callback with an open quote', `postgresql: {callbacks: {on_stop: "a '"}}`, 'has a quote that is not closed'],
  ['a list as a parameter', 'postgresql: {parameters: {search_path: [a, b]}}', 'must be a single value'],
];

test.each(TOLERATED)('the agent starts, but validation fails: %s', (_, over, expected) => {
  const { config, findings } = decodeOver(over);
  expect(config).toBeDefined();
  expect(findings.filter(({ isTolerated }) => isTolerated).map(formatFinding)).toEqual([
    expect.stringContaining(expected),
  ]);
});

test.each(['zookeeper', 'kubernetes', 'raft', 'exhibitor', 'consul', 'etcd'])('refused by name: %s alone', (store) => {
  const loaded = decodeText(LEAST.replace('etcd3:', `${store}:`));
  expect(errors(loaded)).toEqual([expect.stringMatching(new RegExp(`^${store}: Kornak does not support .*etcd3`))]);
});

test('the error for etcd: has a remedy for a new cluster and for a running one', () => {
  const { findings } = decodeOver('etcd3: null\netcd: {host: "127.0.0.1:2379"}');
  expect(JSON.stringify(findings)).toMatch(/new cluster, change ..etcd:.. to ..etcd3:.*kornakctl migrate start/);
});

test.each([
  'pgbackrest: {command: restore}',
  'postgresql: {pgbackrest: {keep_data: true}}',
  'bootstrap: {admin: {options: [createdb]}}',
  'postgresql: {authentication: {admin: {username: admin}}}',
])('the hint for %s does not point into the kornak section', (text) => {
  const findings = JSON.stringify(decodeOver(text).findings);
  expect(findings).toContain('unknown');
  expect(findings).not.toContain('belongs at kornak');
});

test('all errors are reported at once', () => {
  const loaded = decodeOver('name: 5\nkornak: {leader_ttl: x}\nbootstrap: {dcs: {ttl: abc}}');
  const reported = loaded.findings.filter(({ severity, isTolerated }) => severity === 'error' || isTolerated);
  expect(reported).toHaveLength(3);
});

const WARNED: readonly (readonly [string, string, string])[] = [
  ['a typo', 'postgresql: {listn: x}', 'did you mean listen?'],
  ['a key in the wrong section', 'use_pg_rewind: true', 'it belongs at'],
  ['a tag like a known one', 'tags: {no_failover: true}', 'did you mean nofailover?'],
  ['a cluster-wide setting', 'ttl: 77', 'ttl: 77: has no effect'],
  ['slots switched off here only', 'postgresql: {use_slots: false}', 'postgresql.use_slots: false: has no effect'],
  ['a shared parameter', 'postgresql: {parameters: {max_connections: 500}}', '100 unless set in /config'],
  ['a parameter that listen sets', 'postgresql: {parameters: {port: 5}}', 'postgresql.listen and scope set it'],
  [
    'a shared parameter out of bounds',
    'bootstrap: {dcs: {postgresql: {parameters: {max_connections: 10}}}}',
    'at least 25',
  ],
  ['rewind without a role', 'postgresql: {use_pg_rewind: on}', 'connects as the superuser postgres'],
  ['a loopback connect_address', 'restapi: {connect_address: "127.0.0.1:8008"}', 'KN3111'],
  ['another DCS in addition to etcd3', 'raft: {self_addr: a}', 'KN3107'],
  [
    'a tag that contradicts another',
    'tags: {nofailover: false, failover_priority: 0}',
    'Conflicting configuration between nofailover: False and failover_priority: 0. Defaulting to nofailover: False',
  ],
  ['a target of recovery', 'postgresql: {recovery_conf: {recovery_target_time: x}}', 'set by the agent itself'],
  ...['db-zürich', 'a,b', '*', ' a', 'x'.repeat(64)].map(
    (name) => [`the name "${name}"`, `name: "${name}"`, 'does not work with synchronous replication'] as const,
  ),
  ['a relative data directory', 'postgresql: {data_dir: pg}', `write ${process.cwd()}/pg`],
  ['both forms of pg_hba', 'postgresql: {pg_hba: [a], pg_hba.conf: [b]}', 'ignored, because pg_hba is also set'],
  ['the same key twice', 'log: {level: INFO, level: DEBUG}', 'KN3008'],
];

test.each(WARNED)('accepted with a warning: %s', (_, over, expected) => {
  const loaded = decodeOver(over);
  expect(errors(loaded)).toEqual([]);
  expect(loaded.config).toBeDefined();
  expect(warnings(loaded).filter((line) => line.includes(expected))).toHaveLength(1);
});

const SILENT: readonly (readonly [string, string])[] = [
  ['a tag of the user’s own', 'tags: {datacenter: east}'],
  ['tags with default values', 'tags: {clonefrom: false, noloadbalance: false, failover_priority: 1}'],
  ['tags that are acted on', 'tags: {clonefrom: true, nostream: true, failover_priority: 2, sync_priority: 2}'],
  ['failsafe mode', 'bootstrap: {dcs: {failsafe_mode: true, primary_race_backoff: 3}}'],
  ['an empty pg_hba', 'postgresql: {pg_hba: []}'],
  ['a socket wherever the server has it', 'postgresql: {use_unix_socket: true}'],
  ['compression by the server', 'postgresql: {basebackup: {compress: server-zstd}}'],
  ['use_slots with its default value', 'postgresql: {use_slots: true}'],
];

test.each(SILENT)('accepted without a warning: %s', (_, over) => {
  expect(warnings(decodeOver(over))).toEqual([]);
});

test('keys are accepted in their early Patroni positions', () => {
  const older =
    '{name: null, postgresql: {name: old, authentication: null, pg_rewind: {username: a}, replication: {username: b}}}';
  expect(decodeOver(older).config).toMatchObject({
    name: 'old',
    postgresql: { superuser: { username: 'a' }, replication: { username: 'b' }, usePgRewind: true },
  });
});

test('only the first few of thousands of unknown keys are listed', () => {
  const many = Array.from({ length: 3_000 }, (_, nth) => `odd_${nth}: 1`).join(', ');
  const texts = warnings(decodeOver(`postgresql: {${many}}`)).filter((text) => /odd_|more keys/.test(text));
  expect(texts).toHaveLength(11);
  expect(texts[0]).toMatch(/^postgresql\.odd_0: .*KN3104/);
  expect(texts[10]).toMatch(/^and 2990 more keys.*over\.yml line.*KN3115/);
});

test('a user-defined replica method is not an unknown key', () => {
  const loaded = decodeOver('postgresql: {create_replica_methods: [wal_e], wal_e: {command: x}}');
  expect(warnings(loaded).join()).not.toContain('KN3104');
});

describe('etcd', () => {
  const endpoints: readonly (readonly [string, string, readonly string[]])[] = [
    ['a host without port', 'host: a', ['http://a:2379']],
    ['text with commas', 'hosts: "a:1, b"', ['http://a:1', 'http://b:2379']],
    ['a list', 'hosts: ["a:1", "b:2"]', ['http://a:1', 'http://b:2']],
    ['text with IPv6 addresses', 'hosts: "[::1]:1,[::2]:2"', ['http://[::1]:1', 'http://[::2]:2']],
    ['hosts overrides host', 'host: x, hosts: [a]', ['http://a:2379']],
    ['another port and protocol', 'hosts: [a], port: 7, protocol: https', ['https://a:7']],
    ['an address with colons', 'host: "[::1]:2379"', ['http://[::1]:2379']],
    ['a URL overrides hosts', 'hosts: [a], url: "https://u:p%40@b"', ['https://b:2379']],
  ];

  test.each(endpoints)('%s', (_, section, expected) => {
    const { config } = decodeText(LEAST.replace(/etcd3:\n.*\n/, `etcd3: {${section}}\n`));
    expect(config?.etcd.endpoints).toEqual(expected);
  });

  test('a URL supplies the user name and password', () => {
    const { config, findings } = decodeOver('etcd3: {url: "https://u:p%40@b", username: other}');
    expect(config?.etcd.username).toBe('u');
    expect(config?.etcd.password?.reveal()).toBe('p@');
    expect(findings.map(formatFinding).join()).not.toContain('p%40');
  });
});

describe('options for initdb and pg_basebackup', () => {
  const lists: readonly (readonly [string, string, readonly string[]])[] = [
    ['a list', '[data-checksums, {encoding: UTF8}]', ['--data-checksums', '--encoding=UTF8']],
    ['a map', '{encoding: "\'UTF8\'", data-checksums: true, debug: false}', ['--encoding=UTF8', '--data-checksums']],
    ['a number', '[{wal-segsize: 32}]', ['--wal-segsize=32']],
  ];

  test.each(lists)('%s', (_, options, expected) => {
    expect(decodeOver(`bootstrap: {initdb: ${options}}`).config?.bootstrap?.initdbArguments).toEqual(expected);
  });

  test('unusable pg_basebackup options are ignored', () => {
    const { config } = decodeOver('postgresql: {basebackup: [{checkpoint: fast}, {pgdata: /x}]}');
    expect(config?.postgresql.basebackupArguments).toEqual(['--checkpoint=fast']);
  });
});

describe('the environment', () => {
  test('overrides the file, and KORNAK_ overrides PATRONI_', () => {
    const env = { PATRONI_NAME: 'a', KORNAK_NAME: 'b', PATRONI_ETCD3_HOSTS: "'x:1','y:2'", PATRONI_SCOPE: '' };
    const { config, findings } = decodeText(LEAST, { ...env, PATRONI_SUPERUSER_PASSWORD: 'other' });
    expect(findings).toEqual([]);
    expect(config).toMatchObject({ name: 'b', scope: 'batman', etcd: { endpoints: ['http://x:1', 'http://y:2'] } });
    expect(config?.postgresql.superuser.password?.reveal()).toBe('other');
  });

  test('newer variable names override older ones', () => {
    const levels = { PATRONI_LOG_LEVEL: 'ERROR', PATRONI_LOGLEVEL: 'DEBUG' };
    expect(decodeText(LEAST, levels).config?.log.level).toBe('ERROR');
    expect(decodeText(LEAST, Object.fromEntries(Object.entries(levels).toReversed())).config?.log.level).toBe('ERROR');
  });

  const values: readonly (readonly [string, string, string, unknown])[] = [
    ['a list without brackets', 'RESTAPI_ALLOWLIST', '10.0.0.0/8, h', { restapi: { allowlist: ['10.0.0.0/8', 'h'] } }],
    ['a list with dashes', 'RESTAPI_ALLOWLIST', '- a\n- b', { restapi: { allowlist: ['a', 'b'] } }],
    ['a map', 'LOG_LOGGERS', 'patroni.postmaster: WARNING', { log: { loggers: { 'patroni.postmaster': 'WARNING' } } }],
    ['an octal number', 'LOG_MODE', '0644', { log: { mode: 0o644 } }],
    ['a format', 'LOG_FORMAT', '%(message)s', { log: { format: '%(message)s' } }],
    ['a word for yes', 'CTL_INSECURE', 'on', { ctl: { isInsecure: true } }],
    [
      'a program',
      'POSTGRESQL_BIN_PG_REWIND',
      'rw',
      { postgresql: { binNames: { pg_rewind: 'rw', initdb: 'initdb' } } },
    ],
    ['one of ours', 'LEADER_TTL', '4', { kornak: { leaderTtlMs: 4000 } }],
  ];

  test.each(values)('holds %s', (_, suffix, text, expected) => {
    expect(decodeText(LEAST, { [`KORNAK_${suffix}`]: text }).config).toMatchObject(expected as object);
  });

  test('a user name alone does not select another DCS', () => {
    expect(errors(decodeText(LEAST, { PATRONI_ETCD_USERNAME: 'a' }))).toEqual([]);
    expect(errors(decodeText(LEAST, { PATRONI_ETCD_HOST: 'a' }))).toEqual([expect.stringMatching(/^etcd: /)]);
  });

  test('names the variable when its value is wrong', () => {
    const loaded = decodeText(LEAST, { PATRONI_POSTGRESQL_LISTEN: 'nowhere:x' });
    expect(errors(loaded)).toEqual([expect.stringContaining('(environment variable PATRONI_POSTGRESQL_LISTEN)')]);
  });

  test('lists unknown variables in one warning', () => {
    const loaded = decodeText(LEAST, { PATRONI_POSTGRESQL_DATADIR: 'a', KORNAK_FOO: 'b' });
    const expected = 'KORNAK_FOO, PATRONI_POSTGRESQL_DATADIR (did you mean PATRONI_POSTGRESQL_DATA_DIR?)';
    expect(warnings(loaded)).toEqual([expect.stringContaining(expected)]);
  });

  test('can hold the entire configuration', async () => {
    const { config } = await load([], { PATRONI_CONFIGURATION: LEAST, PATRONI_NAME: 'ignored' });
    expect(config?.name).toBe('robin');
  });

  test('without anything there is no configuration', async () => {
    const loaded = await load([], {});
    expect(errors(loaded)).toEqual([expect.stringContaining('KN3002')]);
  });
});

describe('files', () => {
  let directory = '';

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'kornak-config-'));
  });

  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  test('in a directory are merged in name order', async () => {
    writeFileSync(join(directory, '10-least.yml'), LEAST);
    writeFileSync(join(directory, '20-name.yaml'), 'name: batgirl\nbootstrap: null\n');
    writeFileSync(join(directory, '30-other.txt'), 'name: joker\n');
    symlinkSync(directory, join(directory, '40-again.yml'));
    const { config } = await load([directory], {});
    expect(config).toMatchObject({ name: 'batgirl', bootstrap: undefined });
  });

  const broken: readonly (readonly [string, string, RegExp])[] = [
    ['not YAML', 'a: [1\nb: "x', /is not valid YAML: .*\(.*robin\.yml line 2 column 1\) \[KN3006]$/],
    ['empty', '', /: is empty|^is empty/],
    ['a list', '- a\n', /must be a map of keys and values/],
    ['an alias without anchor', 'a: *b\n', /is not valid YAML/],
    ['unclosed nesting', `a: ${'['.repeat(200)}`, /not valid YAML|nested more than/],
    ['nested too deeply', `a: ${'['.repeat(100)}${']'.repeat(100)}`, /nested more than 64 levels deep/],
    ['too large', `a: ${'x'.repeat(1024 * 1024)}`, /larger than 1 MiB/],
  ];

  test.each(broken)('refused: %s', async (_, text, expected) => {
    const file = join(directory, 'robin.yml');
    writeFileSync(file, text);
    const loaded = await load([file], {});
    expect(loaded.config).toBeUndefined();
    expect(errors(loaded)).toEqual([expect.stringMatching(expected)]);
  });

  test('a missing file is an error even if variables are set', async () => {
    const loaded = await load([join(directory, 'nowhere.yml')], { PATRONI_NAME: 'a' });
    expect(errors(loaded)).toEqual([expect.stringMatching(/nowhere\.yml: there is no such file.*\[KN3001]$/)]);
  });
});
