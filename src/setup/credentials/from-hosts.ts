// Refills a lost secrets directory from the hosts. They have everything except the CA's key and the users' passwords.
import { certificatesIn } from '../../features/admin/tls/certificates.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { type LeavingHost, memberConfig, ownFile, trustedBy } from '../observe/facts.ts';
import { ETCD_SECRETS, SECRETS_DIR } from '../render/layout.ts';
import { passwordsOnHosts } from './complete-secrets.ts';
import type { Secrets } from '../render/secrets.ts';

/** Adds nothing to a directory that has a CA. `spec` gives the secrets their names. */
export function recoverSecrets(stored: Secrets, spec: ClusterSpec, hosts: readonly LeavingHost[]): Secrets {
  const [bundle, ...others] = new Set(hosts.flatMap(({ facts }) => trustedBy(facts) ?? []));
  if (stored.has('ca.crt') || bundle === undefined) return stored;
  // The hosts differ if a replacement of the CA was interrupted.
  const all = new Set([bundle, ...others].flatMap(certificatesIn).map(String));
  const trusted = others.length === 0 ? bundle : [...all].join('');
  return new Map([['ca.crt', trusted], ...passwordsOnHosts(hosts), ...namedSecrets(spec, hosts), ...stored]);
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
