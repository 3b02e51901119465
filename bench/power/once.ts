// Cuts the power of one machine that has the virtual IP and the first place in the host list, while clients write through both.
import { setTimeout as sleep } from 'node:timers/promises';
import { type ClientChoice, type DriverLab, VIRTUAL_IP } from '../../lab/drivers/driver-lab.ts';
import { stalled } from '../../lab/drivers/writer.ts';
import { AddressWatch } from '../../lab/installed/address-watch.ts';
import type { InstalledCluster } from '../../lab/installed/cluster.ts';
import { moveEtcdLeader } from '../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import type { LargeCluster } from '../../lab/large/large-cluster.ts';
import { startLoad } from '../../lab/large/load.ts';
import type { Loss } from './losses.ts';
import { logsSince, phasesIn, type Trace } from './trace.ts';

const SETTLE_MS = 1_500;
const RECOVERY_MS = 90_000;
/** Django reconnects without reporting an error, so this client shows when the reset arrives. */
const REPORTS_RESET = 'psycopg, virtual IP';

const CLIENTS: Readonly<Record<string, (hostList: readonly string[]) => ClientChoice>> = {
  'Django, virtual IP': () => ({ driver: 'django' }),
  'Django, virtual IP, pooled': () => ({ driver: 'django', flags: ['--pooled'] }),
  [REPORTS_RESET]: () => ({ driver: 'psycopg' }),
  'Django, host list': (flags) => ({ driver: 'django', flags }),
};

export const CLIENT_TITLES = Object.keys(CLIENTS);

export interface PowerRun {
  /** In the order of `CLIENT_TITLES`. */
  readonly outagesMs: readonly number[];
  /** Since the checkpoint, on a large cluster. */
  readonly walMB: number | undefined;
  readonly trace: Trace;
  readonly acknowledged: number;
  readonly lost: number;
}

/** The fault comes at a random moment within `cycleMs`. A `large` cluster gets its steady load too. */
export async function losePower(lab: DriverLab, loss: Loss, cycleMs: number, large?: LargeCluster): Promise<PowerRun> {
  const victim = await arrange(lab.cluster, loss);
  const hostList = await lab.routeThrough(victim);
  const clients = await lab.connect(Object.values(CLIENTS).map((choose) => choose(hostList)));
  for (const client of clients)
    if ((await client.request('SELECT host(inet_client_addr())')) !== victim.address)
      throw new Error(`${client.name} does not use the proxy on ${victim.name}`);
  const survivors = lab.cluster.nodes.filter((node) => node !== victim);
  const flags = survivors.flatMap(({ address }) => ['--host', address]);
  const others = await lab.connect(loss.hasOtherWrites ? [{ driver: 'psql', flags }] : []);
  const load = large === undefined ? [] : await startLoad(lab);
  const writers = [...[...clients, ...others].map((client) => lab.write(client)), ...load];
  await sleep(SETTLE_MS + Math.random() * cycleMs);
  const errors = writers.flatMap((writer) => writer.errors);
  if (errors.length > 0) throw new Error(`a client failed before the fault: ${errors[0]}`);

  const walMB = await large?.walSinceCheckpointMB(await lab.cluster.primary());
  const address = new AddressWatch(survivors, VIRTUAL_IP);
  try {
    await victim.setCable(false);
    const [cutMs, cutWallMs] = [performance.now(), Date.now()];
    await victim.cut();
    const idle = await stalled(writers, RECOVERY_MS);
    if (idle.length > 0) throw new Error(`clients did not write again: ${idle.join('; ')}`);
    lab.stopClients();
    const sinceCut = (ms: number | undefined): number | undefined => ms && ms - cutMs;
    return {
      walMB,
      outagesMs: writers.slice(0, clients.length).map((writer) => writer.longestGapMs(cutMs)),
      trace: {
        'Address moved': sinceCut(address.takenMs[0]),
        'Client reset': sinceCut(writers[CLIENT_TITLES.indexOf(REPORTS_RESET)]?.firstErrorMs),
        ...phasesIn(await logsSince(survivors, cutWallMs)),
      },
      acknowledged: writers.flatMap(({ acknowledged }) => acknowledged).length,
      lost: (await lab.lost(writers)).length,
    };
  } finally {
    address.stop();
  }
}

/** Returns the machine to cut. */
async function arrange(cluster: InstalledCluster, { victim, etcdLeader }: Loss): Promise<InstalledNode> {
  await Promise.all(cluster.nodes.map((node) => node.boot()));
  const nodeOf = await cluster.roles();
  await moveEtcdLeader(cluster.nodes, nodeOf(etcdLeader));
  return nodeOf(victim);
}
