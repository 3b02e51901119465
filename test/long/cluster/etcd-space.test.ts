// What a real cluster writes to etcd, and what it does when etcd accepts no writes.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestCluster, until } from '../../support/kornak-cluster.ts';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await prepareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true, failsafe_mode: true } });
  cluster.startAll();
  await cluster.streaming();
  await cluster.synchronous();
});
afterAll(() => cluster.stop());

async function setSpaceAlarm(action: 'ACTIVATE' | 'DEACTIVATE'): Promise<void> {
  const body = JSON.stringify({ action, memberID: '1', alarm: 'NOSPACE' });
  const answer = await fetch(`${cluster.etcd.endpoints[0]}/v3/maintenance/alarm`, { method: 'POST', body });
  expect(answer.ok).toBe(true);
}

test('events are stored in batches, and kornakctl shows them', async () => {
  await until('the bootstrap is shown', async () => (await cluster.ctl('events')).stdout.includes('leader.acquired'));
  expect(await cluster.storeDump()).toMatch(/\/kornak\/events\/\S+ \{"version":1,/);
});

test('while etcd is full the primary keeps running, and afterwards a switchover works', async () => {
  const leader = await cluster.streaming();
  const startedAt = () => leader.sql('select pg_postmaster_start_time()::text');
  const before = await startedAt();
  const writer = new CountingWriter(cluster);
  await writer.start();
  await setSpaceAlarm('ACTIVATE');
  // The second error comes a minute after the first, when every lease would have expired without renewals.
  await until(
    'the error is repeated',
    async () => (await leader.log()).split('ERROR: etcd is full').length > 2,
    120_000,
  );
  await writer.acknowledges();
  expect(await startedAt()).toEqual(before);

  await setSpaceAlarm('DEACTIVATE');
  await until('the recovery is logged', async () => (await leader.log()).includes('etcd accepts writes again'));
  const candidate = leader.name === 'a' ? 'b' : 'a';
  expect(await cluster.ctl('switchover', '--force', '--candidate', candidate)).toMatchObject({ code: 0 });
  expect((await cluster.streaming()).name).toBe(candidate);
  await writer.acknowledges();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
}, 240_000);
