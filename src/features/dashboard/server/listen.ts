// Opens the dashboard's port.
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createServer as createHttpsServer, Server as HttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import type { DashboardUser } from '../../../config/features/dashboard.ts';
import { type HostPort, hostPortText } from '../../../config/values/address.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Dashboard } from '../dashboard.ts';
import { type AppParts, dashboardApp } from './app.ts';
import { loadAssets } from './assets.ts';
import { Sessions } from './sessions.ts';

export interface TlsMaterial {
  readonly cert: string;
  readonly key: string;
  readonly passphrase: string | undefined;
}

export interface ListenOptions {
  readonly address: HostPort;
  readonly tls: TlsMaterial | undefined;
  readonly users: () => readonly DashboardUser[];
  /** The names that browsers may use, besides IP addresses, localhost and the names in the certificate. */
  readonly hostNames: () => readonly string[];
  readonly onLogin: AppParts['onLogin'];
}

export interface Listener {
  readonly port: number;
  /** Uses a renewed certificate for new connections. */
  replaceCertificate(tls: TlsMaterial): void;
  close(): Promise<void>;
}

const CONNECTIONS_MAX = 500;
const TIMEOUTS = { headersTimeout: 10_000, requestTimeout: 30_000 };

/** Throws Refusal if the address cannot be used. */
export async function listen(dashboard: Dashboard, options: ListenOptions): Promise<Listener> {
  const { address, tls, users, hostNames, onLogin } = options;
  let certificate = tls && new X509Certificate(tls.cert);
  const app = dashboardApp({
    dashboard,
    assets: await loadAssets(),
    sessions: new Sessions(users),
    isTls: tls !== undefined,
    isKnownName: (name) =>
      hostNames().some((known) => known.toLowerCase() === name) || certificate?.checkHost(name) !== undefined,
    onLogin,
  });
  // The other features share this process, so the global Request and Response must stay as they are.
  const respond = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const onRequest: RequestListener = (request, response) => void respond(request, response);
  const server =
    tls === undefined
      ? createHttpServer(TIMEOUTS, onRequest)
      : createHttpsServer({ ...TIMEOUTS, ...tls, handshakeTimeout: TIMEOUTS.headersTimeout }, onRequest);
  server.maxConnections = CONNECTIONS_MAX;
  try {
    await once(server.listen(address.port, ['', '*'].includes(address.host) ? undefined : address.host), 'listening');
  } catch (error) {
    const detail = reasonOf(error);
    throw new Refusal(DASHBOARD_ERRORS.cannotListen({ address: hostPortText(address), detail }));
  }
  server.on('error', (error) => dashboard.source.logError(error));
  return {
    port: (server.address() as AddressInfo).port,
    replaceCertificate(renewed) {
      if (server instanceof HttpsServer) server.setSecureContext(renewed);
      certificate = new X509Certificate(renewed.cert);
    },
    async close() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}
