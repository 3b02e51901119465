import { readFile } from 'node:fs/promises';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { Redacted } from '../core/model/redacted.ts';
import type { BasicAuthentication } from './security/access.ts';

export interface ApiTls {
  readonly certFile: string;
  /** Undefined if the key is in the certificate file. */
  readonly keyFile: string | undefined;
  readonly keyPassword: Redacted<string> | undefined;
  /** The CA that client certificates are verified against. */
  readonly caFile?: string | undefined;
  readonly ciphers?: string | undefined;
  /** `optional` requires a certificate for requests that change something, `required` for all requests. */
  readonly verifyClient?: 'none' | 'optional' | 'required';
}

/** All settings can be changed while the listener runs. */
export interface ApiSettings {
  /** Host '' or '*' means all addresses. Port 0 picks a free port. */
  readonly listen: { readonly host: string; readonly port: number };
  readonly authentication?: BasicAuthentication | undefined;
  /** Accepted too, with the same user name. */
  readonly secondPassword?: Redacted<string> | undefined;
  /** Accepted if nothing else protects the API. Without any, the members' hosts are admitted by address. */
  readonly defaultLogins?: readonly BasicAuthentication[];
  readonly tls?: ApiTls | undefined;
  /** Hosts, addresses and networks that may send modifying requests. */
  readonly allowlist?: readonly string[] | undefined;
  readonly allowsMembers?: boolean;
  /** Added to every response. */
  readonly extraHeaders?: Readonly<Record<string, string>>;
  /** The listen backlog. */
  readonly requestQueueSize?: number | undefined;
  readonly handshakeTimeoutMs?: number;
  /** For receiving a request, including its body. */
  readonly requestTimeoutMs?: number;
}

/** Reads the TLS files. Rejects if they are unreadable or do not match. */
export async function tlsMaterial({
  certFile,
  keyFile,
  keyPassword,
  caFile,
  ciphers,
}: ApiTls): Promise<SecureContextOptions> {
  const material = {
    cert: await readFile(certFile),
    key: await readFile(keyFile ?? certFile),
    passphrase: keyPassword?.reveal(),
    // Never fall back to the system's CAs: anyone can get a certificate from them.
    ca: caFile === undefined ? [] : await readFile(caFile),
    ciphers,
  };
  createSecureContext(material);
  return material;
}
