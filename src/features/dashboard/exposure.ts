// Decides where the dashboard may listen.
import type { FeatureSettings } from '../../config/features/index.ts';
import { type HostPort, hostPortText, isLoopback } from '../../config/values/address.ts';
import type { Redacted } from '../../core/model/redacted.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import type { Problem } from '../../errors/problem.ts';

export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string | undefined;
  readonly keyPassword?: Redacted<string> | undefined;
}

export interface Exposure {
  readonly address: HostPort;
  readonly tlsFiles: TlsFiles | undefined;
  /** Why the address is not the configured one, or nobody can log in. */
  readonly problem?: Problem;
}

/** Undefined if the dashboard is off. Without users or without TLS, it is confined to loopback. */
export function exposureOf(
  { listen, users = [], certFile, keyFile }: FeatureSettings['dashboard'],
  restapiTls: TlsFiles | undefined,
): Exposure | undefined {
  if (listen === undefined) return undefined;
  const own = certFile === undefined ? undefined : { certFile, keyFile };
  if (isLoopback(listen.host))
    return { address: listen, tlsFiles: own, ...(users.length === 0 && { problem: DASHBOARD_ERRORS.noUsers() }) };
  const tlsFiles = own ?? restapiTls;
  if (users.length > 0 && tlsFiles !== undefined) return { address: listen, tlsFiles };
  const error = users.length === 0 ? DASHBOARD_ERRORS.loopbackWithoutUsers : DASHBOARD_ERRORS.loopbackWithoutTls;
  return {
    address: { host: '127.0.0.1', port: listen.port },
    tlsFiles: own,
    problem: error({ address: hostPortText(listen) }),
  };
}
