// The names of the files in the secrets directory.
import { AGENT_ROLES } from '../../features/admin/agent-roles.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { ETCD_SECRETS } from '../render/layout.ts';
import type { SecretKind } from './secret-kinds.ts';

interface DashboardLogin {
  readonly name: string;
  readonly hashFile: string;
  /** Exists only if the password is kept beside its hash, as `setup init` does. */
  readonly passwordFile: string;
}

/** The passwords with which the cluster's own programs log in. */
export const CLUSTER_PASSWORDS: ReadonlyMap<string, SecretKind> = new Map<string, SecretKind>([
  ['restapi.password', 'restapi'],
  ...AGENT_ROLES.map((role) => [`${role}.password`, 'postgresql'] as const),
  ['pgbouncer.password', 'pgbouncer'],
]);

export const REPLACEMENT_FILE = 'secrets-replacement.json';
export const CA_REPLACEMENT_FILE = 'ca-replacement.json';
export const HOSTS_FILE = 'hosts.json';
export const APPLIED_FILE = 'applied.json';
export const REVISIONS_FILE = 'secrets-revisions.json';
export const RECIPIENTS_FILE = 'secrets-recipients.json';
/** Holds the previous contents of the files that setup has overwritten. */
export const KEPT_DIR = 'replaced';

/** Those of the file's `{secret: NAME}` references. */
export function secretNamesIn(spec: ClusterSpec): readonly string[] {
  const named = new Set(ETCD_SECRETS.flatMap((key) => spec.existingEtcd?.[key] ?? []));
  withSecrets({ ...featureSections(spec), member: spec.adopt?.member }, (name) => {
    named.add(name);
    return name;
  });
  return [...named];
}

export function dashboardLogins({ dashboard }: ClusterSpec): readonly DashboardLogin[] {
  return (dashboard?.users ?? []).map(({ name, password }) => ({
    name,
    hashFile: password,
    passwordFile: `${password.replace(/\.hash$/, '')}.password`,
  }));
}
