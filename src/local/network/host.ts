export const LOOPBACK = '127.0.0.1';

/** The ports on a host that has its own network namespace. */
export const HOST_PORTS = { postgres: 5432, api: 8008, etcdClient: 2379, etcdPeer: 2380 } as const;

/** Where a program runs: on the loopback interface, or in a network namespace. */
export interface Host {
  /** How other hosts and ordinary clients reach it. Network faults apply to this address. */
  readonly address: string;
  /** How the lab reaches it. No network fault applies to this address. */
  readonly controlAddress: string;
  readonly listenAddress: string;
  /** A command prefix that enters the host's network. */
  readonly enter: readonly string[];
  /** Like `enter`, for a program that is to be frozen and killed with the host. */
  readonly launchPrefix: readonly string[];
}

export const LOOPBACK_HOST: Host = {
  address: LOOPBACK,
  controlAddress: LOOPBACK,
  listenAddress: LOOPBACK,
  enter: [],
  launchPrefix: [],
};
