import { readFile } from 'node:fs/promises';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { Redacted } from '../core/model/redacted.ts';
import type { BasicAuthentication } from './security/access.ts';

export interface ApiTls {
  readonly certFile: string;
  /** undefined: the key is in the certificate's file. */
  readonly keyFile: string | undefined;
  readonly keyPassword: Redacted<string> | undefined;
  /** What certificates of clients are checked against. */
  readonly caFile?: string | undefined;
  readonly ciphers?: string | undefined;
  /** optional: who changes something shows a certificate. required: everybody does. */
  readonly verifyClient?: 'none' | 'optional' | 'required';
}

/** All of it may change while the listener runs. */
export interface ApiSettings {
  /** Host '' or '*': every address of the machine. Port 0: any that is free. */
  readonly listen: { readonly host: string; readonly port: number };
  readonly authentication?: BasicAuthentication | undefined;
  readonly tls?: ApiTls | undefined;
  /** Hosts, addresses and networks that may change something. */
  readonly allowlist?: readonly string[] | undefined;
  readonly allowsMembers?: boolean;
  /** Of every answer. */
  readonly extraHeaders?: Readonly<Record<string, string>>;
  /** Connections that wait to be accepted. */
  readonly requestQueueSize?: number | undefined;
}

/** What the files hold now. Rejects where they cannot be read, or do not belong together. */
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
    // Never those that the system trusts: anybody can buy a certificate of theirs.
    ca: caFile === undefined ? [] : await readFile(caFile),
    ciphers,
  };
  createSecureContext(material);
  return material;
}
