// The configuration file of a lab member. Kornak and Patroni read the same file.
import { join } from 'node:path';
import { type Host, LOOPBACK } from '../../src/local/network/host.ts';
import { LAB_SUBNET } from '../network/namespaces.ts';
import { PASSWORDS } from '../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR, type Product } from '../../src/local/cluster/product.ts';

export const MAXIMUM_LAG_BYTES = 1_048_576;

export type SyncMode = 'on' | 'quorum' | 'off';
export type Settings = Readonly<Record<string, unknown>>;

interface ConfiguredMember {
  readonly name: string;
  readonly dir: string;
  readonly dataDir: string;
  readonly host: Host;
  readonly port: number;
  readonly apiPort: number;
  readonly product: Product;
}

export interface SharedConfig {
  readonly scope: string;
  readonly etcdEndpoints: readonly string[];
  readonly dcs?: Settings;
  readonly parameters?: Settings;
  readonly firstHbaLines?: readonly string[];
  /** A value for `postgresql.bin_name.initdb`. */
  readonly initdb: string | undefined;
}

export function isSyncMode(text: string): text is SyncMode {
  return text === 'on' || text === 'quorum' || text === 'off';
}

export function syncModeSettings(mode: SyncMode): Settings {
  return { synchronous_mode: mode === 'quorum' ? mode : mode === 'on' };
}

/** The settings under `postgresql` that Patroni needs and Kornak works out by itself. */
export function patroniSettings(memberDir: string): Readonly<Record<string, string>> {
  return { bin_dir: DEBIAN_BIN_DIR, pgpass: join(memberDir, 'pgpass') };
}

export function memberConfig(member: ConfiguredMember, shared: SharedConfig): Settings {
  const { scope, etcdEndpoints, dcs, parameters, firstHbaLines = [], initdb } = shared;
  const { name, dir, host, port, apiPort } = member;
  const networks = [`${LOOPBACK}/32`, ...(host.address === LOOPBACK ? [] : [LAB_SUBNET])];
  const seeded = initdb === undefined ? {} : { bin_name: { initdb } };
  return {
    scope,
    name,
    restapi: { listen: `${host.listenAddress}:${apiPort}`, connect_address: `${host.address}:${apiPort}` },
    etcd3: { hosts: etcdEndpoints.map((endpoint) => endpoint.replace('http://', '')) },
    bootstrap: {
      dcs: {
        ttl: 30,
        loop_wait: 10,
        retry_timeout: 10,
        // Stated, because the default differs between Kornak, its older releases and Patroni.
        synchronous_mode: false,
        maximum_lag_on_failover: MAXIMUM_LAG_BYTES,
        postgresql: { use_pg_rewind: true, parameters: { wal_log_hints: 'on' } },
        ...dcs,
      },
      initdb: [{ encoding: 'UTF8' }, 'data-checksums'],
    },
    postgresql: {
      listen: `${host.listenAddress}:${port}`,
      connect_address: `${host.address}:${port}`,
      data_dir: member.dataDir,
      use_pg_rewind: true,
      ...(member.product.name === 'patroni' ? patroniSettings(dir) : seeded),
      authentication: {
        superuser: { username: 'postgres', password: PASSWORDS.superuser },
        replication: { username: 'replicator', password: PASSWORDS.replication },
        rewind: { username: 'rewinder', password: PASSWORDS.rewind },
      },
      pg_hba: [
        ...firstHbaLines,
        'local all all scram-sha-256',
        ...networks.map((network) => `host all all ${network} scram-sha-256`),
        ...networks.map((network) => `host replication replicator ${network} scram-sha-256`),
      ],
      // With mmap, a killed server leaves no dynamic shared memory in /dev/shm.
      parameters: {
        unix_socket_directories: dir,
        shared_buffers: '16MB',
        dynamic_shared_memory_type: 'mmap',
        ...parameters,
      },
    },
  };
}
