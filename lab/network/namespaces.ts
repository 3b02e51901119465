// Several hosts on one machine. Each has a network namespace, and a bridge in one more namespace is their switch.
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { ProcessGroup } from '../process/process-group.ts';
import { run, runChecked, type RunResult } from '../../src/local/process/run.ts';
import type { Host } from '../../src/local/network/host.ts';
import { tryLock } from '../../src/local/network/ports.ts';
import type { Interruption, LinkQuality, SwitchCommand } from './frame-schedule.ts';
import { SlowSwitch } from './slow-switch.ts';

export interface NamespaceHost extends Host {
  readonly namespace: string;
  readonly group: ProcessGroup;
}

/** Covers the cluster addresses (10.77.N.x) and control addresses (10.78.N.x) of every reachable network. */
export const LAB_SUBNET = '10.76.0.0/14';
const SUBNETS = 250;

/** Returns why network namespaces are unavailable, or undefined if they work. */
export function namespacesMissing(): string | undefined {
  const probe = `kornak-probe-${process.pid}`;
  try {
    execFileSync('ip', ['netns', 'add', probe], { stdio: 'pipe' });
    execFileSync('ip', ['netns', 'del', probe], { stdio: 'pipe' });
    return undefined;
  } catch (error) {
    return `cannot create network namespaces: ${String(error)}`;
  }
}

export class Network {
  readonly hosts: readonly NamespaceHost[];
  readonly #name: string;
  readonly #switch: string;
  /** In a routed network, the addresses that the hosts may announce. */
  #floating: readonly string[] | undefined;
  #slowSwitch: SlowSwitch | undefined;
  #hasPublicLinks = false;
  #mtu: number | undefined;

  private constructor(name: string, hosts: readonly NamespaceHost[]) {
    this.#name = name;
    this.#switch = `${name}-sw`;
    this.hosts = hosts;
  }

  /** An isolated network with the given addresses, all in one /24. Use `run` to reach its hosts. */
  static async create(name: string, addresses: readonly string[]): Promise<Network> {
    const hosts = addresses.map((address, index) => newHost(`${name}-${index}`, address, address));
    const network = new Network(name, hosts);
    await network.#build();
    return network;
  }

  /**
   * An isolated network in which the switch routes between the /24s of the addresses. As in a cloud, a dead host causes
   * no ICMP error. Only the `floating` addresses are on every host's link, so that a virtual IP can run for comparison.
   */
  static async createRouted(name: string, addresses: readonly string[], floating: readonly string[]): Promise<Network> {
    const network = await Network.create(name, addresses);
    const router = network.#switch;
    const settings = ['ip_forward=1', 'conf.all.send_redirects=0', 'conf.br0.send_redirects=0'];
    await ip('netns', 'exec', router, 'sysctl', ...settings.map((setting) => `net.ipv4.${setting}`));
    await ip('-n', router, 'link', 'set', 'br0', 'address', '02:00:00:00:01:00');
    for (const gateway of new Set(addresses.map(gatewayOf)))
      await ip('-n', router, 'addr', 'add', `${gateway}/24`, 'dev', 'br0');
    network.#floating = floating;
    for (const host of network.hosts) await network.#route(host);
    return network;
  }

