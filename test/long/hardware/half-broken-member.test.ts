import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readAllKeys } from '../../../lab/etcd/queries.ts';
import { flipBit, tablePage } from '../../../lab/hardware/bit-flips.ts';
import { hardwareMissing } from '../../../lab/hardware/hardware.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { holdsWithin } from '../../../src/local/wait.ts';
import { startWriter } from '../../support/cluster-fixtures.ts';
import { shareHardware } from '../../support/hardware-cluster.ts';
import { until } from '../../support/kornak-cluster.ts';
import { waitsFor } from '../../support/sync-cluster.ts';

describe.skipIf(hardwareMissing() !== undefined).each(['on', 'quorum'] as const)('synchronous_mode %s', (mode) => {
  const healthy = shareHardware(mode, { kornak: { leader_ttl: 8 } });

  test('a primary whose disk fills while it has no synchronous standby hands over', async () => {
    const { cluster, hardware, primary, standby, third } = await healthy();
    const writer = await startWriter(cluster);
    for (const member of [standby, third]) member.signal('SIGTERM');
    await Promise.all([standby.exited(), third.exited()]);
    await until('commits wait for no standby', async () => (await waitsFor(primary)) === '');
    await hardware.disk(primary).fillCompletely();
    await hardware.boot(standby, third);
    await cluster.primary(60_000, primary);
    await writer.acknowledges();
    hardware.disk(primary).unfill();
    await healthy();
    expect(await writer.lost()).toEqual([]);
  });

  if (mode === 'on')
    test('a checksum failure is reported after a power cut and a rewind, until the member is reinitialized', async () => {
      const { cluster, hardware, primary, standby } = await healthy();
      const isReported = async (): Promise<boolean> => (await standby.ctl('doctor')).stdout.includes('wrong checksum');
      // A new index is written without passing through shared buffers, so its first use reads the disk.
      await primary.sql('create table cold as select 1 as n; create index damaged on cold (n); checkpoint');
      await flipBit(primary, await tablePage(primary, 'damaged', 1));
      await expect(primary.sql('set enable_seqscan = off; select from cold where n = 1')).rejects.toThrow(
        'invalid page',
      );
      await until('doctor reports the page', isReported);
      await hardware.cutPower(primary);
      await cluster.primary(60_000, primary);
      await hardware.boot(primary);
      await healthy();
      await until('doctor still reports the page', isReported);
      expect(await standby.ctl('reinit', cluster.scope, primary.name, '--force', '--wait')).toMatchObject({ code: 0 });
      await healthy();
      expect(await isReported()).toBe(false);
    });

  test('a rewound member that boots while there is no leader follows the one that is elected later', async () => {
    const { cluster, hardware, primary, standby, third } = await healthy();
    const writer = await startWriter(cluster);
    await hardware.cutPower(primary);
    await writer.acknowledges();
    await hardware.boot(primary);
    const marker = join(`${primary.dataDir}.kornak`, 'unfinished');
    expect(await holdsWithin(() => existsSync(marker), 60_000)).toBe(true);
    expect(await holdsWithin(() => !existsSync(marker), 60_000)).toBe(true);
    primary.signal('SIGSTOP');
    await runChecked(['sync', '-f', primary.dataDir]);
    await hardware.cutPower(...cluster.members);
    await hardware.bootWithoutAgent(...cluster.members);
    await until('the leader lock has expired', async () => {
      const keys = (await readAllKeys(cluster.etcd)).map(({ key }) => key);
      return keys.length > 0 && !keys.includes(cluster.keyPath('leader'));
    });
    const logged = (await primary.log()).length;
    await hardware.boot(primary);
    await until('it starts alone', async () => (await primary.log()).includes('without an upstream', logged));
    await hardware.boot(standby, third);
    await healthy();
    await writer.acknowledges();
    expect(await writer.lost()).toEqual([]);
  });
});
