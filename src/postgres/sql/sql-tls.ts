// libpq's sslmode and its kin, for the connections that the agent makes itself.
import { readdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import type { Login } from '../options.ts';

export type Transport = 'plain' | 'tls';

/** In the order in which they are tried. What does not leave the machine is not encrypted unasked: a failover waits for it. */
export function transportsFor(host: string, { options = {} }: Login): readonly [Transport, Transport?] {
  const { sslmode = 'prefer', sslcert } = options;
  if (host.startsWith('/') || sslmode === 'disable') return ['plain'];
  if (sslmode !== 'prefer' && sslmode !== 'allow') return ['tls'];
  const isLocal = /^(localhost|::1|127\.[\d.]+)$/.test(host) && sslcert === undefined;
  return sslmode === 'allow' || isLocal ? ['plain', 'tls'] : ['tls', 'plain'];
}

/** As libpq has it: a root certificate that is named is checked against in every mode, the name only with verify-full. */
export async function tlsOptions(host: string, { options = {}, sslPassword }: Login): Promise<ConnectionOptions> {
  const { sslmode = '', sslcert, sslkey = sslcert, sslrootcert } = options;
  const root = sslrootcert ?? (sslmode.startsWith('verify') ? join(homedir(), '.postgresql/root.crt') : undefined);
  return {
    rejectUnauthorized: root !== undefined,
    checkServerIdentity: (_, shown) => (sslmode === 'verify-full' ? checkServerIdentity(host, shown) : undefined),
    ca: await contentOf(root === 'system' ? undefined : root),
    cert: await contentOf(sslcert),
    key: await contentOf(sslkey),
    passphrase: sslPassword?.reveal(),
    crl: await revocations(options),
  };
}

async function revocations({ sslcrl, sslcrldir }: Readonly<Record<string, string>>): Promise<Buffer[]> {
  const names = sslcrldir === undefined ? [] : await readdir(sslcrldir);
  const paths = names.filter((name) => /\.r\d+$/.test(name)).map((name) => join(sslcrldir ?? '', name));
  const lists = await Promise.all([sslcrl, ...paths].map(contentOf));
  return lists.filter((list) => list !== undefined);
}

async function contentOf(path: string | undefined): Promise<Buffer | undefined> {
  return path === undefined ? undefined : readFile(path);
}
