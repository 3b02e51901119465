// A synchronous cluster of three machines whose power, disks and links can fail. It needs root, nftables and xfsprogs.
// A power cut loses unsynced writes, but keeps the boot id and time, and etcd's files.
import { type Settings, type SyncMode, syncModeSettings } from '../../lab/cluster/member-config.ts';
import { Hardware, HARDWARE_OPTIONS } from '../../lab/hardware/hardware.ts';
import { shareCluster, START_MS_MAX } from './cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from './kornak-cluster.ts';
import { syncKey } from './sync-cluster.ts';

export interface HardwareCluster {
  readonly cluster: TestCluster;
  readonly hardware: Hardware;
  readonly primary: TestMember;
  /** Named in /sync. In quorum mode, `third` is too. */
  readonly standby: TestMember;
  readonly third: TestMember;
}

/** Like `shareCluster`. The returned function waits until the cluster is healthy, and gives the current roles. */
export function shareHardware(mode: Exclude<SyncMode, 'off'>, dcs: Settings = {}): () => Promise<HardwareCluster> {
  let cluster: TestCluster;
  let hardware: Hardware;
  // The WAL is compressed, as in a new cluster from setup.
  const options = { ...HARDWARE_OPTIONS, parameters: { wal_compression: 'lz4' } };
  shareCluster({ ...options, dcs: { ...syncModeSettings(mode), failsafe_mode: true, ...dcs } }, (prepared) => {
    cluster = prepared;
    hardware = new Hardware(cluster);
    return hardware.boot(...cluster.members);
  });
  return async () => {
    const primary = await cluster.healthy(START_MS_MAX);
    return until('/sync is complete', async () => {
      const sync = await syncKey(cluster);
      const names = sync?.sync_standby?.split(',') ?? [];
      if (sync?.leader !== primary.name || names.length !== (mode === 'quorum' ? 2 : 1)) return undefined;
      const standby = cluster.member(names[0] ?? '');
      const third = cluster.others(primary).find((member) => member !== standby);
      return third && { cluster, hardware, primary, standby, third };
    });
  };
}
