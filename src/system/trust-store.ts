// The certificate authorities that the operating system trusts. Node.js uses a list of its own, so a company's CA that works for
// psql, etcdctl and curl would not work here. Node.js 20 has no option to change that once the process runs.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';

/** Debian and Alpine; Red Hat (two places); SUSE; others. The first that holds certificates counts. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
const CERTIFICATE = /-----BEGIN ((?:TRUSTED )?CERTIFICATE)-----[\sA-Za-z0-9+/=]+-----END \1-----/g;

let cached: { readonly paths: string; readonly authorities: readonly string[] } | undefined;

/** In PEM form. Read once for each choice of paths. */
export function systemAuthorities(): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS } = process.env;
  const paths = JSON.stringify([SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS]);
  if (cached?.paths !== paths) cached = { paths, authorities: readAuthorities(process.env) };
  return [...cached.authorities];
}

/** As in OpenSSL, `SSL_CERT_FILE` replaces the default bundle and `SSL_CERT_DIR` the default directories. */
export function readAuthorities(env: Readonly<NodeJS.ProcessEnv>): readonly string[] {
  const { SSL_CERT_FILE: file = '', SSL_CERT_DIR: dirs = '', NODE_EXTRA_CA_CERTS: extra = '' } = env;
  const system = [
    ...(file === '' ? defaultBundle() : certificatesIn(file)),
    ...(dirs === '' ? DIRECTORIES : dirs.split(':')).flatMap(filesIn).flatMap(certificatesIn),
  ];
  // Minimal container images have no trust store at all.
  const isMissing = system.length === 0 && file === '' && dirs === '';
  return [...new Set([...(isMissing ? rootCertificates : system), ...certificatesIn(extra)])];
}

function defaultBundle(): readonly string[] {
  for (const path of BUNDLES) {
    const certificates = certificatesIn(path);
    if (certificates.length > 0) return certificates;
  }
  return [];
}

/** A directory that cannot be read counts as empty, as in OpenSSL. */
function filesIn(dir: string): readonly string[] {
  try {
    return readdirSync(dir).map((name) => join(dir, name));
  } catch {
    return [];
  }
}

/** A file that cannot be read counts as empty, as in OpenSSL. */
function certificatesIn(path: string): readonly string[] {
  try {
    return statSync(path).isFile() ? (readFileSync(path, 'latin1').match(CERTIFICATE) ?? []) : [];
  } catch {
    return [];
  }
}
