import { readFile } from 'node:fs/promises';
import { afterAll, expect, test } from 'vitest';
import type { EtcdCluster } from '../../../src/local/etcd/etcd-cluster.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE, shareCluster } from '../../support/cluster-fixtures.ts';
import { type TestCluster, until } from '../../support/kornak-cluster.ts';
import {
  APPLICATION,
  authorityDir,
  certificatesInUse,
  ctlWithInput,
  passwordsOf,
  reconnectReplicas,
  startSecure,
  underLoad,
  useCurrentPassword,
} from '../../support/secure-cluster.ts';

let cluster: TestCluster;
let etcd: EtcdCluster | undefined;

shareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true, kornak: LONG_LEASE } }, async (started) => {
  await etcd?.stop();
  cluster = started;
  etcd = await startSecure(cluster);
});
afterAll(() => etcd?.stop());

test('rotating every password and certificate under load fails no transaction and causes no failover', async () => {
  const leader = await cluster.primary();
  const a = cluster.member('a');
  const { user, password } = APPLICATION;
  expect(await cluster.ctl('database', 'create', user, '--force')).toMatchObject({ code: 0 });
  const create = ['user', 'create', user, `--database=${user}`, '--access=owner', '--password-stdin', '--force'];
  expect(await ctlWithInput(a, `${password}\n`, ...create)).toMatchObject({ code: 0 });
  const client = newClient({ ...leader.target, user, password }, { database: user, connectionTimeoutMillis: 10_000 });
  await client.connect();
  await client.query('create table orders (id serial)');
  await client.end();

  const starts = () =>
    Promise.all(cluster.members.map((member) => member.sql('select pg_postmaster_start_time(), pg_is_in_recovery()')));
  const certificates = () => certificatesInUse(cluster, etcd ?? cluster.etcd);
  const before = { starts: await starts(), passwords: await passwordsOf(a), certificates: await certificates() };
  await underLoad(leader, async () => {
    expect(await cluster.ctl('secrets', 'rotate', '--force')).toMatchObject({ code: 0 });
    expect(await cluster.ctl('tls', 'renew', '--all', '--dir', authorityDir(cluster), '--force')).toMatchObject({
      code: 0,
    });
  });

  await expect(leader.sql('select 1')).rejects.toMatchObject({ code: '28P01' });
  await useCurrentPassword(cluster);
  const passwords = await passwordsOf(a);
  expect(await passwordsOf(cluster.member('b'))).toEqual(passwords);
  expect(new Set([...passwords, ...before.passwords]).size).toBe(6);
  expect((await certificates()).filter((each) => each === undefined || before.certificates.includes(each))).toEqual([]);
  expect(await starts()).toEqual(before.starts);
  await reconnectReplicas(cluster, leader);
  expect(await cluster.ctl('tls', 'status')).toMatchObject({ code: 0 });
  expect((await cluster.ctl('tls', 'renew', '--dir', authorityDir(cluster))).stdout).toContain('Not changed');
  for (const member of cluster.members) {
    const logs = (await member.log()) + (await readFile(`${member.dataDir}.kornak/postgres.log`, 'utf8'));
    for (const secret of [...passwords, password, 'SCRAM-SHA-256$', 'PRIVATE KEY']) expect(logs).not.toContain(secret);
  }
});

test('a certificate that PostgreSQL has not loaded fails the renewal, and the status names it', async () => {
  const a = cluster.member('a');
  const renew = (...args: string[]) => cluster.ctl('tls', 'renew', '--dir', authorityDir(cluster), '--force', ...args);
  // PostgreSQL keeps its old certificate if a reload cannot read one of the other TLS files.
  await a.sql(`alter system set ssl_crl_file = 'missing.crl'`);

  const failed = await renew('--all');
  expect(failed.code).toBe(1);
  expect(failed.stderr).toContain('KN0771');
  const status = await cluster.ctl('tls', 'status', '--json');
  expect(status.code).toBe(1);
  expect(JSON.parse(status.stdout).filter((row) => row.status !== 'ok')).toMatchObject([
    { host: 'a', services: ['postgresql'], status: 'the server has not loaded it' },
  ]);

  await a.sql('alter system reset ssl_crl_file');
  expect(await renew()).toMatchObject({ code: 0 });
  expect(await cluster.ctl('tls', 'status')).toMatchObject({ code: 0 });
});

test('tune applies its proposal once, and names the file that overrides a value', async () => {
  const args = ['tune', '--memory=1GB', '--cores=2', '--storage=ssd', '--apply', '--force'];
  await cluster.ctl('edit-config', '--set=kornak.disk.reserve=16MB', '--force');
  const first = await cluster.ctl(...args);
  expect(first).toMatchObject({ code: 0 });
  expect(first.stdout).toMatch(/effective_cache_size +\| 4GB +\| 768MB +\| reload +\| 75% of RAM/);
  expect(first.stdout).toMatch(/temp_file_limit +\| -1 /);
  expect(first.stdout).not.toContain('kornak.disk.reserve');
  expect(first.stderr).toMatch(new RegExp(`shared_buffers.*${cluster.member('b').file}`));
  for (const member of cluster.members)
    await until('the setting is in effect', async () => (await member.show('effective_cache_size')) === '768MB');
  expect((await cluster.ctl(...args)).stderr).toContain('Not changed');
});
