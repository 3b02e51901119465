import { expect, test } from 'vitest';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { backupJson, backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { shopCluster } from '../../support/realistic-database.ts';
import { ctl } from '../../support/restores.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease } from './released-checkout.ts';

test
  .skipIf(!HAS_PGBACKREST || !historyHasRelease('0.2.0'))
  .each(['0.2.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0'] as const)(
  'a replica takes backups and runs drills for the primary, whichever of them runs release %s',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async (version) => {
    const release = kornakAt(await buildRelease(version));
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

test.skipIf(!HAS_PGBACKREST || !historyHasRelease('0.8.0'))(
  'no backup can be kept while a member would delete it',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = kornakAt(await buildRelease('0.8.0'));
    const cluster = await shopCluster({ product: (name) => (name === 'a' ? release : undefined) });
    cluster.startAll();
    await backupsReady(await cluster.healthy());
    const b = cluster.member('b');
    expect(await backupJson(b, 'create', '--keep', 'audit')).toMatchObject({ code: 'KN0153' });
    const edit = await b.ctl('edit-config', '--force', '--set', 'kornak.backup.retention.monthly=12');
    expect(edit.stderr).toContain('would delete kept backups');
    const body = { kornak: { backup: { second: { retention: { yearly: 7 } } } } };
    expect(await b.api('/config', { method: 'PATCH', body })).toMatchObject({ status: 400 });
  },
);
