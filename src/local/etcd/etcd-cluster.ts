// A real etcd cluster, on the loopback interface or on namespace hosts.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Host, LOOPBACK_HOST } from '../network/host.ts';
import { freePorts } from '../network/ports.ts';
import { findProgram, type Program } from '../process/launch.ts';
import { DEMO_ERRORS } from '../../errors/demo.ts';
import { StartError } from '../start-error.ts';
import { holdsWithin } from '../wait.ts';
import { requireLogin } from './etcd-login.ts';
import { EtcdMember } from './etcd-member.ts';

export interface EtcdAddress {
  /** Default: the loopback interface. */
  readonly host?: Host;
  readonly client: number;
  readonly peer: number;
}

export interface EtcdOptions {
  readonly protocol?: 'http' | 'https';
  /** Extra flags for every member, without the leading dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Overrides the data directory of the first member. */
  readonly firstDataDir?: string;
  /** Replaces the readiness check, which uses plain HTTP. */
  readonly isServing?: (endpoint: string) => Promise<boolean>;
  /** Turns authentication on, with this password for the root user. It must be random, because its hash is a cheap one. */
  readonly password?: string;
  /** The members reach one another through sockets in this directory instead of ports, which a password does not protect. */
  readonly socketDir?: string | undefined;
  readonly onStart?: (program: Program) => void;
}

const READY_WITHIN_MS = 20_000;
const START_ATTEMPTS = 3;

export class EtcdCluster {
  readonly members: readonly EtcdMember[];
  readonly endpoints: readonly string[];
  readonly #isServing: EtcdOptions['isServing'];
  readonly #password: string | undefined;

  /** Member N keeps its data in `dir/etcd-N` and logs to `dir/etcd-N.log`. Nothing runs until `heal` is called. */
  constructor(dir: string, addresses: readonly EtcdAddress[], options: EtcdOptions = {}) {
    const { protocol = 'http', socketDir, onStart } = options;
    const peerScheme = socketDir === undefined ? 'http' : 'unix';
    const nameOf = (index: number): string => `etcd-${index + 1}`;
    const peerUrl = ({ host = LOOPBACK_HOST, peer }: EtcdAddress): string => `${peerScheme}://${host.address}:${peer}`;
    this.members = addresses.map((address, index) => {
      const { host = LOOPBACK_HOST, client } = address;
      const name = nameOf(index);
      const clientUrl = (ip: string): string => `${protocol}://${ip}:${client}`;
      const endpoint = clientUrl(host.address);
      const controlEndpoint = clientUrl(host.controlAddress);
      const flags = {
        name,
        'data-dir': (index === 0 ? options.firstDataDir : undefined) ?? join(dir, name),
        logger: 'zap',
        'log-level': 'warn',
        'listen-client-urls': [...new Set([endpoint, controlEndpoint])].join(','),
        'advertise-client-urls': endpoint,
        'listen-peer-urls': peerUrl(address),
        'initial-advertise-peer-urls': peerUrl(address),
        'initial-cluster': addresses.map((each, at) => `${nameOf(at)}=${peerUrl(each)}`).join(','),
        ...(options.password !== undefined && { 'bcrypt-cost': '4' }),
        ...options.flags,
      };
      return new EtcdMember({
        host,
        endpoint,
        controlEndpoint,
        flags,
        logFile: join(dir, `${name}.log`),
        socketDir,
        onStart,
      });
    });
    this.endpoints = this.members.map(({ endpoint }) => endpoint);
    this.#isServing = options.isServing;
    this.#password = options.password;
  }

  /** Thaws and starts every member, and waits until each one serves linearizable reads. */
  async heal(): Promise<void> {
    if (findProgram('etcd') === undefined) throw new StartError(DEMO_ERRORS.etcdNotInstalled());
    for (const member of this.members) {
      member.thaw();
      member.start();
    }
    for (const member of this.members) {
      if (await holdsWithin(() => this.#serves(member), READY_WITHIN_MS)) continue;
      throw new StartError(DEMO_ERRORS.etcdNotReady({ seconds: READY_WITHIN_MS / 1_000, logFile: member.logFile }));
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }

  async #serves(member: EtcdMember): Promise<boolean> {
    if (this.#isServing !== undefined) return this.#isServing(member.endpoint);
    if (this.#password !== undefined) return requireLogin(member, this.#password);
    return (await member.request('kv/range', { key: 'AA==' })) !== undefined;
  }
}

export async function loopbackEtcdAddresses(size: number): Promise<readonly EtcdAddress[]> {
  const ports = await freePorts(2 * size);
  return ports.slice(0, size).map((client, index) => ({ client, peer: ports[size + index] ?? 0 }));
}

/** Starts etcd by itself in a temporary directory, which `stop` removes. */
export async function startEtcd(options: EtcdOptions & { readonly size: number }): Promise<EtcdCluster> {
  for (let attempt = 1; ; attempt += 1) {
    const dir = await mkdtemp(join(tmpdir(), 'kornak-etcd-'));
    const cluster = new TemporaryEtcd(dir, await loopbackEtcdAddresses(options.size), options);
    try {
      await cluster.heal();
      return cluster;
    } catch (error) {
      await cluster.stop();
      // Another program may have taken one of the ports.
      if (attempt === START_ATTEMPTS) throw error;
    }
  }
}

class TemporaryEtcd extends EtcdCluster {
  readonly #dir: string;

  constructor(dir: string, addresses: readonly EtcdAddress[], options: EtcdOptions) {
    super(dir, addresses, options);
    this.#dir = dir;
  }

  override async stop(): Promise<void> {
    await super.stop();
    await rm(this.#dir, { recursive: true, force: true });
  }
}
