// Two outages of the busy shop in which every server is up. Each sends an alert that names its cause.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { busyShopMissing, RENTED_DISK } from '../../../lab/busy-shop/busy-shop.ts';
import { moveEtcdLeader } from '../../../lab/installed/etcd.ts';
import { until } from '../../../src/local/wait.ts';
import { recordedShop } from './recorded-shop.ts';

/** Half of the usual products load sooner, and take as long to read from this disk. */
const SIZE = { totalMB: 410, hotMB: 400, buffersMB: 512 };
const DISK = { ...RENTED_DISK, iops: 450 };
const CALM_MS = 50_000;
const ALERT_MS = 120_000;
const MIGRATION = `SET application_name = migrate; BEGIN; ALTER TABLE writes ADD note text; SELECT pg_sleep(600)`;

test.skipIf(busyShopMissing() !== undefined)(
  'a lock and a cold cache raise an alert',
  { timeout: 900_000 },
  async () => {
    const { shop, ctl, keep, load } = await recordedShop('history-shop-outages', SIZE);
    await ctl('edit-config --force --set kornak.cache.warm=false');
    const nodeOf = await shop.cluster.roles();
    const primary = nodeOf('leader');
    await primary.sql(`ALTER ROLE shop SET lock_timeout = '1s'`);
    await shop.settle();
    await shop.warm([primary]);
    await moveEtcdLeader(shop.cluster.nodes, primary);
    for (const role of ['replica', 'sync_standby']) await shop.reboot(nodeOf(role), DISK);
    await shop.lab.sendToPools('RECONNECT');
    await shop.limitDisks(DISK);
    const visitors = await shop.startVisitors();
    await sleep(CALM_MS);

    const pages = () => shop.pages().filter(({ alert }) => alert === 'requests_failing');
    const nextPage = async (name: string): Promise<string> => {
      const [startMs, known] = [Date.now(), pages().length];
      const { summary } = await until(`${name} raises an alert`, () => pages()[known], ALERT_MS);
      await keep(name, { startMs, alertMs: Date.now(), summary, visits: await visitors.since(startMs) });
      await load(`${name}-load`, startMs, Date.now());
      return summary;
    };
    expect(pages()).toEqual([]);

    const migration = primary.sql(MIGRATION, 'shop', 600_000).catch(() => 'ended');
    expect.soft(await nextPage('lock')).toMatch(/a second fail.* A lock held by migrate .*stats load .*--since 2/);
    await primary.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'migrate'`);
    await migration;
    const isFiring = async (): Promise<boolean> =>
      /^kornak_alert_firing\{.*"requests_failing".*\} 1$/m.test(await shop.cluster.api(primary, '/metrics'));
    await until('the metric shows the alert', isFiring);
    await until('the alert is resolved', () => sleep(2_000).then(async () => !(await isFiring())), ALERT_MS);

    await ctl('switchover --force --no-prepare');
    expect(await nextPage('cold-cache')).toMatch(/requests wait.* The cache of \w+ was cold after the switchover/);
  },
);
