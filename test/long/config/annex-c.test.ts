// Patroni-compatible handling of configuration values, on a real cluster.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';
import { runKornak } from '../../support/run-kornak.ts';

let cluster: TestCluster;
let a: TestMember;
let replica: TestMember;

const SHARED = { max_wal_senders: '5', hot_standby: 'off', port: 5, wal_keep_segments: 4 };
const OWN = {
  max_connections: 500,
  work_mem: 'abc',
  archive_timeout: -5,
  bogus: 1,
  'foo.bar': "it's",
  restore_command: 'false',
};

beforeAll(async () => {
  cluster = await prepareCluster({
    members: ['a', 'r-1.X'],
    dcs: { postgresql: { parameters: SHARED, pg_hba: ['local all b reject'] } },
  });
  a = cluster.member('a');
  replica = cluster.member('r-1.X');
  for (const member of cluster.members)
    await member.edit({
      ttl: 77,
      watchdog: { mode: true },
      postgresql: { parameters: OWN, use_slots: false, recovery_conf: { recovery_end_command: 'x' } },
    });
  await replica.edit({ bootstrap: null, tags: { nofailover: false, failover_priority: 0 } });
  cluster.startAll();
  await cluster.streaming();
});
afterAll(() => cluster.stop());

const file = (member: TestMember, name = 'postgresql.conf'): Promise<string> =>
  readFile(join(member.dataDir, name), 'utf8');
const logs = (text: string) => until(`a says ${text}`, async () => (await a.log()).includes(text));
const set = (parameters: object) => patchConfig(a, { postgresql: { parameters } });
const ttlMs = async (): Promise<unknown> =>
  ((await a.api('/kornak/explain')).json['timers'] as { ttl_ms: number }).ttl_ms;

test('local max_connections: the server runs with 100', async () => {
  expect(await a.show('max_connections')).toBe('100');
});

test.each(['max_connections', 'MAX_connections'])('dynamic %s below the minimum: a warning, and 100', async (name) => {
  const value = name === 'max_connections' ? 10 : 11;
  await set({ [name]: value });
  await logs(`max_connections: ${value}: must be a whole number, at least 25; 100 is used`);
  expect(await file(a)).toContain("max_connections = '100'");
  await set({ [name]: null });
});

test('dynamic max_wal_senders as text: 5', async () => {
  expect([await a.show('max_wal_senders'), await replica.show('max_wal_senders')]).toEqual(['5', '5']);
});

test('dynamic hot_standby and port: a warning, and unchanged', async () => {
  await logs('hot_standby: off: must be on');
  await logs('port: 5: only postgresql.listen and scope set it');
  expect([await a.show('hot_standby'), await a.show('port')]).toEqual(['on', String(a.port)]);
});

test('wal_keep_segments becomes wal_keep_size', async () => {
  expect(await file(a)).toContain("wal_keep_size = '64MB'");
});

test('a non-numeric ttl is rejected, and the current configuration is kept', async () => {
  const { json: before } = await a.api('/config');
  const put = (config: object) =>
    fetch(`${cluster.etcd.endpoints[0]}/v3/kv/put`, {
      method: 'POST',
      body: JSON.stringify({ key: btoa('/service/demo/config'), value: btoa(JSON.stringify(config)) }),
    });
  await put({ ttl: 'abc' });
  await logs('ttl: abc');
  expect([await ttlMs(), await a.show('wal_keep_size')]).toEqual([30_000, '64MB']);
  await put(before);
});

test('local use_slots and ttl are ignored', async () => {
  expect([await ttlMs(), await replica.show('primary_slot_name')]).toEqual([30_000, 'r_1_x']);
});

test('a local pg_hba replaces the dynamic one', async () => {
  expect(await file(a, 'pg_hba.conf')).toContain('local all all scram-sha-256');
  expect(await file(a, 'pg_hba.conf')).not.toContain('reject');
});

test('a null value and an unknown name are dropped, an out-of-range value is clamped, and a quote is doubled', async () => {
  const lines = (await file(a)).split('\n').filter((line) => /^(work_mem|archive_timeout|bogus|foo)/.test(line));
  expect(lines).toEqual(["archive_timeout = '0'", "foo.bar = 'it''s'"]);
});

test('a recovery setting among the parameters replaces recovery_conf', async () => {
  expect([await replica.show('restore_command'), await replica.show('recovery_end_command')]).toEqual(['false', '']);
});

test('the name r-1.X as slot and as application', async () => {
  const rows = await a.sql(
    'select slot_name, application_name from pg_replication_slots join pg_stat_replication on pid = active_pid',
  );
  expect(rows).toEqual([{ slot_name: 'r_1_x', application_name: 'r-1.X' }]);
});

test('max_connections from 120 to 110 and only the replica restarted: it starts with 120, and a restart stays pending', async () => {
  const isPending = (member: TestMember, from: string, to: string) =>
    until(`${member.name} waits for ${to}`, async () =>
      (await member.api('/patroni')).text.includes(`"max_connections": {"old_value": "${from}", "new_value": "${to}"}`),
    );
  const restart = async (member: TestMember) =>
    expect((await member.api('/restart', { method: 'POST' })).status).toBe(200);
  await set({ max_connections: 120 });
  for (const member of [replica, a]) await isPending(member, '100', '120').then(() => restart(member));
  await a.sql('create table raised ()');
  await until('the replica has replayed the change', () => replica.sql('table raised'));
  await set({ max_connections: 110 });
  await isPending(replica, '120', '110');
  await restart(replica);
  expect(await replica.show('max_connections')).toBe('120');
  await isPending(replica, '120', '110');
});

test('a failed initdb: no initialize key, DATA_DIR.failed, exit 1', async () => {
  const failing = await prepareCluster({ members: ['a'] });
  onTestFinished(() => failing.stop());
  const member = failing.member('a');
  await writeFile(join(member.dir, 'initdb'), `#!/bin/sh\ntouch ${member.dataDir}/half\nexit 1\n`, { mode: 0o755 });
  await member.edit({ postgresql: { bin_name: { initdb: `${'../'.repeat(9)}${member.dir}/initdb` } } });
  member.start();
  expect(await member.exited()).toBe(1);
  expect(await readdir(`${member.dataDir}.failed`)).toEqual(['half']);
  expect(await failing.storeDump()).not.toContain('/initialize');
});

test('a missing file and no environment: exit 1', async () => {
  expect(await runKornak(['missing.yml'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('missing.yml: there is no such file') as unknown,
  });
});

test('watchdog.mode on: a warning, and off', async () => {
  await logs('watchdog.mode: true: must be off, automatic or required; off is used');
});

test('nofailover false beside priority 0: a warning, and it may lead', async () => {
  expect(await replica.log()).toContain('WARNING: tags.failover_priority: 0');
  expect((await replica.api('/patroni')).json['tags']).toEqual({ nofailover: false, failover_priority: 0 });
  await cluster.streaming();
  expect((await a.api('/switchover', { method: 'POST', body: { leader: 'a' } })).status).toBe(200);
  expect(await cluster.primary()).toBe(replica);
});
