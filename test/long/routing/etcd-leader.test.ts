import { expect, onTestFinished, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { etcdLeader, moveEtcdLeader } from '../../../lab/installed/etcd.ts';
import { until } from '../../../src/local/wait.ts';

const IDENTITY = 'SELECT pg_postmaster_start_time(), pg_is_in_recovery()';

test.skipIf(installedMissing() !== undefined)(
  "the installed cluster moves etcd's leadership from the primary's machine to the asynchronous replica's",
  { timeout: 400_000 },
  async () => {
    const cluster = await InstalledCluster.create();
    onTestFinished(() => cluster.remove());
    const primary = await cluster.primary();
    const before = await primary.sql(IDENTITY);
    await moveEtcdLeader(cluster.nodes, primary);

    await until('the agent reports the move', () => primary.run('grep -r "moved etcd.s leadership" /var/log'), 200_000);

    const leader = await until('etcd has a leader', () => etcdLeader(cluster.nodes));
    expect((await cluster.members(primary)).find(({ name }) => name === leader.name)?.role).toBe('replica');
    expect(await primary.sql(IDENTITY)).toBe(before);
  },
);
