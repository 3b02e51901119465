// A busy cluster with backups and proxies, whose alerts have the default delays.
import { afterAll, beforeEach } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { BusyLoad, busyOptions } from '../../../lab/busy/busy-load.ts';
import { untilProtected } from '../../../lab/cluster/protection.ts';
import { proxiesFor } from '../../../lab/proxy/cluster-proxies.ts';
import type { Proxies } from '../../../src/local/proxy/proxies.ts';
import { missingProxies } from '../../../src/local/proxy/proxy-program.ts';
import { quiet } from '../../support/alert-cluster.ts';
import { backupJson, backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { shareCluster } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import type { HttpReceiver } from '../../support/receivers.ts';

export const WITHIN_MS = 120_000;
export const LACKS_PROGRAMS = !HAS_PGBACKREST || missingProxies().length > 0;

/** Like `shareCluster`. `onStart` gets each new cluster once it has its load, its proxies and a backup. */
export function shareBusyCluster(http: HttpReceiver, onStart: (cluster: TestCluster, load: BusyLoad) => void): void {
  let load: BusyLoad | undefined;
  let proxies: Proxies | undefined;
  const stopClients = () => Promise.all([load?.stop(), proxies?.stop()]);
  // The disk of the test machine may be nearly full. The short window ends the `restored` notice.
  const alerts = { channels: [{ webhook: { url: `${http.url}/hook` } }], disk_used_percent: 100, failover_window: 10 };
  shareCluster(
    busyOptions({ dcs: { synchronous_mode: true }, more: () => ({ kornak: { alerts } }) }),
    async (cluster) => {
      load = new BusyLoad(cluster);
      await bootstrapWithBackups(cluster);
      cluster.startAll();
      await load.start();
      const leader = await cluster.healthy();
      proxies = await proxiesFor(cluster);
      await Promise.all([proxies.start(), backupsReady(leader).then(() => backupJson(leader, 'create'))]);
      onStart(cluster, load);
    },
  );
  beforeEach(({ onTestFailed }) => onTestFailed(async () => void (await stopClients())));
  afterAll(stopClients);
}

/** Waits until nothing is left that could still fire. `check` makes every member take new readings. */
export async function settled(cluster: TestCluster): Promise<void> {
  // This wait is much cheaper than one that starts kornakctl each time.
  await quiet(...cluster.members);
  await until(
    'check reports OK',
    async () => {
      const { code, stdout } = await cluster.ctl('check');
      if (code !== 0) throw new Error(stdout);
      return true;
    },
    WITHIN_MS,
  );
  await quiet(...cluster.members);
}

/** Waits until the load runs, a standby could take over, and no alert is left. */
export async function readyPrimary(cluster: TestCluster, load: BusyLoad): Promise<TestMember> {
  await load.ready();
  const { primary } = await untilProtected(cluster);
  await settled(cluster);
  return primary;
}
