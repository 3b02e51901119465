import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PATRONI } from '../../support/patroni-member.ts';
import { etcdHost, follow, keepWriting, patroniCluster, replaceAgents } from '../../support/store-migration.ts';

test.skipIf(!existsSync(PATRONI))(
  'a Patroni cluster moves from etcd v2 without a restart or a failed write',
  async () => {
    const cluster = await patroniCluster((it) => ({ etcd: { host: etcdHost(it) } }), {}, ['a', 'b']);
    const primary = await cluster.primary();
    const stopWriting = await keepWriting(cluster, primary);

    await follow(cluster, 'start', primary);
    await replaceAgents(cluster, primary);
    await follow(cluster, 'finish', primary);

    const count = await stopWriting();
    expect(await primary.sql('select count(*)::int from written')).toEqual([{ count }]);
    expect(await cluster.storeValue('leader')).toBe(primary.name);
    expect(JSON.parse((await cluster.storeValue('config')) ?? '')).not.toMatchObject({ pause: true });
  },
);
