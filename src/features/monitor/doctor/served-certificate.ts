import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { httpUrlFrom } from '../../../api/client.ts';
import { type Expiry, expiryOf } from '../facts/certificates.ts';

/** The certificate of an HTTPS server, even an expired one. Nothing is sent after the handshake. Never rejects. */
export function servedCertificate(url: string, budgetMs: number): Promise<Expiry | undefined> {
  const target = httpUrlFrom(url);
  if (target?.protocol !== 'https:') return Promise.resolve(undefined);
  const host = target.hostname.replace(/^\[(.*)\]$/, '$1');
  const options = { host, port: Number(target.port || 443), rejectUnauthorized: false };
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
