// Decides whether a host keeps a certificate, and issues a new one if not.
import { DAY_MS } from '../../core/basics/magnitudes.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { CERTIFICATE_DAYS } from '../../features/admin/tls/authority.ts';
import { certificateDefect, type KeyPair, RENEW_BEFORE_MS, validityOf } from '../../features/admin/tls/certificates.ts';
import { issueServiceCertificate, type TlsService } from '../../features/admin/tls/member-certificates.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, type Host, hostLabel, hostsWith } from '../cluster-file/cluster-spec.ts';
import { type HostFacts, ownFile } from '../observe/facts.ts';
import { certificatesOf, type HostCertificate, type Secrets } from '../render/secrets.ts';

export type KnownHost = Host & { readonly facts?: HostFacts | undefined };

export interface CertificateContext {
  readonly spec: ClusterSpec;
  readonly dir: string;
  readonly stored: Secrets;
  /** All hosts of the cluster, including those that are leaving. */
  readonly hosts: readonly KnownHost[];
  readonly now: Date;
}

/** Throws Refusal if a new one is needed and the CA's key is lost. */
export async function certificateFor(
  host: KnownHost,
  { name, path, service }: HostCertificate,
  authority: KeyPair,
  context: CertificateContext,
): Promise<KeyPair> {
  const { spec, stored, now, dir } = context;
  const names = namesOf(host, service, context);
  const valid = [
    { certificate: ownFile(host.facts, `${path}.crt`) ?? '', key: ownFile(host.facts, `${path}.key`) ?? '' },
    { certificate: stored.get(`${name}.crt`) ?? '', key: stored.get(`${name}.key`) ?? '' },
  ].filter((pair) => certificateDefect(pair, { hosts: names, authorities: authority.certificate, now }) === undefined);
  const [current] = valid;
  if (authority.key === '') {
    if (current !== undefined) return current;
    // The dashboard alone must not block every change, so it shares the REST API's certificate.
    const shared = certificatesOf(host, spec).find((each) => service === 'dashboard' && each.service === 'restapi');
    if (shared !== undefined) return certificateFor(host, shared, authority, context);
    throw new Refusal(REBUILD_ERRORS.authorityKeyLost({ host: hostLabel(host), dir }));
  }
  const days = Math.min(spec.certificateDays ?? Infinity, service === 'dashboard' ? CERTIFICATE_DAYS : Infinity);
  // A stored key that the host has replaced since does not come back.
  const kept = valid
    .filter((pair) => validityOf(pair.certificate).startMs >= validityOf(current?.certificate ?? '').startMs)
    .find((pair) => hasLifetime(pair, days, authority, now));
  return kept ?? issueServiceCertificate(authority, { name: host.name, hosts: names, service }, now, days);
}

/** Whether it lasts at most `days`, and is not due for renewal. One that ends with its CA is never due. */
function hasLifetime({ certificate }: KeyPair, days: number, authority: KeyPair, now: Date): boolean {
  const { startMs, endMs } = validityOf(certificate);
  const marginMs = days === Infinity ? Infinity : Math.min(RENEW_BEFORE_MS, (days * DAY_MS) / 2);
  const neededMs = Math.min(now.getTime() + marginMs, validityOf(authority.certificate).endMs);
  return endMs - startMs <= days * DAY_MS && endMs >= neededMs;
}

function namesOf(host: Host, service: TlsService, { spec, hosts }: CertificateContext): readonly string[] {
  // HAProxy passes TLS through, so clients see PostgreSQL's certificate at the proxy's address.
  const proxies = [...hostsWith('proxy', hosts).map(({ address }) => address), ...spec.proxy.names].concat(
    spec.proxy.virtualIp ?? [],
    spec.proxy.loadBalancer ?? [],
  );
  return [
    host.address,
    ...(service === 'postgresql' ? proxies : []),
    ...((['restapi', 'dashboard'].includes(service) ? spec.dashboard?.hostNames : undefined) ?? []),
  ];
}