  /** Like `create`, but each host also has eth1, with its `publicAddressOf`, on a second isolated switch. */
  static async createWithPublic(name: string, addresses: readonly string[]): Promise<Network> {
    const network = await Network.create(name, addresses);
    network.#hasPublicLinks = true;
    await ip('-n', network.#switch, 'link', 'add', 'br1', 'up', 'type', 'bridge');
    for (const host of network.hosts) await network.#connectPublic(host);
    return network;
  }

  /**
   * An isolated network, like that of `create`, whose links can be slow, lossy or interrupted. Its switch spends CPU time on
   * each frame, so large transfers need a large `mtu`.
   */
  static async createSlow(
    name: string,
    addresses: readonly string[],
    quality: LinkQuality,
    mtu?: number,
  ): Promise<Network> {
    const network = await Network.create(name, addresses);
    network.#mtu = mtu;
    network.#slowSwitch = await SlowSwitch.start(network.#switch, addresses.length);
    for (const [index, host] of network.hosts.entries()) {
      const bridge = network.#bridgeOf(host);
      await ip('-n', network.#switch, 'link', 'add', bridge, 'up', 'type', 'bridge');
      for (const device of [`tap${index}`, network.#portOf(host)])
        await ip('-n', network.#switch, 'link', 'set', device, 'master', bridge, 'up');
      await network.#setMtu(host);
    }
    network.setQuality(quality);
    return network;
  }

  /** A network that this process reaches through the switch, and through a control link to each host. */
  static async createReachable(name: string, size: number): Promise<Network> {
    const subnet = await reserveSubnet();
    const hosts = Array.from({ length: size }, (_, index) =>
      newHost(`${name}-${index}`, `10.77.${subnet}.${index + 1}`, `10.78.${subnet}.${4 * index + 2}`),
    );
    const network = new Network(name, hosts);
    await network.#build();
    await linkToUs(network.#switch, `klab${subnet}u`, `10.77.${subnet}.254/24`);
    await ip('-n', network.#switch, 'link', 'set', 'lab', 'master', 'br0');
    for (const [index, { namespace, controlAddress }] of hosts.entries()) {
      await linkToUs(namespace, `klab${subnet}c${index}`, `10.78.${subnet}.${4 * index + 1}/30`);
      await ip('-n', namespace, 'addr', 'add', `${controlAddress}/30`, 'dev', 'lab');
    }
    return network;
  }

  /** Unplugs a host at the switch, or plugs it in. Its packets are lost silently. */
  async setCable(host: Host, isPlugged: boolean): Promise<void> {
    for (const port of this.#portsOf(host))
      await ip('-n', this.#switch, 'link', 'set', port, isPlugged ? 'up' : 'down');
  }

  /** Changes all links of a slow network. */
  setQuality(quality: LinkQuality): void {
    this.#commandSwitch({ kind: 'quality', quality });
  }

  /** Gives one host of a slow network a longer round trip to all others. */
  setDistance(host: NamespaceHost, roundTripMs: number): void {
    this.#commandSwitch({ kind: 'distance', port: this.hosts.indexOf(host), roundTripMs });
  }

  /** Holds or loses a host's packets on a slow network, while its programs keep running. Resolves at the end. */
  async interrupt(host: NamespaceHost, forMs: number, packets: Interruption): Promise<void> {
    this.#commandSwitch({ kind: packets, port: this.hosts.indexOf(host), forMs });
    await sleep(forMs);
  }

  /** Also freezes the host's programs, as a live migration does. Its clock and its kernel's timers keep running. */
  async pause(host: NamespaceHost, forMs: number, packets: Interruption = 'hold'): Promise<void> {
    try {
      await Promise.all([this.interrupt(host, forMs, packets), host.group.freeze()]);
    } finally {
      await host.group.thaw();
    }
  }

  /** Like a reboot, ends a host's processes and drops its sockets, firewall rules and added addresses. For isolated networks. */
  async reset(host: NamespaceHost): Promise<void> {
    for (const port of this.#portsOf(host)) await ip('-n', this.#switch, 'link', 'del', port);
    await host.group.reset();
    await ip('netns', 'del', host.namespace);
    await this.#connect(host);
  }

  /** Takes a host's own interface down or up. Unlike an unplugged cable, this gives its programs errors. */
  async setInterface(host: Host, isUp: boolean): Promise<void> {
    await runChecked([...host.enter, 'ip', 'link', 'set', 'eth0', isUp ? 'up' : 'down']);
  }

  /** Starts a program on a host, with private bind mounts (source → target). */
  start(
    host: Host,
    command: readonly string[],
    logFile: string,
    mounts: Readonly<Record<string, string>> = {},
  ): Program {
    const bind = ['sh', '-c', 'mount --bind "$1" "$2" && shift 2 && exec "$@"', 'sh'];
    const binds = Object.entries(mounts).flatMap((paths) => bind.concat(paths));
    const prefix = [...host.launchPrefix, 'unshare', '--mount', ...binds];
    return launch({ command: [...prefix, ...command], logFile, orphanSignal: 'KILL' });
  }

  /** Runs a program on a host to completion. */
  run(host: Host, command: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<RunResult> {
    return run([...host.enter, ...command], { env });
  }

  remove(): Promise<void> {
    return removeNetwork(this.#name);
  }

  async #build(): Promise<void> {
    await ip('netns', 'add', this.#switch);
    await ip('-n', this.#switch, 'link', 'add', 'br0', 'type', 'bridge');
    await ip('-n', this.#switch, 'link', 'set', 'br0', 'up');
    for (const host of this.hosts) await this.#connect(host);
  }

  /** The hardware address is fixed, so that the other hosts' ARP caches stay valid after a reset. */
  async #connect(host: NamespaceHost): Promise<void> {
    const { namespace, address } = host;
    const port = this.#portOf(host);
    await ip('netns', 'add', namespace);
    await ip('-n', namespace, 'link', 'set', 'lo', 'up');
    await ip('link', 'add', 'eth0', 'netns', namespace, 'type', 'veth', 'peer', 'name', port, 'netns', this.#switch);
    await ip('-n', this.#switch, 'link', 'set', port, 'master', this.#bridgeOf(host), 'up');
    await ip('-n', namespace, 'addr', 'add', `${address}/24`, 'dev', 'eth0');
    await ip('-n', namespace, 'link', 'set', 'eth0', 'address', this.#macOf(host), 'up');
    await this.#setMtu(host);
    await this.#route(host);
    await this.#connectPublic(host);
  }

  async #setMtu(host: NamespaceHost): Promise<void> {
    if (this.#mtu === undefined) return;
    const mtu = ['mtu', String(this.#mtu)];
    for (const device of [`tap${this.hosts.indexOf(host)}`, this.#portOf(host)])
      await ip('-n', this.#switch, 'link', 'set', device, ...mtu);
    await ip('-n', host.namespace, 'link', 'set', 'eth0', ...mtu);
  }

  async #connectPublic(host: NamespaceHost): Promise<void> {
    const [, port] = this.#portsOf(host);
    if (port === undefined) return;
    const { namespace, address } = host;
    await ip('link', 'add', 'eth1', 'netns', namespace, 'type', 'veth', 'peer', 'name', port, 'netns', this.#switch);
    await ip('-n', this.#switch, 'link', 'set', port, 'master', 'br1', 'up');
    await ip('-n', namespace, 'addr', 'add', `${publicAddressOf(address)}/24`, 'dev', 'eth1');
    await ip('-n', namespace, 'link', 'set', 'eth1', 'address', this.#macOf(host).replace('02', '06'), 'up');
  }

  async #route(host: NamespaceHost): Promise<void> {
    if (this.#floating === undefined) return;
    const { namespace, address } = host;
    await ip('-n', this.#switch, 'neigh', 'replace', address, 'lladdr', this.#macOf(host), 'dev', 'br0');
    await ip('-n', namespace, 'route', 'add', 'default', 'via', gatewayOf(address));
    for (const each of this.#floating) await ip('-n', namespace, 'route', 'add', each, 'dev', 'eth0');
  }

  #commandSwitch(command: SwitchCommand): void {
    if (this.#slowSwitch === undefined) throw new Error('this needs a network from Network.createSlow');
    this.#slowSwitch.send(command);
  }

  /** On a slow network, each host has its own bridge, which leads only to the slow switch. */
  #bridgeOf(host: Host): string {
    return this.#slowSwitch === undefined ? 'br0' : `br-${this.#portOf(host)}`;
  }

  #macOf(host: NamespaceHost): string {
    return `02:00:00:00:00:${(this.hosts.indexOf(host) + 1).toString(16)}`;
  }

  #portsOf(host: Host): readonly string[] {
    const port = this.#portOf(host);
    return this.#hasPublicLinks ? [port, `${port}-public`] : [port];
  }

  #portOf(host: Host): string {
    return `p${this.hosts.findIndex((each) => each === host)}`;
  }
}

/** Kills everything on the named network and removes it. Does nothing if there is no such network. */
export async function removeNetwork(name: string): Promise<void> {
  const { stdout } = await run(['ip', 'netns', 'list']);
  const namespaces = stdout.split('\n').map((line) => line.split(' ')[0] ?? '');
  for (const namespace of namespaces.filter((each) => each.startsWith(`${name}-`))) {
    const group = new ProcessGroup(namespace);
    await group.kill();
    await group.remove();
    // The kernel removes a namespace lazily. Deleting the link frees the name and address of our end now.
    await run(['ip', '-n', namespace, 'link', 'del', 'lab']);
    await ip('netns', 'del', namespace);
  }
}

/** 203.0.113.11 for 10.0.0.11. That network is reserved for documentation. */
export function publicAddressOf(address: string): string {
  return address.replace(/^.*\./, '203.0.113.');
}

function gatewayOf(address: string): string {
  return address.replace(/\d+$/, '1');
}

function newHost(namespace: string, address: string, controlAddress: string): NamespaceHost {
  const group = new ProcessGroup(namespace);
  const enter = ['nsenter', `--net=/run/netns/${namespace}`];
  const launchPrefix = [...group.prefix, ...enter];
  return { namespace, group, address, controlAddress, listenAddress: '0.0.0.0', enter, launchPrefix };
}

async function reserveSubnet(): Promise<number> {
  // Start at a random subnet, since the links of a run that just ended may still exist.
  const first = Math.floor(Math.random() * SUBNETS);
  for (let offset = 0; offset < SUBNETS; offset += 1) {
    const subnet = (first + offset) % SUBNETS;
    if ((await tryLock(`subnet-${subnet}`)) !== undefined) return subnet;
  }
  throw new Error(`all ${SUBNETS} lab subnets are in use`);
}

/** Creates a link whose far end is the interface `lab` in the namespace. */
async function linkToUs(namespace: string, ourInterface: string, ourAddress: string): Promise<void> {
  await ip('link', 'add', ourInterface, 'type', 'veth', 'peer', 'name', 'lab', 'netns', namespace);
  await ip('addr', 'add', ourAddress, 'dev', ourInterface);
  await ip('link', 'set', ourInterface, 'up');
  await ip('-n', namespace, 'link', 'set', 'lab', 'up');
}

async function ip(...args: string[]): Promise<void> {
  await runChecked(['ip', ...args]);
}
