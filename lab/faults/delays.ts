// Adds network delay without netem, which not every kernel has. Connections between hosts are redirected through a proxy
// on the host that opens them. Install the proxies before a fault, so that existing connections are delayed too.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type Host, HOST_PORTS } from '../../src/local/network/host.ts';
import { labProgram } from '../program.ts';
import { run } from '../../src/local/process/run.ts';
import { nft } from './packet-filter.ts';

const FIRST_LISTENER = 30_000;
/** The proxies run in this group, whose connections are not redirected. */
const PROXY_GROUP = 65_534;
const TABLE = 'delays';
const PROXY_START_MS = 30_000;

export class Delays {
  readonly #hosts: readonly Host[];
  readonly #proxies = new Map<Host, ChildProcess>();

  constructor(hosts: readonly Host[]) {
    this.#hosts = hosts;
  }

  async install(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => this.#installOn(host)));
    await this.#resetConnections();
  }

  /** Delays all traffic to and from one host. */
  set(target: Host, delayMs: number): void {
    for (const [host, proxy] of this.#proxies) {
      const to = host === target ? null : target.address;
      proxy.stdin?.write(`${JSON.stringify({ to, delayMs })}\n`);
    }
  }

  /** Delays both directions of the connections that `sources` open to `targets`. */
  setBetween(sources: readonly Host[], targets: readonly Host[], delayMs: number): void {
    for (const host of sources)
      for (const { address } of targets)
        this.#proxies.get(host)?.stdin?.write(`${JSON.stringify({ to: address, delayMs })}\n`);
  }

  async remove(): Promise<void> {
    const proxies = [...this.#proxies];
    this.#proxies.clear();
    for (const [host, proxy] of proxies) {
      proxy.kill('SIGKILL');
      await removeRedirects(host);
    }
    // A proxy's last packets are lost with its redirect rule, which would leave half-open connections.
    await this.#resetConnections();
  }

  async #installOn(host: Host): Promise<void> {
    const routes = this.#peersOf(host)
      .flatMap(({ address }) => Object.values(HOST_PORTS).map((port) => ({ address, port })))
      .map((route, index) => ({ address: route.address, port: route.port, listen: FIRST_LISTENER + index }));
    const inGroup = ['setpriv', `--regid=${PROXY_GROUP}`, '--clear-groups'];
    const [file = '', ...args] = [...host.launchPrefix, ...inGroup, ...labProgram('faults/delay-proxy.js')];
    const proxy = spawn(file, [...args, JSON.stringify(routes)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#proxies.set(host, proxy);
    // The proxy dies when its host is killed. The host then restarts without it.
    proxy.stdin.on('error', () => undefined);
    proxy.once('exit', () => {
      if (this.#proxies.get(host) !== proxy) return;
      this.#proxies.delete(host);
      void removeRedirects(host);
    });
    await once(proxy.stdout, 'data', { signal: AbortSignal.timeout(PROXY_START_MS) });
    const redirects = routes.map(
      ({ address, port, listen }) => `ip daddr ${address} tcp dport ${port} redirect to :${listen};`,
    );
    await nft(
      host,
      `table inet ${TABLE} {
        chain out { type nat hook output priority -100; meta skgid ${PROXY_GROUP} return; ${redirects.join(' ')} }
      }`,
    );
  }

  async #resetConnections(): Promise<void> {
    for (const host of this.#hosts)
      for (const { address } of this.#peersOf(host)) await run([...host.enter, 'ss', '-K', 'dst', address]);
  }

  #peersOf(host: Host): readonly Host[] {
    return this.#hosts.filter((other) => other !== host);
  }
}

async function removeRedirects(host: Host): Promise<void> {
  await nft(host, `delete table inet ${TABLE}`).catch(() => undefined);
}
