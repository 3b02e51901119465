// Counts how often a disturbance of the installed cluster moves the virtual IP, stops the primary, or fails a client's request.
import { setTimeout as sleep } from 'node:timers/promises';
import { DriverLab, VIRTUAL_IP } from '../../lab/drivers/driver-lab.ts';
import { stalled } from '../../lab/drivers/writer.ts';
import { starveCpu } from '../../lab/faults/cpu-load.ts';
import { AddressWatch } from '../../lab/installed/address-watch.ts';
import { etcdLeader, keyVersion, moveEtcdLeader } from '../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { CALM_MS } from './disturbances.ts';
import type { StabilityOrder } from './measure.ts';

type Order = Omit<StabilityOrder, 'product' | 'mode'>;

interface InstalledDisturbance {
  readonly id: string;
  readonly title: string;
  /** No member fails, so /sync must not change. */
  readonly isCalm?: true;
  /** The primary's machine has the virtual IP, and the sessions of the local proxy. */
  readonly run: (primary: InstalledNode, nodes: readonly InstalledNode[]) => Promise<void>;
}

/** Longer than keepalived takes to act on a failed check. */
const WATCH_MS = 6_000;
const IDENTITY = 'SELECT pg_postmaster_start_time(), pg_is_in_recovery()';
const SYNC_KEY = '/service/shop/sync';

export const INSTALLED_DISTURBANCES: readonly InstalledDisturbance[] = [
  { id: 'vip-calm', title: 'nothing fails for 10 s', isCalm: true, run: () => sleep(CALM_MS) },
  {
    id: 'vip-busy',
    title: '16 more busy loops for each core, for 10 s',
    async run() {
      await sleep(10_000).finally(starveCpu(16));
    },
  },
  {
    id: 'vip-pause',
    title: 'each machine pauses for 0.4 s',
    async run(_, nodes) {
      for (const { host } of nodes) {
        await Promise.all([host.group.freeze(), sleep(400)]);
        await host.group.thaw();
        await sleep(500 + Math.random() * 500);
      }
    },
  },
  {
    id: 'vip-proxy-freeze',
    title: "the holder's HAProxy and PgBouncer get no CPU for 5 s",
    async run(primary) {
      const main = '$(cat /run/units/kornak-{haproxy,pgbouncer}.pid)';
      const workers = '$(pgrep -P $(cat /run/units/kornak-haproxy.pid))';
      await primary.run(`pids="${main} ${workers}"; kill -STOP $pids; sleep 5; kill -CONT $pids`);
    },
  },
  {
    id: 'vip-etcd-transfer',
    title: "etcd's leadership is transferred",
    async run(primary, nodes) {
      const leader = await etcdLeader(nodes);
      await moveEtcdLeader(nodes, nodes[nodes.findIndex((node) => node === leader) + 1] ?? nodes[0] ?? primary);
      await sleep(1_000);
    },
  },
];

/** Returns the number of disturbances that did harm. */
export async function measureInstalledStability(order: Order): Promise<number> {
  const chosen = INSTALLED_DISTURBANCES.filter(({ id }) => order.only.length === 0 || order.only.includes(id));
  if (chosen.length === 0) return 0;
  const lab = await DriverLab.create();
  let harmful = 0;
  try {
    for (const disturbance of chosen) if (await doesHarm(lab, disturbance, order)) harmful += 1;
    return harmful;
  } finally {
    await lab.remove();
  }
}

async function doesHarm(
  lab: DriverLab,
  { id, title, isCalm, run }: InstalledDisturbance,
  order: Order,
): Promise<boolean> {
  const { runs, journal, say } = order;
  const primary = await lab.cluster.healthy();
  const hostList = await lab.routeThrough(primary);
  const localProxy = await lab.startLocalProxy(primary);
  const ways = [[], ['--pooled'], hostList, localProxy, [...localProxy, '--pooled']];
  const clients = await lab.connect(ways.map((flags) => ({ driver: 'psql', flags })));
  const writers = clients.map((client) => lab.write(client));
  const before = await primary.sql(IDENTITY);
  const syncBefore = await keyVersion(primary, SYNC_KEY);
  if (syncBefore === 0) throw new Error(`${SYNC_KEY} does not exist`);
  const address = new AddressWatch(lab.cluster.nodes, VIRTUAL_IP);
  const endLoad = starveCpu(1);
  const startMs = performance.now();
  try {
    for (let left = runs; left > 0; left -= 1) {
      await sleep(500 + Math.random() * 1_000);
      await run(primary, lab.cluster.nodes);
    }
    await sleep(WATCH_MS);
  } finally {
    endLoad();
    address.stop();
  }
  const errors = [...(await stalled(writers)), ...writers.flatMap((writer) => writer.errors)];
  lab.stopClients();
  const harm = {
    moves: address.takenMs.length,
    stopped: Number((await primary.sql(IDENTITY).catch(String)) !== before),
    errors: errors.length,
    lost: (await lab.lost(writers)).length,
  };
  const longestGapMs = Math.max(...writers.map((writer) => writer.longestGapMs(startMs)));
  const syncWrites = (await keyVersion(primary, SYNC_KEY)) - syncBefore;
  journal.add('installed-stability', PRODUCTS.kornak, {
    disturbance: id,
    title,
    runs,
    longestGapMs,
    syncWrites,
    ...harm,
  });
  const counts = Object.entries({ ...harm, 'writes of /sync': syncWrites }).map(([name, count]) => `${name} ${count}`);
  say(
    `installed cluster, ${title}, ${runs} runs: ${counts.join(', ')}, longest gap ${(longestGapMs / 1_000).toFixed(1)} s`,
  );
  for (const error of new Set(errors)) say(`  ${error}`);
  return Object.values(harm).some((count) => count > 0) || (isCalm === true && syncWrites !== 0);
}
