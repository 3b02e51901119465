// An outage that needs the busy shop's size and slow disks. The jobs in outages/ have the other causes.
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

const OPTIONS = { timeout: 600_000, skip: busyShopMissing() !== undefined };

test('a cold cache raises an alert on the new primary', OPTIONS, async () => {
  const { shop, ctl, keep, load } = await recordedShop('history-shop-cold', SIZE, 'cache: { warm: false }');
  const nodeOf = await shop.cluster.roles();
  await shop.settle();
  await shop.warm([nodeOf('leader')]);
  await moveEtcdLeader(shop.cluster.nodes, nodeOf('leader'));
  for (const role of ['replica', 'sync_standby']) await shop.reboot(nodeOf(role), DISK);
  await shop.limitDisks(DISK);
  const visitors = await shop.startVisitors();
  await sleep(CALM_MS);
  const page = () => shop.pages().find(({ alert }) => alert === 'requests_failing');
  expect(page()).toBeUndefined();

  const startMs = Date.now();
  await ctl('switchover --force --no-prepare');
  const { summary } = await until('the alert arrives', page, ALERT_MS);
  await keep('run', { startMs, alertMs: Date.now(), summary, visits: await visitors.since(startMs) });
  await load('load', startMs, Date.now());
  expect(summary).toMatch(/requests wait.* The cache of \w+ was cold after the switchover/);
});
