import { isIP } from 'node:net';
import { connect, type SecureContext } from 'node:tls';
import { httpUrlFrom } from '../../../api/client.ts';
import { type Expiry, expiryOf } from './certificates.ts';

/** The certificate that a TLS server presents. */
export interface ServedCertificate extends Expiry {
  readonly url: string;
  /** Null for etcd. */
  readonly member: string | null;
}

/** Leaves out the servers that do not answer. etcd logs a warning about a client without a certificate, so pass `secureContext`. */
export async function servedCertificates(
  servers: readonly (readonly [member: string | null, url: string])[],
  budgetMs: number,
  secureContext?: SecureContext,
): Promise<readonly ServedCertificate[]> {
  const found = servers.map(async ([member, url]) => {
    const expiry = await servedCertificate(url, budgetMs, secureContext);
    return expiry === undefined ? [] : [{ ...expiry, member, url: new URL(url).origin }];
  });
  return (await Promise.all(found)).flat();
}

/** The certificate of an HTTPS server, even an expired one. Nothing is sent after the handshake. Never rejects. */
function servedCertificate(url: string, budgetMs: number, secureContext?: SecureContext): Promise<Expiry | undefined> {
  const target = httpUrlFrom(url);
  if (target?.protocol !== 'https:') return Promise.resolve(undefined);
  const host = target.hostname.replace(/^\[(.*)\]$/, '$1');
  const options = { host, port: Number(target.port || 443), rejectUnauthorized: false, secureContext };
  return new Promise((resolve) => {
    const finish = (expiry?: Expiry): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(expiry);
    };
    const timer = setTimeout(() => finish(), budgetMs);
    const socket = connect({ ...options, ...(isIP(host) === 0 && { servername: host }) }, () => {
      const certificate = socket.getPeerX509Certificate();
      finish(certificate && expiryOf(certificate));
    });
    socket.on('error', () => finish());
  });
}
