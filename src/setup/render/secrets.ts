// The secrets that go into the files of a host.
import { secretFromText } from '../../config/sources/secret-files.ts';
import type { ClusterSpec, Host } from '../cluster-file/cluster-spec.ts';
import { ETCD_DIR, TLS_DIR } from './layout.ts';
import type { TlsService } from '../../features/admin/tls/member-certificates.ts';

/** File contents by their path in the directory. */
export type Secrets = ReadonlyMap<string, string>;

/** The fingerprints of all values that the secrets have had. */
export const HISTORY_FILE = 'secrets-history.json';
/** The nodes accept it too while the REST API's password changes. It comes from them, and is never saved. */
export const SECOND_API_PASSWORD = '/restapi.second_password';
/** The nodes' record of the shared secrets that they were given. It is not saved either. */
export const APPLIED_REVISIONS = '/applied-secrets.json';

export interface HostCertificate {
  /** Without .crt or .key, in the secrets directory and on the host. */
  readonly name: string;
  readonly path: string;
  readonly service: TlsService;
  readonly owner: 'postgres' | 'etcd';
}

/** The one line in a file of the secrets directory. */
export function secretLine(secrets: Secrets, name: string): string {
  return secretFromText(secrets.get(name) ?? '');
}

/** The host's certificates whose expiry stops the cluster. */
export function vitalCertificatesOf(host: Host, spec: ClusterSpec): readonly HostCertificate[] {
  return certificatesOf(host, spec).filter(({ service }) => service !== 'dashboard');
}

export function certificatesOf({ name, roles }: Host, spec: ClusterSpec): readonly HostCertificate[] {
  const isClient = roles.includes('database') || roles.includes('proxy');
  const services: readonly TlsService[] = [
    ...(isClient ? (['postgresql'] as const) : []),
    ...(roles.includes('database') ? (['restapi'] as const) : []),
    ...(roles.includes('database') && spec.dashboard !== undefined ? (['dashboard'] as const) : []),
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
