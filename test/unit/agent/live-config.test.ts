import { describe, expect, test } from 'vitest';
import { layersOf, LiveConfig } from '../../../src/agent/settings/live-config.ts';
import { effectiveValues } from '../../../src/config/effective-values.ts';
import { decodeOver } from '../config/written-config.ts';

const own = (text = 'tags: {}', env = {}) => decodeOver(text, env).document;

test('a reload applies agent settings at once, and server settings only after a test', () => {
  const live = new LiveConfig(own(), {});
  live.take({ document: own('{tags: {nofailover: true}, postgresql: {parameters: {work_mem: 8MB}}}') });
  expect([live.now.tags, live.now.postgresql.parameters]).toEqual([{ nofailover: true }, {}]);
  live.take({ layers: layersOf(live.sources) });
  expect(live.now.postgresql.parameters).toEqual({ work_mem: '8MB' });
  expect(live.outcome.warnings).toEqual([]);
});

test('settings that need an agent restart are named and left unchanged', () => {
  const live = new LiveConfig(own(), {});
  const before = live.now;
  live.take({
    document: own('{name: other, etcd3: {host: null, hosts: [b]}}'),
    shared: { postgresql: { database: 'x' } },
  });
  expect(live.outcome.warnings).toEqual([
    'these changes require a restart of the agent: name, etcd3.host, etcd3.hosts, postgresql.database',
    expect.stringContaining('to move to another etcd cluster'),
  ]);
  expect(live.now).toEqual(before);
});

test.each([
  ['{namespace: /other/}', true],
  ['{name: other}', false],
])('after a reload with %s, a warning says how to move to another etcd: %s', (change, isWarned) => {
  const live = new LiveConfig(own(), {});
  live.take({ document: own(change) });
  expect(live.outcome.warnings.some((text) => text.includes("start the primary's first"))).toBe(isWarned);
});

describe('postgresql of the dynamic configuration', () => {
  const postgresql = {
    callbacks: { on_start: '/bin/a', on_stop: '/bin/b' },
    recovery_conf: { restore_command: 'fetch %f' },
    create_replica_methods: ['tool'],
    tool: { command: '/bin/tool' },
    data_dir: '/elsewhere',
  };

  test('applies where the local file is silent, except for local-only keys', () => {
    expect(new LiveConfig(own(), { postgresql }, false).now.postgresql).toMatchObject({
      callbacks: { on_start: ['/bin/a'] },
      recoveryConf: { restore_command: 'fetch %f' },
      replicaMethods: [{ words: ['/bin/tool'] }],
      dataDir: '/data/pg',
    });
  });

  test('is replaced key by key, not merged', () => {
    const live = new LiveConfig(own('postgresql: {callbacks: {on_stop: /bin/c}}'), { postgresql }, false);
    expect(live.now.postgresql.callbacks).toEqual({ on_stop: ['/bin/c'] });
  });

  test('cannot name a program if the agent runs as root', () => {
    const live = new LiveConfig(own(), { postgresql }, true);
    expect(live.now.postgresql.callbacks).toEqual({});
    expect(live.outcome.warnings).toEqual([expect.stringContaining('postgresql.callbacks: is ignored in /config')]);
  });

  test('loses only its invalid keys', () => {
    const live = new LiveConfig(
      own(),
      { postgresql: { pg_hba: 5, create_replica_methods: 5, krbsrvname: 'k' } },
      false,
    );
    expect(live.now.postgresql).toMatchObject({ pgHba: undefined, replicaMethods: ['basebackup'], krbsrvname: 'k' });
    expect(live.outcome.warnings).toHaveLength(2);
  });
});

describe('where a value comes from', () => {
  const text =
    'ttl: 77\npasswrod: hunter2\npostgresql:\n  parameters: {work_mem: 8MB}\n  parameters_primary: {jit: off}';
  const shared = { ttl: 5, pause: true, postgresql: { pg_hba: ['a'], parameters: { work_mem: '1MB', fsync: 'on' } } };
  const values = effectiveValues(
    new LiveConfig(own(text, { KORNAK_LOG_LEVEL: 'DEBUG' }), shared).outcome,
    'primary',
    15,
  );

  test.each([
    ['scope', 'batman', 'least.yml line 1 column 1'],
    ['log.level', 'DEBUG', 'environment variable KORNAK_LOG_LEVEL'],
    ['log.type', 'plain', 'default'],
    ['pause', true, '/config'],
    ['ttl', 20, '/config, adjusted'],
    ['postgresql.pg_hba', ['a'], '/config'],
    ['postgresql.parameters.work_mem', '8MB', 'over.yml line 4 column 16'],
    ['postgresql.parameters.jit', 'off', 'over.yml line 5 column 24'],
    ['postgresql.parameters.fsync', 'on', '/config'],
    ['postgresql.parameters.max_connections', '100', 'default'],
    ['postgresql.parameters.port', '5432', 'postgresql.listen'],
    ['postgresql.authentication.superuser.password', '***', 'least.yml line 13 column 37'],
  ])('%s', (key, value, source) => {
    expect(values.filter((each) => each.key === key)).toEqual([{ key, value, source }]);
  });

  test('is reported without secrets, even under a misspelled key', () => {
    expect(JSON.stringify(values)).not.toMatch(/hunter2|secret-/);
  });
});

test('a layer from the state directory cannot name a program', () => {
  const live = new LiveConfig(own(), {}, true);
  const { local, shared } = live.sources.layers;
  live.take({ layers: { local: { ...local, pre_promote: '/tmp/evil' }, shared } });
  expect(live.now.postgresql.prePromote).toBeUndefined();
});
