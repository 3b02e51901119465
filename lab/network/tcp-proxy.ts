// A proxy to a local port that can delay traffic, drop it silently, refuse connections or break after a byte limit.
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Transform } from 'node:stream';
import { LOOPBACK } from '../../src/local/network/host.ts';

export interface ProxyOptions {
  /** Added in each direction. */
  readonly delayMs?: number;
  /** The proxy breaks permanently once the server has sent this many bytes. */
  readonly breakAfterBytes?: number;
}

export class TcpProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #bytesLeft: number;
  #isSilent = false;
  #port = 0;

  static async to(port: number, options: ProxyOptions = {}): Promise<TcpProxy> {
    const proxy = new TcpProxy(port, options);
    await proxy.#listen();
    return proxy;
  }

  private constructor(target: number, { delayMs = 0, breakAfterBytes = Infinity }: ProxyOptions) {
    this.#bytesLeft = breakAfterBytes;
    this.#server = createServer((client) => {
      this.#track(client);
      if (this.isBroken) client.destroy();
      else if (this.#isSilent) client.pause();
      else this.#forward(client, target, delayMs);
    });
  }

  get port(): number {
    return this.#port;
  }

  get isBroken(): boolean {
    return this.#bytesLeft <= 0;
  }

  /** Stops forwarding without closing any connection. */
  silence(): void {
    this.#isSilent = true;
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  /** Resets every connection and refuses new ones. */
  async refuse(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.resetAndDestroy();
    await closed;
  }

  /** Closes the old connections and accepts new ones. */
  async heal(): Promise<void> {
    this.#isSilent = false;
    this.#closeConnections();
    if (!this.#server.listening) await this.#listen();
  }

  close(): void {
    this.#closeConnections();
    this.#server.close();
  }

  #forward(client: Socket, target: number, delayMs: number): void {
    const server = connect(target, LOOPBACK);
    this.#track(server);
    client.on('close', () => server.destroy());
    if (delayMs > 0) {
      client.pipe(delayed(delayMs)).pipe(server);
      server.pipe(delayed(delayMs)).pipe(client);
    } else {
      client.pipe(server).pipe(client);
      server.on('close', () => client.destroy());
    }
    server.on('data', (chunk: Buffer) => {
      this.#bytesLeft -= chunk.length;
      if (this.isBroken) this.#closeConnections();
    });
  }

  async #listen(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject).listen(this.#port, LOOPBACK, resolve);
    });
    this.#port = (this.#server.address() as AddressInfo).port;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => this.#sockets.delete(socket));
  }

  #closeConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

function delayed(delayMs: number): Transform {
  return new Transform({ transform: (chunk, _encoding, done) => void setTimeout(done, delayMs, undefined, chunk) });
}
