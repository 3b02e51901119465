import { expect, onTestFinished, test } from 'vitest';
import { BenchCluster } from '../../../bench/cluster.ts';
import { FAULTS } from '../../../bench/failover/faults.ts';
import { once } from '../../../bench/failover/once.ts';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { until } from '../../../src/local/wait.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

test.skipIf(namespacesMissing() !== undefined).for(FAULTS.filter(({ id }) => id === 'leader-cut-off'))(
  'the benchmark counts rows on the new primary, although the replaced one still runs and is asked first',
  async (fault) => {
    const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', hasHosts: true });
    onTestFinished(() => cluster.stop());
    cluster.member('n1').start();
    for (const member of cluster.others(await cluster.primary())) member.start();

    let reconnected: Promise<unknown> | undefined;
    // The network returns only after the replaced primary has stopped itself.
    const repair = () => {
      const old = cluster.member('n1');
      const stopped = until('n1 stops', async () => (await old.isStandby()) !== false, 45_000);
      reconnected = stopped.then(() => cluster.network.setCable(old.host, true));
      return Promise.resolve(performance.now());
    };
    const { lost, acknowledged } = await once(cluster, { ...fault, repair });
    await reconnected;

    const [row] = await (await cluster.healthy()).sql('select count(*) from bench');
    expect(Number(row?.['count']), LOST_COMMIT).toBeGreaterThanOrEqual(acknowledged);
    expect(lost, LOST_COMMIT).toBe(0);
  },
);
