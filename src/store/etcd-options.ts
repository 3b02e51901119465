import type { Clock } from '../ports/clock.ts';

/** Paths, not contents: a renewed certificate is read again without a restart. */
export interface TlsFiles {
  readonly ca: string | undefined;
  /** The authorities to trust without `ca`, in PEM form. Called only for an endpoint that uses TLS. */
  readonly defaultCa?: () => string[];
  readonly cert: string | undefined;
  /** Undefined: the key is in the file of the certificate. */
  readonly key: string | undefined;
}

export interface EtcdOptions {
  /** `http(s)://host:port`, in the order in which they are tried. */
  readonly endpoints: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsFiles | undefined;
  /** Of the gateway's paths, such as `/v3`; undefined: by the version of each endpoint. */
  readonly versionPrefix?: string | undefined;
  readonly clock: Clock;
  /** While a watch is open, its endpoint is asked for a sign of life when it has been silent for so long. */
  readonly probeEveryMs?: number | undefined;
}
