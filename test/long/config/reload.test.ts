// Configuration reloads in a running agent, and the files that it keeps.
import { appendFile, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts } from '../../../src/local/network/ports.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

let cluster: TestCluster;
let a: TestMember;
let b: TestMember;

beforeAll(async () => {
  const byRole = {
    parameters_primary: { work_mem: '7MB' },
    parameters_replica: { work_mem: '9MB' },
    pg_ident_primary: ['map x y'],
  };
  cluster = await prepareCluster({ members: ['a', 'b'], dcs: { postgresql: byRole } });
  a = cluster.member('a');
  b = cluster.member('b');
  for (const member of [a, b]) await member.edit({ postgresql: { config_base_name: 'main' } });
  await b.edit({ bootstrap: null, postgresql: { config_dir: b.dir } });
  cluster.startAll();
  await cluster.streaming();
});
afterAll(() => cluster.stop());

async function reloaded(member: TestMember, patch: Readonly<Record<string, unknown>>): Promise<void> {
  await member.edit(patch);
  expect((await member.api('/reload', { method: 'POST' })).status).toBe(202);
}

const holds = (path: string, text: string) =>
  until(`${path} holds ${text}`, async () => (await readFile(path, 'utf8')).includes(text));

test('files have the same names and modes as with Patroni', async () => {
  await holds(join(b.dataDir, 'patroni.dynamic.json'), 'parameters_primary');
  const paths = [
    join(a.dataDir, 'main.conf'),
    join(a.dataDir, 'main.base.conf.backup'),
    `${b.dataDir}.kornak/pgpass`,
    join(b.dir, 'main.conf'),
  ];
  const modes = await Promise.all(paths.map(async (path) => (await stat(path)).mode & 0o777));
  expect(modes).toEqual([0o600, 0o600, 0o600, 0o644]);
});

test('custom_conf is included, and manual edits to the generated file are backed up', async () => {
  await writeFile(join(a.dir, 'custom.conf'), "temp_buffers = '11MB'\n");
  await appendFile(join(a.dataDir, 'main.conf'), '# by hand\n');
  await reloaded(a, { postgresql: { custom_conf: join(a.dir, 'custom.conf'), proxy_address: '127.0.0.1:6432' } });
  await until('it is included', async () => (await a.show('temp_buffers')) === '11MB', 60_000);
  const replaced = `${a.dataDir}.kornak/replaced`;
  const kept = await readdir(replaced);
  expect(kept).toHaveLength(1);
  await holds(join(replaced, kept[0] ?? ''), '# by hand');
  expect(await cluster.storeDump()).toContain('"proxy_url":"postgres://127.0.0.1:6432/postgres"');
});

test('a reload with an error changes nothing; a valid one applies log and API settings and reports those that need a restart', async () => {
  const change = { namespace: 'other', tags: { zone: 'x' }, log: { dir: a.dir, type: 'json' } };
  await reloaded(a, { ...change, restapi: { certfile: a.file, server_tokens: 'ProductOnly' } });
  await holds(a.logFile, 'code=KN1201');
  expect((await a.api('/patroni')).json['tags']).toBeUndefined();
  await reloaded(a, { restapi: { certfile: null } });
  await holds(join(a.dir, 'patroni.log'), '"message":"these changes require a restart of the agent: namespace"');
  await a.edit({ namespace: null });
  expect((await fetch(`http://127.0.0.1:${a.apiPort}/`)).headers.get('server')).toBe('Patroni');
  await until('the tag is published', async () => (await a.api('/patroni')).text.includes('"zone"'));
});

test('a secret in the dynamic configuration is used, never shown, and outlives a GET and a PUT', async () => {
  const edited = await cluster.ctl('edit-config', '--force', '-p', 'application_name=password=hunter2');
  await until('it is used', async () => (await b.show('application_name')) === 'password=hunter2');
  const shown = await a.api('/config');
  const put = await a.api('/config', { method: 'PUT', body: { ...shown.json, max_timelines_history: 9 } });
  const effective = await cluster.ctl('show-config', '--effective', '--member', 'b');
  expect(effective.stdout).toMatch(/^postgresql\.parameters\.work_mem: "9MB" +# \/config$/m);
  expect(effective.stdout).toMatch(/^name: "b" +# .*kornak\.yml line 3/m);
  const told = [edited, shown, put, effective, await cluster.ctl('show-config')].map((each) => JSON.stringify(each));
  for (const text of told) expect(text).toContain('password=***');
  expect([...told, await b.log()].join('')).not.toMatch(/hunter2|s3cret/);
  expect(await cluster.storeDump()).toMatch(/password=hunter2.*"max_timelines_history":9/);
});

test('role-specific settings follow the role', async () => {
  expect([await a.show('work_mem'), await b.show('work_mem')]).toEqual(['7MB', '9MB']);
  expect((await a.api('/switchover', { method: 'POST', body: { leader: 'a' } })).status).toBe(200);
  await cluster.primary(30_000, a);
  expect([await b.show('work_mem'), await b.sql('select map_name from pg_ident_file_mappings')]).toEqual([
    '7MB',
    [{ map_name: 'map' }],
  ]);
  await until('the former primary has those of a replica', async () => (await a.show('work_mem')) === '9MB');
});

test('another port waits for a restart, and is published with it', async () => {
  const [port = 0] = await freePorts(1);
  await cluster.streaming();
  await reloaded(a, { postgresql: { listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${port}` } });
  await until('it is pending', async () => (await a.api('/patroni')).text.includes(`"new_value": "${port}"`), 60_000);
  expect(await cluster.storeDump()).not.toContain(`127.0.0.1:${port}/`);
  expect((await a.api('/restart', { method: 'POST' })).status).toBe(200);
  await until('it is published', async () => (await cluster.storeDump()).includes(`127.0.0.1:${port}/`));
  await until('it serves there', async () => (await a.api('/replica')).status === 200);
});

test('a dynamic configuration that etcd has lost is restored from a data directory', async () => {
  await patchConfig(b, { loop_wait: 7 });
  await holds(join(b.dataDir, 'patroni.dynamic.json'), '"loop_wait":7');
  for (const member of [a, b]) {
    member.signal('SIGTERM');
    await member.exited();
  }
  await fetch(`${cluster.etcd.endpoints[0]}/v3/kv/deleterange`, {
    method: 'POST',
    body: JSON.stringify({ key: btoa('/service/demo/config') }),
  });
  b.start();
  await until('it is back', async () => (await b.api('/config')).json['loop_wait'] === 7);
});
