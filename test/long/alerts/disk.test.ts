import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { expectResolved, nextFiring, quickAlerts, quiet } from '../../support/alert-cluster.ts';
import { LONG_LEASE, startMembers } from '../../support/cluster-fixtures.ts';
import { prepareCluster } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const refused = loopDisksRefused();

test.skipIf(refused !== undefined)(`disk_filling (${refused ?? 'on a loop device'})`, async () => {
  const http = await startHttpReceiver();
  const cluster = await prepareCluster({
    members: ['a'],
    dataDir: 'disk/data',
    dcs: { kornak: LONG_LEASE },
    parameters: { max_wal_size: '32MB', min_wal_size: '32MB' },
    more: () => ({ kornak: { alerts: quickAlerts(http, { disk_used_percent: 85 }) } }),
  });
  const disk = new LoopDisk(join(cluster.dir, 'image'), join(cluster.member('a').dir, 'disk'), 'postgres');
  try {
    const [member] = await startMembers(cluster);
    await quiet(member);
    const firing = nextFiring(http, 'disk_filling', member);
    await disk.fill();
    expect((await firing).summary).toMatch(/disk\/data on \w+ is (9\d|100)% full/);
    disk.unfill();
    await expectResolved(http, await firing);
  } finally {
    http.close();
    await cluster.member('a').abort();
    disk.dispose();
    await cluster.stop();
  }
});
