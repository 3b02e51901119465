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

/** Adds nothing to a directory that has a CA. `spec` gives the secrets their names. Throws Refusal. */
export function recoverSecrets(stored: Secrets, spec: ClusterSpec, hosts: readonly LeavingHost[]): Secrets {
  const [bundle, ...others] = new Set(hosts.flatMap(({ facts }) => trustedBy(facts) ?? []));
  if (stored.has('ca.crt') || bundle === undefined) return stored;
  // The hosts differ if a replacement of the CA was interrupted.
  const all = new Set([bundle, ...others].flatMap(certificatesIn).map(String));
  const trusted = others.length === 0 ? bundle : [...all].join('');
  const named = namedSecrets(spec, hosts);
  assertSamePassphrases(spec, stored, named);
  return new Map([['ca.crt', trusted], ...passwordsOnHosts(hosts), ...named, ...stored]);
}

/** A repeated `setup init` generates a new passphrase, while the hosts may have the only copy of the real one. */
function assertSamePassphrases({ backup = {} }: ClusterSpec, stored: Secrets, onHosts: Secrets): void {
  withSecrets(backup, (name, path) => {
    const differs = stored.has(name) && onHosts.has(name) && secretLine(stored, name) !== secretLine(onHosts, name);
    if (path.at(-1) === 'passphrase' && differs) throw new Refusal(SETUP_ERRORS.otherPassphrase({ name }));
    return name;
  });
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
    const [name, content] = [spec.existingEtcd?.[key], ownFile(facts, `${SECRETS_DIR}/etcd.${key}`)];
    if (name !== undefined && content !== undefined) found.set(name, content);
  }
  return found;
}
