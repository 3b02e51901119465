import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownCluster, startWriter } from '../../support/cluster-fixtures.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';

test.skipIf(loopDisksRefused() !== undefined)(
  'the synchronous standby takes over when the disk of the leader becomes read-only',
  async () => {
    const dcs = { synchronous_mode: true, kornak: { health_timeout: 5, leader_ttl: 10 } };
    const cluster = await ownCluster({ members: ['a', 'b'], dcs });
    const leader = cluster.member('a');
    const standby = cluster.member('b');
    const disk = new LoopDisk(join(cluster.dir, 'a.img'), leader.dataDir, 'postgres');
    onTestFinished(async () => {
      await leader.killNode();
      disk.dispose();
    });
    leader.start();
    await cluster.primary();
    standby.start();
    await cluster.streaming();
    await cluster.synchronous();
    const writer = await startWriter(cluster);
    await disk.makeReadOnly();
    expect(await cluster.primary(60_000, leader)).toBe(standby);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  },
);
