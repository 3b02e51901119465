// Generates the passwords and certificates that the secrets directory lacks.
import { secretFromText } from '../../config/sources/secret-files.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { checkPassword, generatePassword } from '../../postgres/sql/password-verifier.ts';
import {
  certificateDefect,
  certificatesIn,
  checkAuthority,
  isDueForRenewal,
  type KeyPair,
  RENEW_BEFORE_MS,
  summaryOf,
} from '../../features/admin/tls/certificates.ts';
import { passwordInAuthFile } from '../../features/routing/pgbouncer/config.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, type Host, hostLabel, hostsWith } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import type { HostFacts } from '../observe/facts.ts';
import { ETCD_DIR, passwordPath, PATHS, SYSTEM_PASSWORDS, TLS_DIR } from '../render/layout.ts';
import { createAuthority } from '../../features/admin/tls/authority.ts';
import { issueServiceCertificate, type TlsService } from '../../features/admin/tls/member-certificates.ts';
import { type Authorities, authoritiesDuring, hasExpired, replacementIn } from './ca-replacement.ts';
import type { Secrets } from './directory.ts';

type KnownHost = Host & { readonly facts?: HostFacts | undefined };

export interface HostCertificate {
  /** Without .crt or .key, in the secrets directory and on the host. */
  readonly name: string;
  readonly path: string;
  readonly service: TlsService;
  readonly owner: 'postgres' | 'etcd';
}

export function userPasswordName(user: string): string {
  return `users/${user.replaceAll(/[^\p{L}\p{N}_-]/gu, (character) => `%${Buffer.from(character).toString('hex')}`)}.password`;
}

/** The one line in a file of the secrets directory. */
export function secretLine(secrets: Secrets, name: string): string {
  return secretFromText(secrets.get(name) ?? '');
}

export function certificatesOf({ name, roles }: Host, spec: ClusterSpec): readonly HostCertificate[] {
  const isClient = roles.includes('database') || roles.includes('proxy');
  const services: readonly TlsService[] = [
    ...(isClient ? (['postgresql'] as const) : []),
    ...(roles.includes('database') ? (['restapi'] as const) : []),
    ...(isClient && spec.existingEtcd === undefined ? (['etcd'] as const) : []),
  ];
  const server = {
    name: `hosts/${name}/etcd-server`,
    path: `${ETCD_DIR}/server`,
    service: 'etcd',
    owner: 'etcd',
  } as const;
  return [
    ...services.map((service) => ({
      name: `hosts/${name}/${service}`,
      path: `${TLS_DIR}/${service}`,
      service,
      owner: 'postgres' as const,
    })),
    ...(roles.includes('etcd') ? [server] : []),
  ];
}

export interface SecretsRequest {
  readonly spec: ClusterSpec;
  readonly dir: string;
  readonly stored: Secrets;
  /** All hosts of the cluster, including those that are leaving. */
  readonly hosts: readonly KnownHost[];
  readonly now: Date;
}

/**
 * What a running cluster uses wins over what is stored, so that a password rotation or a certificate renewal is never undone. Throws
 * Refusal if the directory belongs to another cluster, or lacks a secret that the cluster file names.
 */
export async function completeSecrets(request: SecretsRequest): Promise<Secrets> {
  const { spec, stored, hosts } = request;
  const secrets = new Map(stored);
  checkNamedSecrets(request);
  const { issuer, published } = await authoritiesOf(request);
  secrets.set('ca.crt', published.certificate).set('ca.key', published.key);
  for (const name of SYSTEM_PASSWORDS) {
    const used = new Set(hosts.flatMap(({ facts }) => ownFile(facts, passwordPath(name)) ?? []).map(secretFromText));
    if (used.size > 1) throw new Refusal(SETUP_ERRORS.passwordsDiffer({ path: passwordPath(name) }));
    for (const password of used) secrets.set(`${name}.password`, `${password}\n`);
  }
  const [pooler] = hosts.flatMap(({ facts }) => passwordInAuthFile(ownFile(facts, PATHS.pgbouncerUsers) ?? '') ?? []);
  if (pooler !== undefined) secrets.set('pgbouncer.password', `${pooler}\n`);
  const users = spec.users.map(({ name }) => userPasswordName(name));
  for (const name of [...[...SYSTEM_PASSWORDS, 'pgbouncer'].map((each) => `${each}.password`), ...users]) {
    if (!secrets.has(name)) secrets.set(name, `${generatePassword()}\n`);
    checkPassword(secretLine(secrets, name));
  }
  for (const host of hosts)
    for (const certificate of certificatesOf(host, spec)) {
      const pair = await certificateFor(host, certificate, issuer, request);
      secrets.set(`${certificate.name}.crt`, pair.certificate).set(`${certificate.name}.key`, pair.key);
    }
  return secrets;
}

