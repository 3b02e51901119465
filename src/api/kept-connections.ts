// The TLS connections that stay open between periodic calls. A handshake costs both sides several times as much as a request.
import { Agent } from 'node:https';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { KEPT_OPEN_MS } from './http/connections.ts';

/** The client closes first, so that no request meets a connection that the server is closing. */
const IDLE_MS = KEPT_OPEN_MS - 1_000;

export class KeptConnections {
  readonly agent = new Agent({
    keepAlive: true,
    keepAliveMsecs: IDLE_MS,
    timeout: IDLE_MS,
    maxFreeSockets: 1,
    maxCachedSessions: 0,
  });
  readonly #expiryMs = new WeakMap<Socket, number>();

  /** Whether one to `target` is idle. It closes one whose certificate has expired, because a new connection would fail. */
  has(target: URL): boolean {
    const { hostname, port = 443 } = urlToHttpOptions(target);
    const sockets = Object.entries(this.agent.freeSockets).flatMap(([name, list = []]) =>
      name.startsWith(`${hostname}:${port}:`) ? list : [],
    );
    for (const socket of sockets) if (Date.now() > this.#expiryOf(socket)) socket.destroy();
    return sockets.some(({ destroyed }) => !destroyed);
  }

  #expiryOf(socket: Socket): number {
    const read = (): number =>
      socket instanceof TLSSocket ? Date.parse(socket.getPeerX509Certificate()?.validTo ?? '') : Number.NaN;
    const atMs = this.#expiryMs.get(socket) ?? read();
    this.#expiryMs.set(socket, atMs);
    return atMs;
  }
}
