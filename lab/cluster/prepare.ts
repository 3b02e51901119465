// Creates what a cluster needs: a directory, a network, etcd, and a configuration file for each member.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { EtcdCluster, loopbackEtcdAddresses } from '../../src/local/etcd/etcd-cluster.ts';
import { HOST_PORTS } from '../../src/local/network/host.ts';
import { Network } from '../network/namespaces.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { Member } from '../../src/local/cluster/member.ts';
import { memberConfig, type Settings } from './member-config.ts';
import type { AgentCommand, Product } from '../../src/local/cluster/product.ts';
import { installSeedingInitdb } from './seed.ts';
import { Workspace } from './workspace.ts';

export interface ClusterOptions {
  /** Default: a, b and c. */
  readonly members?: readonly string[];
  readonly scope?: string;
  /** Default: 1. With `namespaces`, every host runs one. */
  readonly etcdMembers?: number;
  /** With `namespaces`, only these hosts run etcd. A name that is not a member's adds a host. */
  readonly etcdHosts?: readonly string[];
  readonly etcdFlags?: Readonly<Record<string, string>>;
  /** Gives each member a host with its own network namespace. Requires root. */
  readonly namespaces?: boolean;
  /** Overrides top-level keys of `bootstrap.dcs`. */
  readonly dcs?: Settings;
  /** Extra PostgreSQL parameters in every member's file. */
  readonly parameters?: Settings;
  /** Lines that go before the lab's own in pg_hba.conf. */
  readonly firstHbaLines?: readonly string[];
  /** Overrides top-level keys of a member's configuration file. */
  readonly more?: (name: string) => Settings;
  /** Default: Kornak from this checkout. */
  readonly product?: (name: string) => Product | undefined;
  /** Overrides the command line of a member's agent. */
  readonly command?: (name: string) => AgentCommand | undefined;
  /** The data directory, relative to the member's directory. Default: `data`. */
  readonly dataDir?: string;
  /** Copies a cached data directory instead of running initdb. */
  readonly seed?: boolean;
  /** Keeps all files on tmpfs where there is room. */
  readonly inMemory?: boolean;
}

export interface ClusterParts {
  readonly scope: string;
  readonly workspace: Workspace;
  readonly network: Network | undefined;
  readonly etcd: EtcdCluster;
  readonly members: readonly Member[];
}

/** When this resolves, etcd is running and no agent has been started. */
export async function prepareParts(options: ClusterOptions): Promise<ClusterParts> {
  const { members: names = ['a', 'b', 'c'], scope = 'demo' } = options;
  const hostNames = [...new Set([...names, ...(options.etcdHosts ?? [])])];
  const workspace = await Workspace.create(options.inMemory === true);
  let etcd: EtcdCluster | undefined;
  try {
    const network = options.namespaces ? await Network.createReachable(workspace.name, hostNames.length) : undefined;
    const etcdHosts = network?.hosts.filter((_, at) => options.etcdHosts?.includes(hostNames[at] ?? '') ?? true);
    etcd = await newEtcd(workspace.dir, etcdHosts, options);
    const members = await newMembers(workspace.dir, names, network, options);
    const parts = { scope, workspace, network, etcd, members };
    await writeConfigs(parts, options);
    await etcd.heal();
    return parts;
  } catch (error) {
    await etcd?.stop();
    await workspace.remove();
    throw error;
  }
}

async function newEtcd(
  dir: string,
  hosts: Network['hosts'] | undefined,
  options: ClusterOptions,
): Promise<EtcdCluster> {
  const addresses =
    hosts?.map((host) => ({ host, client: HOST_PORTS.etcdClient, peer: HOST_PORTS.etcdPeer })) ??
    (await loopbackEtcdAddresses(options.etcdMembers ?? 1));
  return new EtcdCluster(dir, addresses, { flags: options.etcdFlags ?? {} });
}

async function newMembers(
  parent: string,
  names: readonly string[],
  network: Network | undefined,
  options: ClusterOptions,
): Promise<readonly Member[]> {
  const ports = network === undefined ? await freePorts(2 * names.length) : [];
  return names.map((name, index) => {
    const [port = HOST_PORTS.postgres, apiPort = HOST_PORTS.api] = ports.slice(2 * index);
    const dir = join(parent, name);
    return new Member({
      name,
      dir,
      port,
      apiPort,
      dataDir: join(dir, options.dataDir ?? 'data'),
      host: network?.hosts[index],
      product: options.product?.(name),
      command: options.command?.(name),
    });
  });
}

async function writeConfigs({ scope, workspace, etcd, members }: ClusterParts, options: ClusterOptions): Promise<void> {
  const owner = findServerOwner();
  const initdb = options.seed === true ? await installSeedingInitdb(workspace.dir, scope) : undefined;
  const shared = { ...options, scope, etcdEndpoints: etcd.endpoints, initdb };
  for (const member of members) {
    const config = { ...memberConfig(member, shared), ...options.more?.(member.name) };
    await mkdir(member.dir, { mode: 0o755 });
    // JSON is valid YAML.
    await writeFile(member.file, JSON.stringify(config, null, 2), { mode: 0o600 });
    for (const path of [member.dir, member.file]) giveTo(owner, path);
  }
}
