import { expect, test } from 'vitest';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { backupJson, backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { shopCluster } from '../../support/realistic-database.ts';
import { ctl } from '../../support/restores.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

test.skipIf(!HAS_PGBACKREST || !historyHasRelease(PREVIOUS_RELEASE))(
  'a replica takes backups and runs drills for the primary, whichever of them runs the previous release',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = kornakAt(await buildRelease(PREVIOUS_RELEASE));
    const cluster = await shopCluster({ product: (name) => (name === 'a' ? release : undefined) });
    const expectWorkOnReplica = async (): Promise<void> => {
      const primary = await cluster.healthy();
      await backupsReady(primary);
      for (const command of ['create', 'drill'])
        expect(await backupJson(primary, command)).toMatchObject({
          ok: true,
          member: cluster.others(primary)[0]?.name,
        });
    };
    cluster.startAll();

    await expectWorkOnReplica();
    await ctl(cluster.member('b'), 'switchover', '--force');
    await expectWorkOnReplica();
  },
);
