import type { CertificateCheck } from '../core/model/certificate-check.ts';
import type { Redacted } from '../core/model/redacted.ts';
import type { Clock } from '../ports/clock.ts';
import { srvEndpoints } from './discovery.ts';
import type { EtcdOptions } from './etcd-options.ts';
import { localFirst } from './local-first.ts';

/** The configured connection settings for etcd. */
export interface EtcdAccess {
  readonly endpoints: readonly string[];
  readonly srv: string | undefined;
  readonly srvSuffix: string | undefined;
  readonly username: string | undefined;
  readonly password: Redacted<string> | undefined;
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  readonly check?: CertificateCheck;
  readonly versionPrefix: string | undefined;
}

/** Endpoints on this machine come first, then those from SRV records, then the configured ones. The list may be empty. */
export async function etcdOptionsOf(access: EtcdAccess, clock: Clock, defaultCa: () => string[]): Promise<EtcdOptions> {
  const { srv: domain, srvSuffix: suffix, username, password, versionPrefix } = access;
  const tls = { ca: access.caFile, defaultCa, cert: access.certFile, key: access.keyFile, check: access.check };
  const named = domain === undefined ? [] : await srvEndpoints({ domain, suffix, tls, clock });
  return {
    endpoints: await localFirst([...new Set([...named, ...access.endpoints])]),
    username,
    password: password?.reveal(),
    tls,
    versionPrefix,
    clock,
  };
}
