// An agent that is slow, or is being replaced, misses HAProxy's checks although its PostgreSQL works. This collects the evidence with
// which the router keeps that server's sessions. See docs/adr/0038.
import type { HostPort } from '../../../config/values/address.ts';
import { tryConnecting } from '../../../system/tcp-probe.ts';
import { type DriverContext, routingProblem } from '../driver.ts';
import { type Confirmation, isUnanswered, pathOf } from './plan.ts';
import type { Server } from './runtime-socket.ts';

/** Counted from the start of the read. */
const VALID_MS = 2_000;
const RENEW_MS = 500;
const PROBE_MS = 1_000;

export class SilentAgents {
  readonly #context: DriverContext;
  /** The servers whose agent's last answer was an error status. Silence afterwards does not undo that. */
  #denied = new Set<string>();
  #last: (Confirmation & { readonly askedMs: number }) | undefined;
  #nextMs = -Infinity;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** Never waits, so that a slow etcd cannot delay a failover. New evidence wakes the driver. */
  confirmation(servers: readonly Server[]): Confirmation | undefined {
    const wasDenied = (server: Server): boolean => server.lastCheck !== 'passed' && this.#denied.has(pathOf(server));
    this.#denied = new Set(servers.filter((it) => it.lastCheck === 'denied' || wasDenied(it)).map(pathOf));
    const silent = servers.filter((it) => it.isUp && isUnanswered(it) && !wasDenied(it));
    const nowMs = this.#context.clock.bootMs();
    if (silent.length > 0 && nowMs >= this.#nextMs) void this.#confirm(silent, nowMs);
    if (this.#last === undefined || nowMs - this.#last.askedMs >= VALID_MS) return undefined;
    return { view: this.#last.view, paths: this.#last.paths.filter((path) => !this.#denied.has(path)) };
  }

  async #confirm(servers: readonly Server[], askedMs: number): Promise<void> {
    this.#nextMs = Infinity;
    try {
      const probes = Promise.all(servers.map(({ address }) => acceptsConnections(address)));
      const [view, accepts] = await Promise.all([this.#context.readCluster(), probes]);
      this.#last = { view, paths: servers.filter((_, index) => accepts[index]).map(pathOf), askedMs };
      this.#context.wake();
    } catch (error) {
      this.#context.log.log('DEBUG', `cannot confirm the role of a silent member: ${routingProblem(error).message}`);
    } finally {
      this.#nextMs = askedMs + RENEW_MS;
    }
  }
}

async function acceptsConnections({ host, port }: HostPort): Promise<boolean> {
  return (await tryConnecting(host, port, PROBE_MS)).kind === 'accepted';
}
