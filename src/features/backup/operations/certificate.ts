// Certificates for one backup. Each side creates its own key and trusts only the other's certificate, so no key leaves its host.
// oxlint-disable-next-line import/no-unassigned-import -- the X.509 library needs this polyfill before it loads
import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** Wide on both sides, because the members' clocks may differ. */
const VALID_MS = 30 * 86_400_000;

export async function selfSigned(
  commonName: string,
  host: string,
): Promise<{ readonly certificate: string; readonly key: string }> {
  const keys = await webcrypto.subtle.generateKey(P256, true, ['sign', 'verify']);
  // pgBackRest 2.45 compares an IP address with the DNS names, and later versions with the IP addresses.
  const names = [
    { type: 'dns', value: host } as const,
    ...(isIP(host) === 0 ? [] : [{ type: 'ip', value: host } as const]),
  ];
  const certificate = await x509.X509CertificateGenerator.createSelfSigned(
    {
      name: `CN=${commonName}`,
      keys,
      signingAlgorithm: P256,
      notBefore: new Date(Date.now() - VALID_MS),
      notAfter: new Date(Date.now() + VALID_MS),
      extensions: [new x509.SubjectAlternativeNameExtension(names)],
    },
    webcrypto,
  );
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { certificate: `${certificate.toString('pem')}\n`, key: String(key) };
}
