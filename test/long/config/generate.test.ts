// Generated configurations, and adopting a server with one.
import { execFileSync } from 'node:child_process';
import { appendFile, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { PASSWORDS, prepareCluster, until } from '../../support/kornak-cluster.ts';
import { pgCtl } from '../../support/pg-ctl.ts';
import { runKornak } from '../../support/run-kornak.ts';

test('the sample is refused until it is filled in, and then printed without its secrets', async () => {
  const env = { PATRONI_ETCD3_HOST: '127.0.0.1:1', KORNAK_SCOPE: 'mine', PATRONI_POSTGRESQL_DATA_DIR: '/no/data' };
  const { stdout: sample } = await runKornak(['--generate-sample-config'], env);
  expect(Object.keys(parse(sample) as object)).toEqual([
    'scope',
    'name',
    'log',
    'restapi',
    'etcd3',
    'bootstrap',
    'postgresql',
    'tags',
  ]);
  const validate = (text: string) =>
    runKornak(['--validate-config', '-i', '-p', 'not-there.yml'], { PATRONI_CONFIGURATION: text });
  expect(await validate(sample)).toMatchObject({ code: 1, stdout: '' });
  const filled = await validate(sample.replaceAll('#FIXME:', 'localhost:').replaceAll('#FIXME', 'hunter2'));
  expect(filled.code).toBe(0);
  expect(parse(filled.stdout)).toMatchObject({
    scope: 'mine',
    bootstrap: { dcs: { postgresql: { parameters: { wal_keep_size: '128MB' } } } },
  });
  expect(filled.stdout + filled.stderr).not.toContain('hunter2');
});

test('a usage error exits with 2, and an unreachable server with 1', async () => {
  expect((await runKornak(['--generate-config', '--validate-config'])).code).toBe(2);
  const { code, stderr } = await runKornak(['--generate-config', '--dsn', 'postgres://u:hunter2@127.0.0.1:1/db']);
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/^error KN1005: .*connect ECONNREFUSED 127\.0\.0\.1:1\n {2}hint: .*\n$/),
  ]);
});

test('a manually configured server is adopted without a restart and keeps its settings and slots', async () => {
  const cluster = await prepareCluster({ members: ['a', 'b'] });
  onTestFinished(() => cluster.stop());
  const a = cluster.member('a');
  const b = cluster.member('b');
  const [program, ...args] = [
    ...AS_POSTGRES,
    '/usr/lib/postgresql/15/bin/initdb',
    '-NA',
    'trust',
    '-U',
    'postgres',
    a.dataDir,
  ];
  execFileSync(program, args, { cwd: '/' });
  await appendFile(
    join(a.dataDir, 'postgresql.conf'),
    `port = ${a.port}\nunix_socket_directories = ''\nstatement_timeout = 1h # ours\n`,
  );
  await pgCtl(a, 'start');
  await a.sql(`alter role postgres password '${PASSWORDS.superuser}'; create role replicator replication login`);
  await a.sql("select pg_create_physical_replication_slot('early', true)");
  const started = await a.sql('select pg_postmaster_start_time()');
  const generate = () =>
    runKornak(['--generate-config', '--dsn', `host=127.0.0.1 port=${a.port} user=postgres`, a.file], {
      PATRONI_SCOPE: 'demo',
      PATRONI_NAME: 'a',
      PATRONI_ETCD3_URL: cluster.etcd.endpoints[0],
      PATRONI_RESTAPI_LISTEN: `127.0.0.1:${a.apiPort}`,
      PATRONI_RESTAPI_CONNECT_ADDRESS: `127.0.0.1:${a.apiPort}`,
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: `127.0.0.1:${a.port}`,
      PATRONI_REPLICATION_USERNAME: 'replicator',
      PATRONI_REPLICATION_PASSWORD: PASSWORDS.replication,
    });
  expect((await generate()).stderr).toContain('already exists');
  await rm(a.file);
  expect(await generate()).toEqual({ code: 0, stdout: '', stderr: '' });
  expect((await stat(a.file)).mode & 0o777).toBe(0o600);
  expect(parse(await readFile(a.file, 'utf8'))).toMatchObject({
    bootstrap: { dcs: { ignore_slots: [{ name: 'early' }] } },
  });
  await a.sql("select pg_create_physical_replication_slot('late')");
  a.start();
  expect(await until('it leads', async () => (await a.api('/primary')).status === 200).catch(() => a.log())).toBe(true);
  b.start();
  await cluster.streaming();
  expect(await a.sql('select pg_postmaster_start_time()'), await a.log()).toEqual(started);
  expect((await a.api('/config')).json).toMatchObject({ postgresql: { parameters: { statement_timeout: '1h' } } });
  expect(await readFile(join(a.dataDir, 'postgresql.base.conf'), 'utf8')).toContain('# ours');
  await a.sql("select pg_create_physical_replication_slot('stray')");
  const slots = async () =>
    (await a.sql('select slot_name from pg_replication_slots order by 1')).map(({ slot_name }) => slot_name);
  await expect.poll(slots, { timeout: 30_000 }).toEqual(['b', 'early', 'late']);
});
