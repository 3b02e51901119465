// Implements libpq's TLS options for the connections that Kornak opens itself.
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import {
  checkServerIdentity,
  type ConnectionOptions,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import { inHome, type Login } from './libpq-defaults.ts';
import { readInput } from './read-input.ts';
import { systemAuthorities } from './trust-store.ts';

export type Transport = 'plain' | 'tls';

/** The transports to try, in order. Local connections try plain first, because a failover waits for them. */
export function transportsFor(host: string, { options = {} }: Login): readonly [Transport, Transport?] {
  const { sslmode = 'prefer', sslcert } = options;
  if (host.startsWith('/') || sslmode === 'disable') return ['plain'];
  if (sslmode !== 'prefer' && sslmode !== 'allow') return ['tls'];
  const isLocal = /^(localhost|::1|127\.[\d.]+)$/.test(host) && sslcert === undefined;
  return sslmode === 'allow' || isLocal ? ['plain', 'tls'] : ['tls', 'plain'];
}

/**
 * As in libpq: files that are not named are looked for in `~/.postgresql`. If there is a root certificate, the server is verified
 * in every mode. The host name is compared only with `verify-full`.
 */
export async function tlsOptions(host: string, { options = {}, sslPassword }: Login): Promise<ConnectionOptions> {
  const { sslmode = '', sslrootcert } = options;
  const usesSystem = sslrootcert === 'system';
  const root = sslrootcert ?? (sslmode.startsWith('verify') ? inHome('.postgresql/root.crt') : undefined);
  const ca = usesSystem ? undefined : await namedOrDefault(root, 'root.crt');
  const material = {
    ...(await clientCertificate(options)),
    passphrase: sslPassword?.reveal(),
    crl: await revocations(options),
    ...(options['ssl_min_protocol_version'] === 'TLSv1.3' && { minVersion: 'TLSv1.3' as const }),
  };
  return {
    rejectUnauthorized: usesSystem || ca !== undefined,
    checkServerIdentity: (_, shown) => (sslmode === 'verify-full' ? checkName(host, shown) : undefined),
    secureContext: contextOf({ ca, ...material }, usesSystem),
  };
}

/** Unlike Node.js, libpq also looks for an IP address in the DNS names, and in the common name unless the certificate lists addresses. */
function checkName(host: string, shown: PeerCertificate): Error | undefined {
  // Node.js quotes a name that has a comma, and escapes the comma.
  const names = shown.subjectaltname?.split(', ') ?? [];
  const hasAddresses = names.some((name) => name.startsWith('IP Address:'));
  const isNamed = names.includes(`DNS:${host}`) || (!hasAddresses && [shown.subject?.CN].flat()[0] === host);
  return isIP(host) !== 0 && isNamed ? undefined : checkServerIdentity(host, shown);
}

/** Without `sslkey`, the key is in the file of the certificate or at its default place. */
async function clientCertificate({ sslcert, sslkey }: Readonly<Record<string, string>>): Promise<SecureContextOptions> {
  const cert = await namedOrDefault(sslcert, 'postgresql.crt');
  if (cert === undefined) return {};
  if (sslkey === undefined && cert.includes('PRIVATE KEY')) return { cert, key: cert };
  return { cert, key: await readTlsFile(sslkey ?? inHome('.postgresql/postgresql.key')) };
}

/** By the content of a login's files. Parsing them, or the system's authorities, takes too long to repeat for every connection. */
const contexts = new Map<string, SecureContext>();
const CONTEXTS_MAX = 8;

function contextOf(material: SecureContextOptions, usesSystem: boolean): SecureContext {
  const content = `${usesSystem} ${JSON.stringify(material)}`;
  const context =
    contexts.get(content) ?? createSecureContext(usesSystem ? { ...material, ca: systemAuthorities() } : material);
  if (contexts.size >= CONTEXTS_MAX) contexts.clear();
  contexts.set(content, context);
  return context;
}

async function revocations({ sslcrl, sslcrldir }: Readonly<Record<string, string>>): Promise<(Buffer | string)[]> {
  const names = sslcrldir === undefined ? [] : await readdir(sslcrldir);
  const paths = names.filter((name) => /\.r\d+$/.test(name)).map((name) => join(sslcrldir ?? '', name));
  const file = sslcrl === undefined && sslcrldir !== undefined ? undefined : await namedOrDefault(sslcrl, 'root.crl');
  const files = [...(file === undefined ? [] : [file]), ...(await Promise.all(paths.map(readTlsFile)))];
  // Node.js reads only the first list of each entry. A file without any stays, so that it is refused.
  return files.flatMap<Buffer | string>(
    (content) => String(content).match(/-----BEGIN X509 CRL-----[^]*?-----END X509 CRL-----/g) ?? content,
  );
}

/** A file that is named must be readable. The default one may be missing. */
function namedOrDefault(path: string | undefined, defaultName: string): Promise<Buffer | undefined> {
  return path === undefined
    ? readTlsFile(inHome(`.postgresql/${defaultName}`)).catch(() => undefined)
    : readTlsFile(path);
}

function readTlsFile(path: string): Promise<Buffer> {
  return readInput(createReadStream(path), path);
}
