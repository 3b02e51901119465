// Each test stores the passwords with `secrets stage`, which stops a rotation at a known point.
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { apiClient } from '../../../src/api/client.ts';
import { load } from '../../../src/config/load.ts';
import type { EtcdCluster } from '../../../src/local/etcd/etcd-cluster.ts';
import { LONG_LEASE, shareCluster } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import {
  passwordsOf,
  reconnectReplicas,
  settled,
  startSecure,
  useCurrentPassword,
  writeOwned,
} from '../../support/secure-cluster.ts';

let cluster: TestCluster;
let etcd: EtcdCluster | undefined;

shareCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } }, async (started) => {
  await etcd?.stop();
  cluster = started;
  etcd = await startSecure(cluster);
});
afterAll(() => etcd?.stop());

async function stage(id: string, members = cluster.members) {
  const leader = await settled(cluster);
  const [replica = leader] = cluster.others(leader);
  const passwords = { superuser: `${id} су'пер"\\:#`, replication: `${id} ре:пли\\ка`, rewind: `${id}-rewind` };
  const rotation = { version: 1, id, scope: cluster.scope, members: ['a', 'b'], passwords };
  const file = await writeOwned(leader, 'rotation.json', JSON.stringify(rotation));
  for (const member of members) expect(await member.ctl('secrets', 'stage', file)).toMatchObject({ code: 0 });
  return { leader, replica, passwords: Object.values(passwords) };
}

/** The request after which kornakctl is assumed to have been interrupted. */
async function commit(leader: TestMember, id: string): Promise<void> {
  const { config } = await load([leader.file], {});
  const url = `https://127.0.0.1:${leader.apiPort}/kornak/admin/rotation/${id}/commit`;
  expect(await apiClient({ ...config?.ctl })({ method: 'POST', url, budgetMs: 60_000 })).toMatchObject({ status: 200 });
}

async function expectComplete(leader: TestMember, passwords: readonly string[]): Promise<void> {
  await until(
    'the rotation can be resumed',
    async () => (await leader.ctl('secrets', 'rotate', '--resume', '--force')).code === 0,
    60_000,
  );
  for (const member of cluster.members) expect(await passwordsOf(member)).toEqual(passwords);
  await useCurrentPassword(cluster);
  await reconnectReplicas(cluster, await settled(cluster));
  expect((await leader.ctl('secrets', 'rotate', '--resume')).stdout).toContain('Not changed');
}

test('a replica switches by itself if kornakctl ends after the primary has changed the passwords', async () => {
  const { leader, replica, passwords } = await stage('00000001');
  await commit(leader, '00000001');
  await until('the replica has switched', async () => (await passwordsOf(replica)).join() === passwords.join());
  expect((await leader.ctl('secrets', 'rotate', '--abort', '--force')).stderr).toContain('KN0754');
  await expectComplete(leader, passwords);
});

test('a member that went down during a rotation catches up when it is resumed', async () => {
  const { leader, replica, passwords } = await stage('00000002');
  await replica.killNode();
  await commit(leader, '00000002');
  expect((await leader.ctl('secrets', 'rotate', '--force')).stderr).toMatch(
    new RegExp(`KN0751.*not yet in use on ${replica.name}`),
  );
  replica.start();
  await expectComplete(leader, passwords);
});

test('secrets activate repairs an agent that was down while its server replayed the change', async () => {
  const { leader, replica, passwords } = await stage('00000003');
  await replica.killAgent();
  await commit(leader, '00000003');
  await until('the server refuses the old password', async () => (await replica.isStandby()) === undefined);
  expect(await replica.ctl('secrets', 'activate', '--force')).toMatchObject({ code: 0 });
  replica.start();
  await expectComplete(leader, passwords);
});

test('a rotation that reached only some members is started again, and given passwords are set once', async () => {
  const { leader } = await stage('00000004', [cluster.member('b')]);
  const dir = await mkdtemp(join(cluster.dir, 'new-'));
  const passwords = ['superuser', 'replication', 'rewind'];
  for (const role of passwords) await writeFile(join(dir, `${role}.password`), `${role}\n`);
  expect(await leader.ctl('secrets', 'rotate', '--from', dir, '--force')).toMatchObject({ code: 0 });
  expect((await leader.ctl('secrets', 'rotate', '--from', dir)).stdout).toContain('Not changed');
  await expectComplete(leader, passwords);
});

test('no rotation begins while a member is down', async () => {
  const leader = await settled(cluster);
  const [replica = leader] = cluster.others(leader);
  const before = await passwordsOf(leader);
  await replica.shutDown();
  expect((await leader.ctl('secrets', 'rotate', '--force')).stderr).toMatch(new RegExp(`KN0750.*${replica.name}`));
  expect(await passwordsOf(leader)).toEqual(before);
});
