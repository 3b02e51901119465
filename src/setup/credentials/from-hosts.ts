// Refills a lost secrets directory from the hosts. They have everything except the CA's key and the users' passwords.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { certificatesIn } from '../../features/admin/tls/certificates.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { type LeavingHost, memberConfig, ownFile, trustedBy } from '../observe/facts.ts';
import { ETCD_SECRETS, SECRETS_DIR } from '../render/layout.ts';
import { passwordsOnHosts } from './complete-secrets.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';

/**
 * Adds only backup passphrases to a directory that has a CA. `spec` gives the secrets their names, and `next` is the
 * file that replaces it. Throws Refusal.
 */
export function recoverSecrets(
  stored: Secrets,
  spec: ClusterSpec,
  hosts: readonly LeavingHost[],
  next = spec,
): Secrets {
  const kept = withPassphrases(stored, spec, hosts, next);
  const [bundle, ...others] = new Set(hosts.flatMap(({ facts }) => trustedBy(facts) ?? []));
  if (stored.has('ca.crt') || bundle === undefined) return kept;
  // The hosts differ if a replacement of the CA was interrupted.
  const all = new Set([bundle, ...others].flatMap(certificatesIn).map(String));
  const trusted = others.length === 0 ? bundle : [...all].join('');
  return new Map([['ca.crt', trusted], ...passwordsOnHosts(hosts), ...namedSecrets(spec, hosts), ...kept]);
}

/** Adds the hosts' backup passphrases, which may be the only copies. Throws Refusal if a stored one differs. */
function withPassphrases(
  stored: Secrets,
  spec: ClusterSpec,
  hosts: readonly LeavingHost[],
  next: ClusterSpec,
): Secrets {
  const secrets = new Map(stored);
  for (const [setting, name] of passphraseNames(spec)) {
    const used = hosts.map((host) => secretLine(namedSecrets(spec, [host]), name));
    // An interrupted apply may already have given some hosts the next one.
    const wanted = secretLine(stored, passphraseNames(next).get(setting) ?? name);
    const old = used.find((value) => value !== '' && value !== wanted);
    if (old === undefined) continue;
    if (!stored.has(name)) secrets.set(name, `${old}\n`);
    else if (secretLine(stored, name) !== old) throw new Refusal(SETUP_ERRORS.otherPassphrase({ name }));
  }
  return secrets;
}

/** The secret's name for each passphrase setting. */
export function passphraseNames({ backup = {} }: ClusterSpec): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  withSecrets(backup, (name, path) => {
    if (path.at(-1) === 'passphrase') names.set(path.join('.'), name);
    return name;
  });
  return names;
}

/** The values of the file's `{secret: NAME}` references. */
export function namedSecrets(spec: ClusterSpec, hosts: readonly LeavingHost[]): Secrets {
  const found = new Map<string, string>();
  const { facts } = hosts.find((host) => memberConfig(host.facts) !== undefined) ?? {};
  const member = memberConfig(facts);
  for (const sections of [{ kornak: featureSections(spec) }, spec.adopt?.member ?? {}])
    withSecrets(sections, (name, path) => {
      const value = path.reduce<unknown>((inner, key) => (Object(inner) as Record<string, unknown>)[key], member);
      if (typeof value === 'string') found.set(name, `${value}\n`);
      return name;
    });
  for (const key of ETCD_SECRETS) {
    const name = spec.existingEtcd?.[key];
    const content = ownFile(facts, `${SECRETS_DIR}/etcd.${key}`);
    if (name !== undefined && content !== undefined) found.set(name, content);
  }
  return found;
}
