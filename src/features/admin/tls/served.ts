// Fetches the certificate that a running server presents. Nothing is sent after the handshake.
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';

export interface TlsServer {
  readonly host: string;
  readonly port: number;
  /** The name to ask a server for, which may have several certificates. */
  readonly servername?: string | undefined;
  readonly isPostgres?: boolean;
  /** For a server that requires a client certificate. */
  readonly secureContext?: SecureContext | undefined;
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 3_000;
const SSL_REQUEST = Buffer.from('0000000804d2162f', 'hex');

/** Undefined if the server does not answer with TLS. */
export async function servedCertificate(server: TlsServer): Promise<X509Certificate | undefined> {
  const { host, port, servername, isPostgres, secureContext, timeoutMs = TIMEOUT_MS } = server;
  const signal = AbortSignal.timeout(timeoutMs);
  const socket = connect({ host, port }).on('error', () => undefined);
  try {
    await once(socket, 'connect', { signal });
    if (isPostgres) {
      socket.write(SSL_REQUEST);
      if (String((await once(socket, 'data', { signal }))[0]) !== 'S') return undefined;
    }
    const secure = connectTls({ socket, servername, secureContext, rejectUnauthorized: false }).on(
      'error',
      () => undefined,
    );
    await once(secure, 'secureConnect', { signal });
    const certificate = secure.getPeerX509Certificate();
    // Without a clean end, the server would log an error.
    await once(secure.end(), 'finish', { signal }).catch(() => undefined);
    return certificate;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}
