import { expect, test } from 'vitest';
import { untilProtected } from '../../../lab/cluster/protection.ts';
import { ownCluster, START_MS_MAX, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';

test("the synchronous standby moves to another site, and takes over when the primary's site is lost", async () => {
  const cluster = await ownCluster({
    dcs: { loop_wait: 1, synchronous_mode: true, synchronous_cross_site: 'prefer_remote', kornak: { leader_ttl: 10 } },
    more: (name) => ({ site: name === 'c' ? 'west' : 'east' }),
  });
  const east = [cluster.member('a'), cluster.member('b')];
  const remote = cluster.member('c');
  for (const member of east) member.start();
  const primary = await cluster.streaming(1, START_MS_MAX);
  await cluster.synchronous();
  remote.start();
  await until(
    'c is the synchronous standby',
    async () => (await untilProtected(cluster)).standby === remote,
    START_MS_MAX,
  );
  const writer = await startWriter(cluster);
  await writer.acknowledges();

  await Promise.all(east.map((member) => member.killNode()));

  expect(await cluster.primary(60_000, primary)).toBe(remote);
  await writer.acknowledges();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
});
