import type { CertificateCheck } from '../core/model/certificate-check.ts';
import type { Clock } from '../ports/clock.ts';

/** Paths, not contents: a renewed certificate is read again without a restart. */
export interface TlsFiles {
  readonly ca: string | undefined;
  /** The authorities to trust without `ca`, in PEM form. Called only for an endpoint that uses TLS. */
  readonly defaultCa?: () => string[];
  readonly cert: string | undefined;
  /** Undefined if the key is in the certificate file. */
  readonly key: string | undefined;
  /** The default is `full`. */
  readonly check?: CertificateCheck | undefined;
}

export interface EtcdOptions {
  /** `http(s)://host:port`, in the order in which they are tried. */
  readonly endpoints: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsFiles | undefined;
  /** The gateway's path prefix, such as `/v3`. If undefined, it is derived from each endpoint's version. */
  readonly versionPrefix?: string | undefined;
  readonly clock: Clock;
  /** While a watch is open, its endpoint is probed after being silent for this long. */
  readonly probeEveryMs?: number | undefined;
  /** Watches two endpoints at once, for a client that makes too few calls to notice that one hangs. */
  readonly pairsWatches?: boolean;
}
