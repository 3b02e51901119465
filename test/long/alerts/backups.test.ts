import { expect, onTestFinished, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { expectResolved, nextFiring, quickAlerts } from '../../support/alert-cluster.ts';
import { backupJson, backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

test.skipIf(!HAS_PGBACKREST)('backup_too_old and drill_failed', async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const cluster = await ownCluster({
    members: ['a'],
    dcs: { kornak: LONG_LEASE },
    more: () => ({ kornak: { alerts: quickAlerts(http, { delay: 0 }) } }),
  });
  await bootstrapWithBackups(cluster, { drill: { amcheck: false, sql: 'select count(*) > 0 from orders' } });
  const missing = nextFiring(http, 'backup_too_old');
  const [member] = await startMembers(cluster);
  await backupsReady(member);
  await member.ctl('edit-config', '--force', '-s', 'kornak.alerts.backup_age=1');
  expect((await missing).summary).toContain('no usable backup');
  await member.ctl('edit-config', '--force', '-s', 'kornak.alerts.backup_age=26h');
  const { backup } = await backupJson(member, 'create');
  await expectResolved(http, await missing);

  const old = nextFiring(http, 'backup_too_old');
  await member.ctl('edit-config', '--force', '-s', 'kornak.alerts.backup_age=1');
  expect((await old).summary).toContain(`the newest usable backup, ${backup?.label}, is `);

  const failed = nextFiring(http, 'drill_failed');
  await backupJson(member, 'drill');
  expect((await failed).summary).toContain('orders');
  await member.sql('create table orders as select 1 as id');
  await backupJson(member, 'create', '--type', 'incr');
  await backupJson(member, 'drill');
  await expectResolved(http, await failed);
});
