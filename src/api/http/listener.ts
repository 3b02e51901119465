// The listening socket of the REST API, with or without TLS. If a change of settings fails, the old ones stay in effect.
import { X509Certificate } from 'node:crypto';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { API_ERRORS } from '../../errors/api.ts';
import { problemFields } from '../../errors/problem.ts';
import type { Log } from '../../ports/log.ts';
import { type ApiSettings, tlsMaterial } from '../api-settings.ts';
import { Connections, KEPT_OPEN_MS } from './connections.ts';

/** Timeout for sending a response, and the default of those for the handshake and the request. */
export const TRANSFER_MS = 10_000;
const TCP_KEEPALIVE_MS = 3_000;
const LIMITS = {
  keepAliveTimeout: KEPT_OPEN_MS,
  connectionsCheckingInterval: 1_000,
  // Load balancers omit the Host header.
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

  /** Running responses continue, including heartbeat streams. Rejects with the system error. */
  async listen(settings: ApiSettings): Promise<void> {
    const material = settings.tls && (await tlsMaterial(settings.tls));
    const before = this.#bound;
    if (before !== undefined && socketOf(before.settings) === socketOf(settings)) {
      if (before.server instanceof TlsServer && material !== undefined) before.server.setSecureContext(material);
      // Clients that keep their connection must see whether they can verify the new certificate.
      if (!isDeepStrictEqual(material, before.material)) this.#connections.endIdle();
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

  /** When the certificate that it serves expires, in epoch seconds. Undefined without TLS. */
  certificateExpiryS(): number | undefined {
    const cert = this.#bound?.material?.cert;
    return Buffer.isBuffer(cert) ? Date.parse(new X509Certificate(cert).validTo) / 1000 : undefined;
  }

  async #bind(settings: ApiSettings, material: Bound['material']): Promise<void> {
    const verify = settings.tls?.verifyClient ?? 'none';
    const requestTimeout = Math.ceil(settings.requestTimeoutMs ?? TRANSFER_MS);
    const limits = { ...LIMITS, headersTimeout: requestTimeout, requestTimeout };
    const tls = {
      handshakeTimeout: settings.handshakeTimeoutMs ?? TRANSFER_MS,
      requestCert: verify !== 'none',
      rejectUnauthorized: verify === 'required',
    };
    const server = material === undefined ? createServer(limits) : createTlsServer({ ...limits, ...tls, ...material });
    const serve: RequestListener = (request, response) => {
      if (!this.#connections.begin(response)) return;
      // A connection that was accepted under earlier settings is closed after this response.
      if (server !== this.#bound?.server) response.setHeader('Connection', 'close');
      this.#serve(request, response);
    };
    // Handle Expect headers too: the automatic replies of Node.js would bypass the pipelining limit.
    server.on('request', serve).on('checkExpectation', serve);
    server.on('connection', (socket: Socket) => {
      socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
      this.#connections.add(socket);
    });
    await listening(server, settings);
    server.on('error', (error) => {
      const problem = API_ERRORS.listenerFailed({ detail: error.message });
      this.#log.log('ERROR', problem.message, problemFields(problem));
    });
    this.#bound = { server, settings, material };
  }
}

/** The settings that cannot change without a new socket. */
function socketOf({ listen, tls, requestQueueSize, handshakeTimeoutMs, requestTimeoutMs }: ApiSettings): string {
  return JSON.stringify([
    listen,
    tls && (tls.verifyClient ?? 'none'),
    requestQueueSize,
    handshakeTimeoutMs,
    requestTimeoutMs,
  ]);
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
