import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { currentRevision, keyHistory } from '../../../lab/etcd/queries.ts';
import { decodeSync } from '../../../src/core/layout/sync-key.ts';
import { UPDATE_MARKER } from '../../../src/postgres/observe/fitness/update-marker.ts';
import { MARK_UPDATE } from '../../../src/setup/update/turn.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { LONG_LEASE, ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig, retag, syncKey } from '../../support/sync-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

async function votersOf(cluster: TestCluster): Promise<readonly string[]> {
  return (await syncKey(cluster))?.sync_standby?.split(',') ?? [];
}

/** Waits until both replicas stream and /sync lists `count` of them. Returns a listed one and the other. */
async function settledReplicas(cluster: TestCluster, count: number): Promise<readonly [TestMember, TestMember]> {
  const leader = await cluster.streaming();
  await until(`/sync lists ${count}`, async () => (await votersOf(cluster)).length === count);
  const voter = cluster.member((await votersOf(cluster))[0] ?? '');
  return [voter, cluster.others(leader).find((member) => member !== voter) ?? voter];
}

test('planned work never empties /sync while a spare replica streams', async () => {
  const cluster = await ownCluster({ dcs: { loop_wait: 5, synchronous_mode: true, kornak: LONG_LEASE } });
  await startMembers(cluster);
  const writer = await startWriter(cluster);
  const ctl = async (command: string, ...args: string[]): Promise<void> =>
    expect(await cluster.ctl(command, cluster.scope, ...args, '--force')).toMatchObject({ code: 0 });

  async function check(what: string, work: (voter: TestMember, spare: TestMember) => Promise<void>, count = 1) {
    const replicas = await settledReplicas(cluster, count);
    const revision = await currentRevision(cluster.etcd);
    await work(...replicas);
    await settledReplicas(cluster, count);
    await writer.acknowledges();
    const changes = await keyHistory(cluster.etcd, `/service/${cluster.scope}/sync`, revision);
    const history = changes.map(({ value }) => decodeSync(value ?? '').value.voters.join());
    expect.soft(history.length, what).toBeGreaterThan(0);
    expect.soft(history, what).not.toContain('');
  }

  await check('rolling restart', () => ctl('restart', '--rolling'));
  await check('restart of both replicas', () => ctl('restart', '--role', 'replica'));
  await check('reinit', (voter) => ctl('reinit', voter.name, '--wait'));
  await check('switchover to the asynchronous replica', async (_, spare) => {
    await ctl('switchover', '--candidate', spare.name);
    expect(await cluster.streaming()).toBe(spare);
  });
  await check('shutdown', async (voter) => {
    voter.signal('SIGTERM');
    await voter.exited();
    voter.start();
  });
  await check('higher sync_priority', async (_, spare) => {
    await retag(spare, { sync_priority: 2 });
    await until('it is synchronous', async () => (await votersOf(cluster)).includes(spare.name));
  });
  await patchConfig(await cluster.streaming(), { synchronous_mode: 'quorum' });
  await check('rolling restart in quorum mode', () => ctl('restart', '--rolling'), 2);
  await writer.stop();
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test.runIf(process.getuid?.() === 0)(
  'a standby stays out of /sync from its update to its restart, unless it is needed',
  async () => {
    const cluster = await ownCluster({ dcs: { loop_wait: 2, synchronous_mode: true, kornak: LONG_LEASE } });
    onTestFinished(() => rm(UPDATE_MARKER, { force: true }));
    await startMembers(cluster);
    const writer = await startWriter(cluster);
    const [voter, spare] = await settledReplicas(cluster, 1);
    const only = ({ name }: TestMember) =>
      until(`/sync lists only ${name}`, async () => (await votersOf(cluster)).join() === name);
    const update = async (): Promise<void> => {
      const context = { deadline: deadlineIn(PROCESS_CLOCK, 10_000), progress: () => undefined };
      await MARK_UPDATE.run({ dataDir: voter.dataDir, isUpdating: true }, context);
      await only(spare);
    };
    await update();
    await patchConfig(await cluster.streaming(), { synchronous_mode: 'quorum' });
    expect(await cluster.ctl('restart', cluster.scope, voter.name, '--force')).toMatchObject({ code: 0 });
    await settledReplicas(cluster, 2);
    await update();
    await spare.killNode();
    await only(voter);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost(), LOST_COMMIT).toEqual([]);
  },
);