function ownFile(facts: HostFacts | undefined, path: string): string | undefined {
  return facts?.manifest?.files.includes(path) === true ? facts.files.get(path)?.content : undefined;
}

function checkNamedSecrets({ spec, stored, dir }: SecretsRequest): void {
  const require = (name: string): string => {
    if (secretLine(stored, name) === '') throw new Refusal(SETUP_ERRORS.secretMissing({ name, dir }));
    return name;
  };
  withSecrets({ ...featureSections(spec), member: spec.adopt?.member }, require);
  const { password, cacert, cert, key } = spec.existingEtcd ?? {};
  for (const name of [password, cacert, cert, key]) if (name !== undefined) require(name);
}

async function authoritiesOf({ spec, stored, hosts, dir, now }: SecretsRequest): Promise<Authorities> {
  const certificate = stored.get('ca.crt');
  const own =
    certificate === undefined
      ? await createAuthority(spec.name, now)
      : { certificate, key: stored.get('ca.key') ?? '' };
  const replacement = replacementIn(stored, dir);
  const authorities: Authorities =
    replacement === undefined ? { issuer: own, published: own } : authoritiesDuring(replacement, now);
  const expected = [authorities.published.certificate, ...(authorities.earlier ?? [])].map((text) => text.trim());
  for (const host of hosts) {
    const trusted = ownFile(host.facts, PATHS.authority) ?? ownFile(host.facts, `${ETCD_DIR}/ca.crt`);
    if (trusted !== undefined && !expected.includes(trusted.trim()))
      throw new Refusal(SETUP_ERRORS.otherAuthority({ host: hostLabel(host), dir }));
  }
  if (hasExpired(authorities.issuer.certificate, now)) throw new Refusal(SETUP_ERRORS.authorityExpired({ dir }));
  checkAuthority(authorities.issuer, now);
  return authorities;
}

/** What the user has to do about the CA. */
export function authorityNotes(secrets: Secrets, dir: string, now: Date): readonly string[] {
  if (replacementIn(secrets, dir) !== undefined)
    return [
      `The CA is being replaced. When all clients have ${dir}/ca.crt, run "kornakctl setup replace-ca --finish" with this file.`,
    ];
  return certificatesIn(secrets.get('ca.crt') ?? '')
    .slice(0, 1)
    .map(summaryOf)
    .filter(({ expiresAt }) => isDueForRenewal(expiresAt, now))
    .map(
      ({ expiresAt }) =>
        `The CA expires on ${expiresAt.slice(0, 10)}, and all certificates with it. Run "kornakctl setup replace-ca" before then.`,
    );
}

async function certificateFor(
  host: KnownHost,
  { name, path, service }: HostCertificate,
  authority: KeyPair,
  { spec, stored, hosts, now }: SecretsRequest,
): Promise<KeyPair> {
  // HAProxy passes TLS through, so clients see PostgreSQL's certificate at the proxy's address.
  const proxies = [...hostsWith('proxy', hosts).map(({ address }) => address), ...spec.proxy.names].concat(
    spec.proxy.virtualIp ?? [],
  );
  const names = [
    host.address,
    ...(service === 'postgresql' ? proxies : []),
    ...((service === 'restapi' ? spec.dashboard?.hostNames : undefined) ?? []),
  ];
  const candidates = [
    { certificate: ownFile(host.facts, `${path}.crt`) ?? '', key: ownFile(host.facts, `${path}.key`) ?? '' },
    { certificate: stored.get(`${name}.crt`) ?? '', key: stored.get(`${name}.key`) ?? '' },
  ];
  const expected = { hosts: names, authorities: authority.certificate };
  // No certificate outlasts its CA, so renewing is pointless shortly before the CA expires.
  const authorityEndMs = Date.parse(checkAuthority(authority, now)[0].validTo);
  const later = new Date(Math.min(now.getTime() + RENEW_BEFORE_MS, authorityEndMs - 1_000));
  const usable = candidates.find((pair) => certificateDefect(pair, { ...expected, now: later }) === undefined);
  return usable ?? issueServiceCertificate(authority, { name: host.name, hosts: names, service }, now);
}
