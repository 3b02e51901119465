// Ties the life of a real cluster to vitest, so that a failed test never leaves its cluster to another test or to a retry.
import { afterAll, beforeEach, onTestFinished } from 'vitest';
import { CountingWriter } from '../../lab/writer/counting-writer.ts';
import { type ClusterOptions, prepareCluster, type TestCluster, type TestMember, until } from './kornak-cluster.ts';

/** For tests that do not wait for the leader lease to expire: a busy machine must not cause a failover. */
export const LONG_LEASE = { leader_ttl: 20 } as const;
/** initdb and the clones take many times longer on a busy machine. */
export const START_MS_MAX = 120_000;

/** A cluster for the current test only. No agent is running yet. */
export async function ownCluster(options: ClusterOptions): Promise<TestCluster> {
  const cluster = await prepareCluster(options);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await cluster.lastWords());
    await cluster.stop();
  });
  return cluster;
}

/**
 * One cluster for the tests of a file or `describe` block. `start` is called with each new cluster: before the first test,
 * and again after a test has failed. Every test must therefore pass on a new cluster, and leave a healthy one behind.
 */
export function shareCluster(options: ClusterOptions, start: (cluster: TestCluster) => Promise<unknown>): void {
  let cluster: TestCluster | undefined;
  const discard = async (): Promise<void> => {
    const used = cluster;
    cluster = undefined;
    await used?.stop();
  };
  beforeEach(async ({ onTestFailed }) => {
    onTestFailed(async () => {
      console.error(await cluster?.lastWords());
      await discard();
    });
    if (cluster !== undefined) return;
    cluster = await prepareCluster(options);
    await start(cluster);
  });
  afterAll(discard);
}

/** Starts every member and waits until the leader reports all replicas as streaming. Returns the leader, then the replicas. */
export async function startMembers(cluster: TestCluster): Promise<readonly [TestMember, ...TestMember[]]> {
  cluster.startAll();
  const leader = await cluster.streaming(cluster.members.length - 1, START_MS_MAX);
  await until('the leader reports every replica as streaming', async () => {
    const { text } = await leader.api('/cluster');
    const streaming = text.match(/"state": "streaming"/g) ?? [];
    return text.includes('"state": "running"') && streaming.length === cluster.members.length - 1;
  });
  return [leader, ...cluster.others(leader)];
}

/** `startMembers` for a cluster of two. */
export async function startPair(cluster: TestCluster): Promise<{ leader: TestMember; replica: TestMember }> {
  const [leader, replica] = await startMembers(cluster);
  if (replica === undefined) throw new Error('the cluster has only one member');
  return { leader, replica };
}

/** A writer that stops when the current test ends. */
export async function startWriter(cluster: TestCluster): Promise<CountingWriter> {
  const writer = new CountingWriter(cluster);
  onTestFinished(() => writer.stop());
  await writer.start();
  return writer;
}
