// The cluster of a `--net` run: three machines on one switch, each with its own disk and etcd member.
import { type Cluster, prepareCluster } from '../../../../lab/cluster/cluster.ts';
import { type SyncMode, syncModeSettings } from '../../../../lab/cluster/member-config.ts';
import { Delays } from '../../../../lab/faults/delays.ts';
import { DATA_DIR_ON_DISK, type Machine, machinesOf } from '../../../../lab/faults/machine.ts';
import { CREATE_TABLE } from '../writer.ts';

export interface Arena {
  readonly cluster: Cluster;
  readonly machines: readonly Machine[];
  readonly delays: Delays;
}

const HEALTHY_WITHIN_MS = 120_000;
/** Small WAL limits leave room on the small disks for the WAL that faults hold back. */
const PARAMETERS = { wal_log_hints: 'on', max_wal_size: '96MB', min_wal_size: '32MB' };

export async function startArena(mode: SyncMode): Promise<Arena> {
  const cluster = await prepareCluster({
    scope: 'chaos',
    namespaces: true,
    dataDir: DATA_DIR_ON_DISK,
    // etcd logs its elections at this level. They matter because an election extends every lease.
    etcdFlags: { 'log-level': 'info' },
    dcs: { ...syncModeSettings(mode), postgresql: { use_pg_rewind: true, parameters: PARAMETERS } },
  });
  try {
    const machines = machinesOf(cluster);
    for (const machine of machines) machine.powerOn();
    const primary = await cluster.healthy(HEALTHY_WITHIN_MS);
    await primary.sql(CREATE_TABLE);
    await primary.sql('create table lists (key int primary key, items int[] not null)');
    return { cluster, machines, delays: new Delays(cluster.network.hosts) };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
