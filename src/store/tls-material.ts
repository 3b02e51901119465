// Reads the current contents of the TLS files.
import { readFileSync, statSync } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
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

/** Changes when one of the files does. */
export function tlsStamp(files: TlsFiles | undefined): string {
  const stamps = [files?.ca, files?.cert, files?.key].map((path) => {
    const stat = path === undefined ? undefined : statSync(path, { throwIfNoEntry: false });
    return stat === undefined ? '-' : `${stat.mtimeMs}/${stat.ino}`;
  });
  return stamps.join(' ');
}

function contentsOf({ ca, defaultCa, cert, key = cert }: TlsFiles): SecureContextOptions {
  return { ca: contentOf(ca) ?? defaultCa?.(), cert: contentOf(cert), key: contentOf(key) };
}

function contentOf(path: string | undefined): Buffer | undefined {
  return path === undefined ? undefined : readFileSync(path);
}
