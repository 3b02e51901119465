// The events of the busy shop, and the state that each starts from.
import { type BusyShop, RENTED_DISK } from '../../../lab/busy-shop/busy-shop.ts';
import { moveEtcdLeader } from '../../../lab/installed/etcd.ts';

export interface BusyEvent {
  readonly title: string;
  readonly state: 'warm' | 'writes' | 'dirty' | 'unfrozen' | 'rebooted';
  readonly isPowerCut?: boolean;
}

/** In the order of a run. Those that change the products come last, so that nothing has to undo their changes. */
export const BUSY_EVENTS: Readonly<Record<string, BusyEvent>> = {
  warm: { title: 'Switchover, warm', state: 'warm' },
  writes: { title: 'Switchover, steady writes', state: 'writes' },
  'power-warm': { title: 'Power cut, warm', state: 'warm', isPowerCut: true },
  'power-rebooted': { title: 'Power cut, rebooted standbys', state: 'rebooted', isPowerCut: true },
  cold: { title: 'Switchover, cold', state: 'rebooted' },
  dirty: { title: 'Switchover, dirty', state: 'dirty' },
  unfrozen: { title: 'Switchover, not frozen', state: 'unfrozen' },
};

/** Works without the disks' limit, and ends with it. */
export async function prepare(shop: BusyShop, { state, isPowerCut }: Omit<BusyEvent, 'title'>): Promise<void> {
  const { cluster } = shop;
  await shop.limitDisks(undefined);
  let nodeOf = await cluster.roles();
  // Rebooting both standbys leaves the virtual IP on the primary, so a comparable power cut must take it too.
  if (isPowerCut && state !== 'rebooted') await shop.lab.routeThrough(nodeOf('leader'));
  await shop.setSteadyWrites(state === 'writes' ? RENTED_DISK.bytesPerSecond / 2 : 0);
  if (state === 'unfrozen') await shop.unfreezeProducts();
  else if (state !== 'dirty') await shop.freezeProducts();
  await shop.settle();
  await shop.warm(state === 'rebooted' ? [nodeOf('leader')] : cluster.nodes);
  if (state === 'dirty') await shop.updateProducts();
  if (state === 'rebooted') {
    await moveEtcdLeader(cluster.nodes, nodeOf('leader'));
    for (const role of ['replica', 'sync_standby']) await shop.reboot(nodeOf(role), RENTED_DISK);
  }
  nodeOf = await cluster.roles();
  // The agents would do this after a minute of health.
  await moveEtcdLeader(cluster.nodes, nodeOf('replica'));
  await shop.limitDisks(RENTED_DISK);
}
