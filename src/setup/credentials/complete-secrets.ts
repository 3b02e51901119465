// Generates the passwords and certificates that the secrets directory lacks.
import { secretFromText } from '../../config/sources/secret-files.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { checkPassword, generatePassword } from '../../postgres/access/sql/password-verifier.ts';
import {
  certificatesIn,
  checkAuthority,
  REPLACE_AUTHORITY_BEFORE_MS,
  summaryOf,
} from '../../features/admin/tls/certificates.ts';
import { passwordInAuthFile } from '../../features/routing/pgbouncer/config.ts';
import { Refusal } from '../../system/refusal.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { ownFile, trustedBy } from '../observe/facts.ts';
import { passwordPath, PATHS, SYSTEM_PASSWORDS } from '../render/layout.ts';
import { createAuthority } from '../../features/admin/tls/authority.ts';
import { certificatesOf, SECOND_API_PASSWORD, secretLine, type Secrets } from '../render/secrets.ts';
import { type Authorities, authoritiesDuring, hasExpired, replacementIn } from './ca-replacement.ts';
import { type CertificateContext, certificateFor, type KnownHost } from './host-certificate.ts';
import { AGENT_ROLES } from '../../features/admin/agent-roles.ts';
import { apiPasswordsOn, apiSecrets } from './api-passwords.ts';
import { REPLACEMENT_FILE, secretNamesIn } from './names.ts';

export function userPasswordName(user: string): string {
  return `users/${user.replaceAll(/[^\p{L}\p{N}_-]/gu, (character) => `%${Buffer.from(character).toString('hex')}`)}.password`;
}

export interface SecretsRequest extends CertificateContext {
  /** No password is generated for these, because it would not be theirs. */
  readonly existingUsers?: readonly string[];
}

/**
 * What a running cluster uses wins over what is stored, so that a password rotation or a certificate renewal is never undone. Throws
 * Refusal if the directory belongs to another cluster, or lacks a secret that the cluster file names.
 */
export async function completeSecrets(request: SecretsRequest): Promise<Secrets> {
  const { spec, stored, hosts, existingUsers = [] } = request;
  const secrets = new Map([...stored, ...passwordsOnHosts(hosts)]);
  checkNamedSecrets(request);
  const { issuer, published } = await authoritiesOf(request);
  secrets.set('ca.crt', published.certificate);
  if (published.key !== '') secrets.set('ca.key', published.key);
  const users = spec.users.flatMap(({ name }) => (existingUsers.includes(name) ? [] : userPasswordName(name)));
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

/** Throws Refusal if the nodes disagree. */
export function passwordsOnHosts(hosts: readonly KnownHost[]): Secrets {
  const api = apiPasswordsOn(hosts);
  const secrets = new Map(api && apiSecrets(api));
  if (api?.second === undefined) secrets.delete(SECOND_API_PASSWORD);
  for (const name of AGENT_ROLES) {
    const used = new Set(hosts.flatMap(({ facts }) => ownFile(facts, passwordPath(name)) ?? []).map(secretFromText));
    if (used.size > 1) throw new Refusal(SETUP_ERRORS.passwordsDiffer({ path: passwordPath(name) }));
    for (const password of used) secrets.set(`${name}.password`, `${password}\n`);
  }
  const [pooler] = hosts.flatMap(({ facts }) => passwordInAuthFile(ownFile(facts, PATHS.pgbouncerUsers) ?? '') ?? []);
  if (pooler !== undefined) secrets.set('pgbouncer.password', `${pooler}\n`);
  return secrets;
}

/** Throws Refusal with every secret that the cluster file names, and that is missing or empty. */
export function checkNamedSecrets({ spec, stored, dir }: Pick<SecretsRequest, 'spec' | 'stored' | 'dir'>): void {
  const missing = secretNamesIn(spec).filter((name) => secretLine(stored, name) === '');
  if (missing.length > 0) throw new Refusal(SETUP_ERRORS.secretMissing({ names: missing.join(', '), dir }));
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
  const stranger = hosts.find(({ facts }) => !isExpected(trustedBy(facts), authorities));
  if (stranger !== undefined) throw new Refusal(SETUP_ERRORS.otherAuthority({ host: hostLabel(stranger), dir }));
  if (hasExpired(authorities.issuer.certificate, now)) throw new Refusal(SETUP_ERRORS.authorityExpired({ dir }));
  if (authorities.issuer.key !== '' || !hosts.some(({ facts }) => trustedBy(facts)))
    checkAuthority(authorities.issuer, now);
  return authorities;
}

/** A ca.crt that was recovered without its key has every CA that any host trusts. */
function isExpected(trusted: string | undefined, { issuer, published, earlier = [] }: Authorities): boolean {
  if (trusted === undefined || [published.certificate, ...earlier].some((text) => text.trim() === trusted.trim()))
    return true;
  const known = new Set(certificatesIn(published.certificate).map(String));
  return issuer.key === '' && certificatesIn(trusted).every((each) => known.has(String(each)));
}

/** What the user has to do about the CA, or an unfinished replacement. */
export function authorityNotes(secrets: Secrets, dir: string, now: Date): readonly string[] {
  if (secrets.has(REPLACEMENT_FILE))
    return [
      'Secrets are being replaced, and some old ones still work. Continue with "kornakctl setup replace-secrets".',
    ];
  if (replacementIn(secrets, dir) !== undefined)
    return [
      `The CA is being replaced. When all clients have ${dir}/ca.crt, run "kornakctl setup replace-ca --finish" with this file.`,
    ];
  if (!secrets.has('ca.key'))
    return [
      `${dir} lacks the CA's key, so no host can be added and no certificate renewed. Get the secrets from a colleague or a backup: see "Working as a team" in the manual. Only if every copy is lost, run "kornakctl setup replace-ca", after which all clients need a new ca.crt.`,
    ];
  return certificatesIn(secrets.get('ca.crt') ?? '')
    .slice(0, 1)
    .map(summaryOf)
    .filter(({ expiresAt }) => Date.parse(expiresAt) - now.getTime() < REPLACE_AUTHORITY_BEFORE_MS)
    .map(
      ({ expiresAt }) =>
        `The CA expires on ${expiresAt.slice(0, 10)}, and all certificates with it. Run "kornakctl setup replace-ca" before then.`,
    );
}
