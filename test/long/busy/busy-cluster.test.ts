// Role changes on a busy cluster. After each, the application writes, no row is lost, and the next failure would be survived.
import { afterAll, beforeEach, expect, test } from 'vitest';
import { BusyLoad, busyOptions } from '../../../lab/busy/busy-load.ts';
import { isInSpreadCheckpoint } from '../../../lab/busy/spread-checkpoint.ts';
import { type Protection, untilProtected } from '../../../lab/cluster/protection.ts';
import type { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { LONG_LEASE, shareCluster, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig, syncKey, waitsFor } from '../../support/sync-cluster.ts';

let cluster: TestCluster;
let load: BusyLoad | undefined;
let writer: CountingWriter;
let primary: TestMember;
let standby: TestMember;

shareCluster(busyOptions({ dcs: { kornak: LONG_LEASE, synchronous_mode: true } }), async (prepared) => {
  cluster = prepared;
  load = new BusyLoad(cluster);
  cluster.startAll();
  await load.start();
});
beforeEach(async ({ onTestFailed }) => {
  onTestFailed(() => load?.stop());
  for (const member of cluster.members) if (!member.isRunning) member.start();
  await load?.ready();
  ({ primary, standby } = await untilProtected(cluster));
  writer = await startWriter(cluster);
});
afterAll(() => load?.stop());

async function recovered(): Promise<Protection> {
  await writer.acknowledges();
  const protection = await untilProtected(cluster);
  await load?.subscriberReceives();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
  return protection;
}

const stillSpreads = (): Promise<boolean> =>
  until('the checkpoint was not hurried', () => isInSpreadCheckpoint((text) => primary.sql(text)));

test('a lost synchronous standby is replaced, and its replacement can take over', async () => {
  await standby.killNode();
  await writer.acknowledges();
  const { standby: replacement } = await untilProtected(cluster);
  await stillSpreads();
  await primary.killNode();
  await writer.acknowledges();
  standby.start();
  expect((await recovered()).primary.name).toBe(replacement.name);
});

test('a standby that returns to a lone primary becomes synchronous', async () => {
  await Promise.all(cluster.others(primary).map((replica) => replica.killNode()));
  await until('the primary continues alone', async () => (await waitsFor(primary)) === '');
  await writer.acknowledges();
  standby.start();
  expect((await recovered()).standby.name).toBe(standby.name);
  await stillSpreads();
});

test('a switchover', async () => {
  expect(await cluster.ctl('switchover', '--candidate', standby.name, '--force')).toMatchObject({ code: 0 });
  expect((await recovered()).primary.name).toBe(standby.name);
});

test('a rolling restart', async () => {
  const startTimes = () =>
    Promise.all(cluster.members.map((member) => member.sql('select pg_postmaster_start_time()::text')));
  const before = await startTimes();
  expect(await cluster.ctl('restart', cluster.scope, '--rolling', '--force')).toMatchObject({ code: 0 });
  await recovered();
  for (const time of await startTimes()) expect(before).not.toContainEqual(time);
});

test('a failover in strict mode while the reports block replay on both replicas', async () => {
  const configure = (member: TestMember, isStrict: boolean, delay: number | null) =>
    patchConfig(member, {
      synchronous_mode_strict: isStrict,
      postgresql: { parameters: { max_standby_streaming_delay: delay } },
    });
  await configure(primary, true, -1);
  const replicas = cluster.others(primary);
  for (const replica of replicas)
    await until('the delay has no limit', async () => (await replica.show('max_standby_streaming_delay')) === '-1');
  await primary.sql('alter table pgbench_accounts add note text');
  for (const replica of replicas)
    await until(
      'replay is blocked',
      async () => (await replica.sql('select from pg_locks where not granted')).length > 0,
    );
  await primary.killNode();
  await configure((await recovered()).primary, false, null);
});

test('a failover in quorum mode', async () => {
  await patchConfig(primary, { synchronous_mode: 'quorum' });
  await until('/sync has a quorum', async () => (await syncKey(cluster))?.quorum === 1);
  await primary.killNode();
  expect((await recovered()).primary.name).not.toBe(primary.name);
});
