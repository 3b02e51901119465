// A provider pauses a machine while a shop writes through it.
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DriverLab, type DriverLabOptions, VIRTUAL_IP } from '../../../lab/drivers/driver-lab.ts';
import { type DriverWriter, stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { moveEtcdLeader } from '../../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { BETWEEN_ZONES } from '../../../lab/network/slow-switch.ts';
import { SHOP_WAYS, type ShopWay, startBuyers } from '../../../lab/shop/buyers.ts';
import { PAGER_CHANNEL, startPager } from '../../../lab/shop/pager.ts';

const SALE_MS = 45_000;
/** A late reaction to a pause would come within this time. */
const AFTERMATH_MS = 4_000;

/** Clients enter at the primary's machine. */
async function openShop(options: DriverLabOptions) {
  const lab = await DriverLab.create({ links: BETWEEN_ZONES, ...options });
  onTestFinished(() => lab.remove());
  const nodeOf = await lab.cluster.roles();
  await lab.routeThrough(nodeOf('leader'));
  await lab.startLocalProxy(nodeOf('leader'));
  const buyers = await startBuyers(lab, Object.keys(SHOP_WAYS) as ShopWay[]);
  const writers = buyers.flatMap((each) => each.writers);
  await expectSales(writers);
  return { lab, cluster: lab.cluster, nodeOf, writers };
}

async function expectSales(writers: readonly DriverWriter[]): Promise<void> {
  expect(await stalled(writers, SALE_MS)).toEqual([]);
}

function startTime(node: InstalledNode): Promise<string> {
  return node.sql('SELECT pg_postmaster_start_time()');
}

describe.skipIf(installedMissing())('a paused machine', () => {
  it("only delays clients within pause_tolerance, even if it has etcd's leader", async () => {
    const { lab, cluster, nodeOf, writers } = await openShop({ more: `pause_tolerance: 5s\n${PAGER_CHANNEL}` });
    const pages = startPager(cluster);
    const primary = nodeOf('leader');
    for (const [role, packets] of [
      ['leader', 'hold'],
      ['leader', 'drop'],
      ['sync_standby', 'drop'],
    ] as const) {
      const victim = (await cluster.roles())(role);
      await moveEtcdLeader(cluster.nodes, victim);
      await cluster.network.pause(victim.host, 5_000, packets);
      await sleep(AFTERMATH_MS);
      await expectSales(writers);
      const errors = writers.flatMap((each) => each.errors);
      const hosts = [await cluster.healthy(), ...(await cluster.holdersOf(VIRTUAL_IP))].map(({ name }) => name);
      expect
        .soft({ role, packets, errors, hosts })
        .toEqual({ role, packets, errors: [], hosts: [primary.name, primary.name] });
    }
    expect.soft(pages()).toEqual([]);
    // That lease would do, but it would shorten the members' watchdog timeout to 7 s.
    const edit = await primary.try('kornakctl edit-config --force --set kornak.leader_ttl=11');
    expect.soft(edit.stderr).toContain('watchdog');

    await primary.cut();
    await expectSales(writers);
    expect(await lab.lost(writers)).toEqual([]);
  });

  it('is replaced without a tolerance, and a replica with more WAL than the named standby keeps running', async () => {
    const { lab, cluster, nodeOf, writers } = await openShop({ synchronousMode: 'on' });
    const primary = nodeOf('leader');
    const standby = nodeOf('sync_standby');
    const replica = nodeOf('replica');
    await moveEtcdLeader(cluster.nodes, replica);
    const started = await startTime(replica);
    // The last commits reach only the other replica.
    await Promise.all([
      cluster.network.interrupt(standby.host, 250, 'drop'),
      sleep(150).then(() => cluster.network.pause(primary.host, 4_000)),
    ]);
    await expectSales(writers);
    expect((await cluster.healthy()).name).toBe(standby.name);
    expect.soft((await cluster.holdersOf(VIRTUAL_IP)).map(({ name }) => name)).not.toContain(primary.name);
    expect.soft(await startTime(replica)).toBe(started);
    expect(await lab.lost(writers)).toEqual([]);
    for (const command of ['explain', 'doctor'])
      expect.soft((await standby.try(`kornakctl ${command}`)).stdout).toContain('pause_tolerance');
  });
});
