// Decides which certificates `tls renew` replaces, and with what.
import { join } from 'node:path';
import type { Terminal } from '../../../../ctl/terminal/terminal.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import type { Problem } from '../../../../errors/problem.ts';
import {
  authorityExpiry,
  certificateDefect,
  certificatesIn,
  checkAuthority,
  isDueForRenewal,
  type KeyPair,
  summaryOf,
  validityDefect,
} from '../../tls/certificates.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { isFrom, issueCertificate } from '../../tls/authority.ts';
import { extraHosts, pairPath, readPair } from './directory.ts';
import { daysLeft, type Entry, isSameCertificate } from './inventory.ts';
import { LOOPBACK_HOSTS } from '../../tls/member-certificates.ts';
import type { SelectionFlags } from './command.ts';

export interface Replacement {
  readonly entry: Entry;
  readonly pair: KeyPair;
  /** Where the pair is kept on this machine, without .crt or .key. */
  readonly path: string;
  readonly reason: string;
}

interface Issuing {
  readonly authority: KeyPair;
  readonly flags: SelectionFlags;
  readonly now: Date;
}

const RENEW_DAYS = 90;

/** Nothing is written yet. */
export async function issuedReplacements(
  entries: readonly Entry[],
  dir: string,
  flags: SelectionFlags,
  terminal: Terminal,
): Promise<readonly Replacement[]> {
  const authority = await readPair(join(dir, 'ca'));
  if (authority === undefined) throw new Refusal(ADMIN_ERRORS.noAuthority({ dir }));
  const issuing = { authority, flags, now: terminal.now() };
  checkAuthority(authority, issuing.now);
  const owners = [...new Set(entries.map(({ owner }) => owner))];
  const replacements: Replacement[] = [];
  for (const entry of entries) {
    const [service = ''] = entry.services;
    const wanted = entry.hosts.length === 0 ? [] : [...entry.hosts, ...extraHosts(flags.host, entry.owner, owners)];
    if (entry.certificate !== '' && !isFrom(authority, entry.certificate) && !flags.changeCa) {
      terminal.talk(
        `Warning: the ${service} certificate of ${entry.owner} is from another CA; --change-ca replaces it`,
      );
      continue;
    }
    const reason = reasonFor(entry, wanted, issuing);
    const path = pairPath(dir, entry.owner, service);
    if (reason !== undefined)
      replacements.push({ entry, path, reason, pair: await successorOf(entry, wanted, await readPair(path), issuing) });
  }
  return replacements;
}

/** Throws Refusal if one of the user's certificates is unusable. */
export async function givenReplacements(
  entries: readonly Entry[],
  dir: string,
  now: Date,
): Promise<readonly Replacement[]> {
  const found: Replacement[] = [];
  for (const entry of entries)
    for (const service of entry.services) {
      const path = pairPath(dir, entry.owner, service);
      const pair = await readPair(path);
      if (pair === undefined) continue;
      const reason =
        certificateDefect(pair, { hosts: entry.hosts, authorities: undefined, now }) ??
        otherHostDefect(entry, pair, now);
      if (reason !== undefined)
        throw new Refusal(ADMIN_ERRORS.certificateRefused({ name: entry.owner, service, reason }));
      found.push({ entry, pair, path, reason: `from ${path}.crt` });
      break;
    }
  if (found.length === 0) throw new Refusal(ADMIN_ERRORS.noCertificates({ dir }));
  return found.filter(({ entry, pair }) => entry.defect !== undefined || !isSameCertificate(entry, pair));
}

/** For a certificate whose addresses are unknown, such as that of an etcd server that is down. A client's may have no names. */
function otherHostDefect({ hosts, certificate, services }: Entry, pair: KeyPair, now: Date): string | undefined {
  const namesIn = (pem: string): readonly string[] =>
    certificatesIn(pem)
      .slice(0, 1)
      .flatMap((each) => summaryOf(each).hosts)
      .filter((host) => !LOOPBACK_HOSTS.includes(host));
  const current = namesIn(certificate);
  const [offered] = certificatesIn(pair.certificate);
  const isClient = namesIn(pair.certificate).length === 0 && !services.includes('etcd-server');
  if (hosts.length > 0 || offered === undefined || isClient) return undefined;
  return current.some((host) => validityDefect(offered, [host], now) === undefined)
    ? undefined
    : validityDefect(offered, current, now);
}

/** Names the first CA that is about to expire, among those in use after the replacements. `authority` is the one on this machine. */
export function expiringAuthority(
  entries: readonly Entry[],
  replacements: readonly Replacement[],
  authority: string,
  now: Date,
): Problem | undefined {
  const ends = entries.flatMap((entry) => {
    const { certificate } = replacements.find((each) => each.entry === entry)?.pair ?? entry;
    const keepsIssuer = certificatesIn(certificate)[0]?.issuer === certificatesIn(entry.certificate)[0]?.issuer;
    return (keepsIssuer ? entry.ca_expires_at : undefined) ?? authorityExpiry(certificate, authority) ?? [];
  });
  const first = ends.toSorted().find((end) => isDueForRenewal(end, now));
  return first === undefined ? undefined : ADMIN_ERRORS.authorityExpiring({ date: first.slice(0, 10) });
}

function reasonFor(entry: Entry, hosts: readonly string[], { authority, flags, now }: Issuing): string | undefined {
  const [current] = certificatesIn(entry.certificate);
  if (current === undefined || entry.defect !== undefined) return entry.defect ?? 'it is not a certificate';
  if (!isFrom(authority, entry.certificate)) return 'it is from another CA';
  const days = daysLeft(entry, now) ?? 0;
  // A new one would be no better if the CA expires first, or if it is meant to be short-lived.
  const isDue = days < Math.min(RENEW_DAYS, (flags.days ?? Infinity) / 3, daysLeft(authority, now) ?? 0);
  return validityDefect(current, hosts, now) ?? (isDue || flags.all ? `it expires in ${days} days` : undefined);
}

/** Keeps the common name, which servers may use for authorization, and all host names. */
async function successorOf(
  entry: Entry,
  wanted: readonly string[],
  stored: KeyPair | undefined,
  issuing: Issuing,
): Promise<KeyPair> {
  const { authority, flags, now } = issuing;
  const [current] = certificatesIn(entry.certificate);
  const { commonName, hosts: known } =
    current === undefined ? { commonName: entry.owner, hosts: [] } : summaryOf(current);
  const hosts = [...known, ...wanted];
  // One that an earlier run issued may still be waiting to be installed.
  const [waiting] = certificatesIn(stored?.certificate ?? '');
  const isNewer = waiting !== undefined && Date.parse(waiting.validFrom) > Date.parse(current?.validFrom ?? '');
  if (stored !== undefined && isNewer && summaryOf(waiting).commonName === commonName) {
    const candidate = {
      ...entry,
      certificate: stored.certificate,
      defect: certificateDefect(stored, { hosts: wanted, authorities: undefined, now }),
    };
    const keepsHosts = known.every((host) => summaryOf(waiting).hosts.includes(host));
    if (keepsHosts && reasonFor(candidate, wanted, { ...issuing, flags: { ...flags, all: false } }) === undefined)
      return stored;
  }
  return issueCertificate(authority, { commonName, hosts, days: flags.days }, now);
}
