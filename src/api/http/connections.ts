// Limits connections by evicting old ones. If new ones were refused instead, a few hundred idle sockets could hide a primary
// from its load balancer.
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** How long an idle connection stays open. Members exchange their alerts every 30 s. */
export const KEPT_OPEN_MS = 45_000;
const CONNECTIONS_MAX = 200;
/** One packet can hold thousands of pipelined requests. Serving them all in a row would delay the lease renewal. */
const PIPELINED_MAX = 4;

interface Connection {
  readonly socket: Socket;
  readonly address: string | undefined;
  readonly open: Set<ServerResponse>;
  isUsed: boolean;
}

export class Connections {
  /** Ordered by last request, oldest first. */
  readonly #all = new Map<string, Connection>();

  add(socket: Socket): void {
    const key = keyOf(socket);
    this.#all.get(key)?.socket.destroy();
    this.#all.set(key, { socket, address: socket.remoteAddress, open: new Set(), isUsed: false });
    socket.once('close', () => this.#all.get(key)?.socket === socket && this.#all.delete(key));
    if (this.#all.size > CONNECTIONS_MAX) this.#makeRoom();
  }

  /** Returns false if the connection was closed, and the request must not be served. */
  begin(response: ServerResponse): boolean {
    const { socket } = response.req;
    const key = keyOf(socket);
    const connection = this.#all.get(key);
    if (connection === undefined || connection.open.size >= PIPELINED_MAX) {
      cutOff(socket);
      return false;
    }
    this.#all.delete(key);
    this.#all.set(key, connection);
    connection.isUsed = true;
    connection.open.add(response);
    response.once('close', () => connection.open.delete(response));
    return true;
  }

  /** Ends the connections that have been used and are waiting for another request. */
  endIdle(): void {
    for (const { socket, open, isUsed } of this.#all.values()) if (isUsed && open.size === 0) socket.destroy();
  }

  endAll(): void {
    for (const { socket } of this.#all.values()) socket.destroy();
  }

  /** Picks the address with the most connections, and closes its oldest one that is not waiting for a response. */
  #makeRoom(): void {
    const counts = new Map<string | undefined, number>();
    for (const { address } of this.#all.values()) counts.set(address, (counts.get(address) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const theirs = [...this.#all].filter(([, { address }]) => counts.get(address) === most);
    const [key, connection] = theirs.find(([, { open }]) => ![...open].some(isOwed)) ?? theirs.at(-1) ?? [];
    connection?.socket.destroy();
    this.#all.delete(key ?? '');
  }
}

/** Node.js keeps parsing buffered input after a socket is destroyed, and has no public way to stop it. A test covers this. */
function cutOff(socket: Socket): void {
  if ('parser' in socket && socket.parser instanceof Object) Object.assign(socket.parser, { onIncoming: () => -1 });
  socket.destroy();
}

function isOwed({ req, writableEnded }: ServerResponse): boolean {
  return req.complete && !writableEnded;
}

/** With TLS, a request's socket is a different object from the one that the listener accepted. */
function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
