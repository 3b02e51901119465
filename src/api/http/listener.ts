// The socket that the REST API listens on, with TLS or without. It is changed under way, and stays as it was where that fails.
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { SecureContextOptions } from 'node:tls';
import type { Log } from '../../ports/log.ts';
import { type ApiSettings, tlsMaterial } from '../api-settings.ts';
import { Connections } from './connections.ts';

/** For a request to arrive, and for its answer to be taken. */
export const TRANSFER_MS = 10_000;
const TCP_KEEPALIVE_MS = 3_000;
const LIMITS = {
  headersTimeout: TRANSFER_MS,
  requestTimeout: TRANSFER_MS,
  keepAliveTimeout: 5_000,
  connectionsCheckingInterval: 1_000,
  // Load balancers leave it out.
  requireHostHeader: false,
  maxHeaderSize: 16 * 1024,
};

interface Bound {
  readonly server: Server;
  readonly settings: ApiSettings;
  readonly material: SecureContextOptions | undefined;
}

export class Listener {
  readonly #serve: RequestListener;
  readonly #log: Log;
  readonly #connections = new Connections();
  #bound: Bound | undefined;

  constructor(serve: RequestListener, log: Log) {
    this.#serve = serve;
    this.#log = log;
  }

  /** Answers under way go on, heartbeats among them. Rejects with the error of the system. */
  async listen(settings: ApiSettings): Promise<void> {
    const material = settings.tls && (await tlsMaterial(settings.tls));
    const before = this.#bound;
    if (before !== undefined && socketOf(before.settings) === socketOf(settings)) {
      if (before.server instanceof TlsServer && material !== undefined) before.server.setSecureContext(material);
      this.#bound = { ...before, material };
      return;
    }
    before?.server.close();
    this.#bound = undefined;
    try {
      await this.#bind(settings, material);
    } catch (error) {
      if (before !== undefined) await this.#bind(before.settings, before.material);
      throw error;
    }
  }

  async close(): Promise<void> {
    const server = this.#bound?.server;
    this.#bound = undefined;
    const closed = server && new Promise((resolve) => server.close(resolve));
    this.#connections.endAll();
    await closed;
  }

  address(): ApiSettings['listen'] | undefined {
    const bound = this.#bound?.server.address();
    return typeof bound === 'object' && bound !== null ? { host: bound.address, port: bound.port } : undefined;
  }

  async #bind(settings: ApiSettings, material: Bound['material']): Promise<void> {
    const verify = settings.tls?.verifyClient ?? 'none';
    const tls = {
      handshakeTimeout: TRANSFER_MS,
      requestCert: verify !== 'none',
      rejectUnauthorized: verify === 'required',
    };
    const server = material === undefined ? createServer(LIMITS) : createTlsServer({ ...LIMITS, ...tls, ...material });
    const serve: RequestListener = (request, response) => {
      if (!this.#connections.begin(response)) return;
      // A connection that was let in by earlier rules ends with its answer.
      if (server !== this.#bound?.server) response.setHeader('Connection', 'close');
      this.#serve(request, response);
    };
    // What Node answers by itself is under no limit of ours.
    server.on('request', serve).on('checkExpectation', serve);
    server.on('connection', (socket: Socket) => {
      socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
      this.#connections.add(socket);
    });
    await listening(server, settings);
    server.on('error', (error) => this.#log.log('ERROR', 'the API listener failed', { why: error.message }));
    this.#bound = { server, settings, material };
  }
}

/** What a listener cannot change without beginning anew. */
function socketOf({ listen, tls, requestQueueSize }: ApiSettings): string {
  return JSON.stringify([listen, tls && (tls.verifyClient ?? 'none'), requestQueueSize]);
}

function listening(server: Server, { listen: { host, port }, requestQueueSize: backlog }: ApiSettings): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: host === '' || host === '*' ? undefined : host, port, backlog }, () => {
      server.off('error', reject);
      resolve();
    });
  });
}
