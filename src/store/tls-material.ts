// The TLS options for a connection to etcd, with the current contents of the files.
import { statSync } from 'node:fs';
import {
  checkServerIdentity,
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import type { CertificateCheck } from '../core/model/certificate-check.ts';
import { readInputSync } from '../system/read-input.ts';
import type { TlsFiles } from './etcd-options.ts';

export type TlsMaterial =
  | { readonly kind: 'ok'; readonly context: SecureContext; readonly stamp: string }
  | { readonly kind: 'unusable'; readonly why: string };

export function readTls(files: TlsFiles | undefined): TlsMaterial {
  try {
    const stamp = tlsStamp(files);
    return { kind: 'ok', context: createSecureContext(files && contentsOf(files)), stamp };
  } catch (error) {
    const reason = error instanceof Error ? error.message : 'unknown error';
    return { kind: 'unusable', why: `cannot load the TLS certificate, key or CA: ${reason}` };
  }
}

const IDENTITY_CHECKS: Readonly<Record<CertificateCheck, typeof checkServerIdentity>> = {
  none: () => undefined,
  authority: () => undefined,
  full: checkServerIdentity,
  'alternative names': (host, certificate) =>
    checkServerIdentity(host, { ...certificate, subject: { ...certificate.subject, CN: '' } }),
};

/** `rejectUnauthorized` is always given, because NODE_TLS_REJECT_UNAUTHORIZED would decide otherwise. */
export function verification(
  check: CertificateCheck = 'full',
): Pick<ConnectionOptions, 'rejectUnauthorized' | 'checkServerIdentity'> {
  return { rejectUnauthorized: check !== 'none', checkServerIdentity: IDENTITY_CHECKS[check] };
}

/** Changes when one of the files does. */
export function tlsStamp(files: TlsFiles | undefined): string {
  return [files?.ca, files?.cert, files?.key].map(fileStamp).join(' ');
}

/** Never throws, because it runs in timer and socket callbacks. `readTls` reports why a file cannot be read. */
function fileStamp(path: string | undefined): string {
  if (path === undefined) return '-';
  try {
    const { mtimeMs, ino } = statSync(path);
    return `${mtimeMs}/${ino}`;
  } catch {
    return '-';
  }
}

function contentsOf({ ca, defaultCa, cert, key = cert }: TlsFiles): SecureContextOptions {
  return { ca: contentOf(ca) ?? defaultCa?.(), cert: contentOf(cert), key: contentOf(key) };
}

function contentOf(path: string | undefined): Buffer | undefined {
  return path === undefined ? undefined : readInputSync(path);
}
