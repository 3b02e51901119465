import { isIP } from 'node:net';
import type { SecureContext } from 'node:tls';
import { httpUrlFrom } from '../../../api/client.ts';
import { withoutBrackets } from '../../../core/basics/host-brackets.ts';
import { servedCertificate } from '../../admin/tls/served.ts';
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
    const expiry = await servedExpiry(url, budgetMs, secureContext);
    return expiry === undefined ? [] : [{ ...expiry, member, url: new URL(url).origin }];
  });
  return (await Promise.all(found)).flat();
}

/** From the certificate of an HTTPS server, even an expired one. Never rejects. */
async function servedExpiry(url: string, budgetMs: number, secureContext?: SecureContext): Promise<Expiry | undefined> {
  const target = httpUrlFrom(url);
  if (target?.protocol !== 'https:') return undefined;
  const host = withoutBrackets(target.hostname);
  const server = { host, port: Number(target.port || 443), servername: isIP(host) === 0 ? host : undefined };
  const certificate = await servedCertificate({ ...server, secureContext, timeoutMs: Math.ceil(budgetMs) });
  return certificate && expiryOf(certificate);
}
