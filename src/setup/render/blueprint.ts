import { isIPv6 } from 'node:net';
import type { Hardware } from '../../features/admin/hardware.ts';
import type { ClusterSpec, Host } from '../cluster-file/cluster-spec.ts';
import type { Secrets } from './secrets.ts';
import { defaultDataDir } from './layout.ts';
import type { FixedSettings } from './manifest.ts';

/** Everything that the hosts' files are made from. */
export interface Blueprint {
  readonly spec: ClusterSpec;
  readonly fixed: FixedSettings;
  readonly secrets: Secrets;
  /** Those of the spec, and during a change also those that have not left yet. */
  readonly hosts: readonly Host[];
  /** The hosts of setup's own etcd that agents and routers connect to. */
  readonly etcdHosts: readonly Host[];
  /** The smallest node's. Undefined leaves PostgreSQL untuned. */
  readonly hardware: Hardware | undefined;
  /** wal_compression is lz4 unless the cluster file states it. */
  readonly compressesWal?: boolean;
  /** The mode is quorum unless the cluster file states one. If this is undefined, the nodes decide, as for a new cluster. */
  readonly defaultsToQuorum?: boolean;
  readonly dynamicKeys: readonly (readonly string[])[];
  /** The programs' versions, by host name and package. They are unknown if no host is contacted. */
  readonly versions?: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** The pgbouncer.ini that the cluster has now, if any. */
  readonly installedPool?: string | undefined;
  /** The record of who applied the cluster file, by host name. */
  readonly fileRecords?: ReadonlyMap<string, string | undefined>;
  /** PgBouncer's auth_query. Without it, the query works with the lookup function of every release. */
  readonly authQuery?: string | undefined;
}

/** The part of a blueprint that is the same during all stages of a plan. */
export type BlueprintBase = Omit<Blueprint, 'hosts' | 'etcdHosts' | 'dynamicKeys'>;

export function runsGate({ roles }: Host, { spec }: Blueprint): boolean {
  return roles.includes('proxy') && spec.proxy.hasGate;
}

/** The default data directory keeps the number of the version that created it, which the `recorded` path has. */
export function fixedSettings(
  { name, postgres, existingEtcd }: ClusterSpec,
  version: number,
  recorded = '',
): FixedSettings {
  const firstVersion = Number(/^\/var\/lib\/postgresql\/(\d+)\//.exec(recorded)?.[1] ?? version);
  return {
    'postgresql.version': version,
    'postgresql.port': postgres.port,
    'postgresql.data_dir': postgres.dataDir ?? defaultDataDir(firstVersion, name),
    'etcd.existing': existingEtcd !== undefined,
  };
}

export function networkOf({ address }: Pick<Host, 'address'>): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}

/** The networks that may connect to PostgreSQL and the proxies. */
export function clientNetworks({ spec, hosts }: Blueprint): readonly string[] {
  const own = hosts.filter(({ roles }) => roles.includes('database') || roles.includes('proxy'));
  // A client on the host that has the virtual IP connects from that address.
  const virtual = spec.proxy.virtualIp === undefined ? [] : [{ address: spec.proxy.virtualIp }];
  return [...new Set(['127.0.0.1/32', ...[...own, ...virtual].map(networkOf), ...spec.clients])];
}
