// Certificates for tests: an authority, a server on the loopback address and a client, made by openssl.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Certificates {
  readonly ca: string;
  readonly serverCert: string;
  readonly serverKey: string;
  readonly clientCert: string;
  readonly clientKey: string;
  /** Reissues the client certificate from the same authority, into the same files. */
  renewClient(): void;
  remove(): void;
}

/** `commonName` gives the server a certificate with that name and no alternative names. */
export function makeCertificates(commonName?: string): Certificates {
  const dir = mkdtempSync(join(tmpdir(), 'certificates-'));
  const at = (name: string) => join(dir, name);
  const openssl = (...args: readonly string[]) => execFileSync('openssl', args, { cwd: dir, stdio: 'pipe' });
  const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  openssl('req', '-x509', ...curve, '-keyout', 'ca.key', '-out', 'ca.crt', '-subj', '/CN=test authority', '-days', '2');
  const sign = (name: string, subject: string, extensions: string) => {
    writeFileSync(at(`${name}.ext`), extensions);
    openssl('req', ...curve, '-keyout', `${name}.key`, '-out', `${name}.csr`, '-subj', subject);
    const signer = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-CAcreateserial', '-days', '2', '-extfile', `${name}.ext`];
    openssl('x509', '-req', '-in', `${name}.csr`, '-out', `${name}.crt`, ...signer);
  };
  // etcd's gateway dials its own server with the server's certificate, so that must do for a client too.
  const names = commonName === undefined ? 'subjectAltName=IP:127.0.0.1\n' : '';
  sign('server', `/CN=${commonName ?? 'server'}`, `${names}extendedKeyUsage=serverAuth,clientAuth\n`);
  // With a common name etcd would refuse it at the gateway once users exist.
  const renewClient = () => sign('client', '/O=test', 'extendedKeyUsage=clientAuth\n');
  renewClient();
  return {
    ca: at('ca.crt'),
    serverCert: at('server.crt'),
    serverKey: at('server.key'),
    clientCert: at('client.crt'),
    clientKey: at('client.key'),
    renewClient,
    remove: () => rmSync(dir, { recursive: true, force: true }),
  };
}
