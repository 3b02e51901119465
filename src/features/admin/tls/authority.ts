// Creates a private certificate authority, and issues certificates from it or from the user's own.
// oxlint-disable-next-line import/no-unassigned-import -- the X.509 library needs this polyfill before it loads
import 'reflect-metadata';
import { createPrivateKey, generateKeyPairSync, randomBytes, webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import * as x509 from '@peculiar/x509';
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { certificatesIn, checkAuthority, type KeyPair } from './certificates.ts';
import { Refusal } from '../../../system/refusal.ts';

export const AUTHORITY_DAYS = 3650;
/** The longest validity that Apple's verifier accepts from a private CA. */
export const CERTIFICATE_DAYS = 825;
/** Certificates start in the past, for members whose clocks are behind. */
const CLOCK_SKEW_MS = 3_600_000;
const COMMON_NAME_MAX = 64;
const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const CURVES: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };
const crypto = webcrypto as unknown as Parameters<typeof x509.cryptoProvider.set>[0] & typeof webcrypto;

export interface CertificateRequest {
  /** Undefined for etcd: with authentication on, its HTTP gateway refuses a client certificate that has a common name. */
  readonly commonName: string | undefined;
  /** Host names and IP addresses. Empty for a certificate that only identifies a client. */
  readonly hosts: readonly string[];
  /** The certificate's lifetime. With Infinity, it expires with its CA. */
  readonly days?: number | undefined;
}

export async function createAuthority(cluster: string, now: Date, days = AUTHORITY_DAYS): Promise<KeyPair> {
  const { key, publicKey } = newKey();
  // The suffix keeps two authorities of one cluster apart while both are trusted.
  const subject = nameOf(`${cluster.slice(0, 40)} CA ${randomBytes(4).toString('hex')}`);
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...validity(now, days),
      ...(await signer(key)),
      subject,
      issuer: subject,
      publicKey,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(publicKey, false, crypto),
      ],
    },
    crypto,
  );
  return { certificate: `${certificate.toString('pem')}\n`, key };
}

/**
 * Issues a certificate with a new key, valid for both servers and clients. It never outlasts the authority. Throws Refusal if the
 * authority has expired or does not match its key, or if a host is invalid.
 */
export async function issueCertificate(authority: KeyPair, request: CertificateRequest, now: Date): Promise<KeyPair> {
  const chain = checkAuthority(authority, now);
  const issuer = new x509.X509Certificate(chain[0].raw);
  const issuerKeyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const { key, publicKey } = newKey();
  const period = validity(now, request.days ?? CERTIFICATE_DAYS, issuer.notAfter.getTime());
  const names = [...new Set(request.hosts)].map(alternativeName);
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...period,
      ...(await signer(authority.key)),
      subject: nameOf(request.commonName),
      issuer: issuer.subjectName,
      publicKey,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
        await x509.SubjectKeyIdentifierExtension.create(publicKey, false, crypto),
        ...(issuerKeyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerKeyId)]),
        ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      ],
    },
    crypto,
  );
  const intermediates = chain.filter((each) => !each.checkIssued(each));
  const pems = [new X509Certificate(certificate.toString('pem')), ...intermediates].map((each) => each.toString());
  return { certificate: pems.join(''), key };
}

function newKey(): { readonly key: string; readonly publicKey: x509.PublicKey } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', {
    namedCurve: P256.namedCurve,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  });
  return { key: privateKey, publicKey: new x509.PublicKey(publicKey) };
}

async function signer(pem: string) {
  const key = createPrivateKey(pem);
  const namedCurve = CURVES[key.asymmetricKeyDetails?.namedCurve ?? ''];
  if (key.asymmetricKeyType !== 'rsa' && namedCurve === undefined)
    throw new Refusal(ADMIN_ERRORS.unusableAuthority({ reason: 'its key is neither RSA nor ECDSA on a NIST curve' }));
  const signingAlgorithm =
    namedCurve === undefined ? { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' } : { ...P256, namedCurve };
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return {
    signingAlgorithm,
    signingKey: await crypto.subtle.importKey('pkcs8', der, signingAlgorithm, false, ['sign']),
  };
}

/** `days` includes the time in the past and the last second, as verifiers count it. */
function validity(now: Date, days: number, latestMs = Infinity) {
  const startMs = now.getTime() - CLOCK_SKEW_MS;
  return {
    serialNumber: `01${randomBytes(16).toString('hex')}`,
    notBefore: new Date(startMs),
    notAfter: new Date(Math.min(startMs + days * DAY_MS - 1_000, latestMs)),
  };
}

/** Typed values, so that commas, quotes and a leading # in a name stay text. */
function nameOf(commonName: string | undefined): x509.Name {
  const common = commonName === undefined ? [] : [{ CN: [{ utf8String: commonName.slice(0, COMMON_NAME_MAX) }] }];
  return new x509.Name([{ O: [{ utf8String: 'Kornak' }] }, ...common]);
}

/** Whether the authority signed the first certificate in the text. */
export function isFrom(authority: KeyPair, certificate: string): boolean {
  const [issuer] = certificatesIn(authority.certificate);
  const [issued] = certificatesIn(certificate);
  return issuer !== undefined && issued?.verify(issuer.publicKey) === true;
}

/** The name as a certificate holds it. Undefined if the text is not a host name. */
export function dnsName(host: string): string | undefined {
  const name = /[\s/?#\\]/.test(host) ? '' : domainToASCII(host);
  return /^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/.test(name) && isIP(name) === 0 ? name : undefined;
}

function alternativeName(host: string): x509.JsonGeneralName {
  if (isIP(host) !== 0 && !host.includes('%')) return { type: 'ip', value: host };
  const value = dnsName(host);
  if (value === undefined) throw new Refusal(ADMIN_ERRORS.invalidHost({ host: JSON.stringify(host) }));
  return { type: 'dns', value };
}
