// Reads and checks certificates in PEM format.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';

/** Both in PEM format. Intermediate certificates may follow the first one. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateSummary {
  readonly commonName: string | undefined;
  readonly issuer: string;
  readonly hosts: readonly string[];
  /** In ISO 8601 format. */
  readonly expiresAt: string;
  readonly fingerprint: string;
}

export interface Expectation {
  /** Names and addresses that the certificate must cover. */
  readonly hosts: readonly string[];
  /** The trusted authorities in PEM format. If undefined, the issuer is not checked. */
  readonly authorities: string | undefined;
  readonly now: Date;
}

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const CHAIN_LENGTH_MAX = 8;

export const RENEW_BEFORE_MS = 90 * 86_400_000;
/** How early to warn of a CA's expiry. Its replacement must reach every client first. */
export const REPLACE_AUTHORITY_BEFORE_MS = 365 * 86_400_000;

export function isDueForRenewal(expiresAt: string, now: Date): boolean {
  return Date.parse(expiresAt) - now.getTime() < RENEW_BEFORE_MS;
}

/** When the first CA above a certificate expires, in ISO 8601 format. Undefined if neither text has its issuer. */
export function authorityExpiry(certificate: string, authorities: string): string | undefined {
  const [leaf, ...intermediates] = certificatesIn(certificate);
  // A renewed CA may be listed beside its older certificate.
  const known = [...intermediates, ...certificatesIn(authorities)].toSorted(
    (a, b) => Date.parse(b.validTo) - Date.parse(a.validTo),
  );
  const chain = new Set(leaf === undefined ? [] : [leaf]);
  for (const child of chain)
    chain.add(known.find((each) => child.checkIssued(each) && child.verify(each.publicKey)) ?? child);
  const issuers = [...chain].filter((each) => each.fingerprint256 !== leaf?.fingerprint256);
  return issuers.map((each) => summaryOf(each).expiresAt).toSorted()[0];
}

/** The validity period of the first certificate in `pem`. Both times are NaN if there is none. */
export function validityOf(pem: string): { readonly startMs: number; readonly endMs: number } {
  const [first] = certificatesIn(pem);
  return { startMs: Date.parse(first?.validFrom ?? ''), endMs: Date.parse(first?.validTo ?? '') };
}

/** Empty if the text has no certificate, or a damaged one. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  try {
    return (pem.match(PEM_CERTIFICATE) ?? []).map((block) => new X509Certificate(block));
  } catch {
    return [];
  }
}

/** Avoids `toLegacyObject`: on Node.js 20, calling it before node:tls is loaded leaves that module without `createSecureContext`. */
function commonNameIn(name: string | undefined): string | undefined {
  return /(?:^| \+ )CN=(.*?)(?: \+ |$)/m.exec(name ?? '')?.[1]?.replaceAll(/\\(\W)/g, '$1');
}

export function summaryOf(certificate: X509Certificate): CertificateSummary {
  const names = (certificate.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([\w*.:-]+)(?=, |$)/g);
  return {
    commonName: commonNameIn(certificate.subject),
    issuer: commonNameIn(certificate.issuer) ?? certificate.issuer?.replaceAll('\n', ', ') ?? '',
    hosts: [...names].map(([, host = '']) =>
      isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host,
    ),
    expiresAt: new Date(certificate.validTo).toISOString(),
    fingerprint: certificate.fingerprint256,
  };
}

/** Says why a server could not use the pair, or why clients would reject it. Undefined if it is fine. */
export function certificateDefect(pair: KeyPair, expected: Expectation, passphrase?: string): string | undefined {
  const [leaf, ...intermediates] = certificatesIn(pair.certificate);
  if (leaf === undefined) return 'it is not a certificate in PEM format';
  return (
    keyDefect(leaf, pair.key, passphrase) ??
    validityDefect(leaf, expected.hosts, expected.now) ??
    (expected.authorities === undefined
      ? undefined
      : chainDefect(leaf, [...certificatesIn(expected.authorities)], intermediates, expected.now))
  );
}

/** The part of `certificateDefect` that needs only the certificate. */
export function validityDefect(certificate: X509Certificate, hosts: readonly string[], now: Date): string | undefined {
  const missing = hosts.filter((host) => !coversHost(certificate, host));
  return (
    periodDefect('it', certificate, now) ??
    (missing.length > 0 ? `it is not valid for ${missing.join(', ')}` : undefined)
  );
}

/** Returns the authority's certificate, followed by those of its issuers. Throws Refusal if it cannot issue certificates. */
export function checkAuthority(authority: KeyPair, now: Date): readonly [X509Certificate, ...X509Certificate[]] {
  const [own, ...above] = certificatesIn(authority.certificate);
  const refuse = (reason: string): never => {
    throw new Refusal(ADMIN_ERRORS.unusableAuthority({ reason }));
  };
  if (own === undefined) return refuse('it is not a certificate in PEM format');
  const reason = own.ca
    ? (keyDefect(own, authority.key) ?? periodDefect('it', own, now))
    : 'it is not a CA certificate';
  return reason === undefined ? [own, ...above] : refuse(reason);
}

function coversHost(certificate: X509Certificate, host: string): boolean {
  return (
    (isIP(host) === 0 ? certificate.checkHost(domainToASCII(host) || host) : certificate.checkIP(host)) !== undefined
  );
}

function keyDefect(certificate: X509Certificate, pem: string, passphrase = ''): string | undefined {
  let key: KeyObject;
  try {
    key = createPrivateKey({ key: pem, passphrase });
  } catch {
    return pem.includes('ENCRYPTED') ? 'its key is encrypted' : 'its key is not a private key in PEM format';
  }
  return certificate.checkPrivateKey(key) ? undefined : 'it does not match its key';
}

function periodDefect(subject: string, certificate: X509Certificate, now: Date): string | undefined {
  const from = new Date(certificate.validFrom);
  const to = new Date(certificate.validTo);
  if (to <= now) return `${subject} expired on ${to.toISOString().slice(0, 10)}`;
  return from > now ? `${subject} is not valid before ${from.toISOString()}` : undefined;
}

/** As in OpenSSL, the chain must end in a trusted, self-signed certificate. */
function chainDefect(
  leaf: X509Certificate,
  trusted: readonly X509Certificate[],
  intermediates: readonly X509Certificate[],
  now: Date,
): string | undefined {
  let current = leaf;
  for (let length = 0; length < CHAIN_LENGTH_MAX; length += 1) {
    const child = current;
    const issuers = [...trusted, ...intermediates].filter(
      (each) => child.checkIssued(each) && child.verify(each.publicKey),
    );
    const issuer = issuers.find((each) => periodDefect('', each, now) === undefined) ?? issuers[0];
    if (issuer === undefined) break;
    const expired = periodDefect('its CA', issuer, now);
    if (expired !== undefined) return expired;
    if (trusted.includes(issuer) && issuer.checkIssued(issuer)) return undefined;
    current = issuer;
  }
  return `its CA is unknown (${summaryOf(current).issuer})`;
}
