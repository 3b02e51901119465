import { afterAll, beforeAll, expect, test } from 'vitest';
import { argumentsOf } from '../../../src/local/process/processes.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

let cluster: TestCluster;
let primary: TestMember;

function hostPid(): number | undefined {
  return primary.processes().jobs.find(({ pid }) => argumentsOf(pid).some((it) => it.endsWith('features.js')))?.pid;
}

beforeAll(async () => {
  cluster = await prepareCluster({ members: ['a', 'b'] });
  cluster.startAll();
  primary = await cluster.healthy();
});
afterAll(() => cluster.stop());

test('the host starts only when a feature is used', async () => {
  expect(hostPid()).toBeUndefined();
  expect((await primary.api('/metrics')).text).not.toContain('kornak_feature_host_up');
  expect(await primary.api('/kornak/monitor/tasks')).toMatchObject({ status: 200, text: '[]' });
  expect((await primary.api('/metrics')).text).toMatch(/^kornak_feature_host_up\{.*\} 1$/m);
});

test('a host that hangs or is killed fails no health check and causes no failover', async () => {
  await primary.api('/kornak/monitor/tasks');
  const term = await cluster.storeValue('kornak/reign');
  const first = await until('the host runs', hostPid);
  process.kill(first, 'SIGSTOP');
  const hung = primary.api('/kornak/monitor/tasks');
  const statuses = new Set<number>();
  for (let check = 0; check < 50; check += 1) statuses.add((await primary.api('/primary')).status);
  process.kill(first, 'SIGKILL');
  expect((await hung).json).toMatchObject({ code: 'KN0001' });
  await until('a new host answers', async () => {
    statuses.add((await primary.api('/primary')).status);
    return (await primary.api('/kornak/monitor/tasks')).status === 200;
  });
  expect([...statuses]).toEqual([200]);
  expect(await cluster.storeValue('kornak/reign')).toBe(term);
});

test('invalid feature settings are refused before they reach etcd', async () => {
  const response = await primary.api('/config', { method: 'PATCH', body: { kornak: { backup: 'nightly' } } });
  expect(response.status).toBe(400);
  expect(await cluster.storeValue('config')).not.toContain('nightly');
});
