// A restore must not report success with the wrong data, or take data from another cluster.
import { describe, expect, onTestFinished, test } from 'vitest';
import { repositoryOf } from '../../../lab/backup/repository.ts';
import { quickAlerts } from '../../support/alert-cluster.ts';
import { backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { createShop, extensionsOf, inShop, shopCluster, startPublisher } from '../../support/realistic-database.ts';
import { startHttpReceiver } from '../../support/receivers.ts';
import { ctl, now, orderCount, refusal, restore, withBaseBackup } from '../../support/restores.ts';

test('a replica that had fallen behind undoes its restore without loss, and any member names the right timeline', async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const { cluster, leader, source } = await withBaseBackup({ more: () => ({ kornak: { alerts: quickAlerts(http) } }) });
  const [replica = leader] = cluster.others(leader);
  await replica.edit({ tags: { nostream: true } });
  await ctl(leader, 'reload', 'demo', '--force');
  await until('the replica receives nothing', async () => (await leader.sql('table pg_stat_replication')).length === 0);
  const early = await now(leader);
  await leader.sql('delete from orders where id > 500');
  const later = await now(leader);
  await leader.sql('delete from orders where id > 10');
  await leader.sql('select pg_switch_wal()');

  const { timeline } = (await restore(replica, '--member', replica.name, '--to-time', early, ...source)).result;
  expect(await orderCount(replica)).toBe(1000);
  const restored = await now(replica);
  expect(await refusal(leader, '--member', leader.name, '--to-time', later, ...source)).toBe('KN0224');

  await until('the restore is notified', () => http.notifications().some(({ alert }) => alert === 'restored'));

  await restore(replica, '--undo');
  for (const member of cluster.members) expect(await orderCount(member)).toBe(10);
  expect((await leader.ctl('restore', '--dry-run', '--to-time', restored, ...source)).stderr).toContain(
    `--timeline ${timeline}`,
  );
});

describe.skipIf(!HAS_PGBACKREST || !extensionsOf(15).includes('pg_cron'))('with pgBackRest and pg_cron', () => {
  test("a copy under another name takes none of the original's rows, and runs no jobs", async () => {
    const original = await shopCluster({ members: ['a'] });
    const publisher = await startPublisher();
    const [production] = await startMembers(original);
    await createShop(production, publisher);
    await backupsReady(production);
    await ctl(production, 'backup', 'create');
    expect(await ctl(production, 'restore', '--latest', '--dry-run')).toMatch(/Publishers.*prices in database shop/);
    const copy = await shopCluster({
      scope: 'copy',
      members: ['x', 'y'],
      backup: { repository: { path: repositoryOf(original) } },
      more: () => ({ etcd3: { hosts: original.etcd.endpoints.map((url) => url.replace('http://', '')) } }),
    });
    const [leader] = await startMembers(copy);

    const { plan, result } = await restore(leader, '--from-cluster', 'demo', '--latest', '--accept-archive-end');

    // The copy lacks the original's default login, so only the restored data can name the subscriptions.
    expect(plan.notes).toEqual([
      expect.stringContaining('all that the backup has'),
      expect.stringContaining('pg_cron'),
    ]);
    expect(result.notes).toEqual([
      expect.stringContaining('prices in database shop'),
      expect.stringContaining('pg_cron'),
      expect.stringContaining('The original has not confirmed'),
    ]);
    expect(await original.storeDump()).toContain('"kind":"remote restore"');
    const state =
      "select subenabled, subslotname, current_setting('cron.max_running_jobs') as jobs from pg_subscription";
    for (const member of copy.members)
      expect(await inShop(member, state)).toEqual([{ subenabled: false, subslotname: null, jobs: '0' }]);
    await inShop(production, 'alter subscription prices disable');
    await publisher.sql('insert into prices select generate_series(11, 20)');
    await inShop(leader, 'drop subscription prices');
    await inShop(production, 'alter subscription prices enable');
    await until('production has every row', async () => (await inShop(production, 'table prices')).length === 20);
    expect(await inShop(leader, 'table prices')).toHaveLength(10);
  });
});
