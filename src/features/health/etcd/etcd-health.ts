/** etcd as one client sees it. A value that etcd did not reveal is null. */
export interface EtcdHealth {
  /** At least one endpoint answered a linearizable read, which needs a majority of etcd's members. */
  readonly has_quorum: boolean;
  /** The configured endpoints, and one for each further etcd member. */
  readonly endpoints: readonly EndpointHealth[];
  /** The number of voting members. */
  readonly member_count: number | null;
  /** NOSPACE or CORRUPT. */
  readonly alarms: readonly string[];
  /** Its addresses in the network, if it has admitted this client without a password or a certificate. */
  readonly open_urls?: readonly string[];
}

export interface EndpointHealth {
  readonly url: string;
  /** `denied`: it refused the credentials. `no-quorum`: it runs, but cannot serve a linearizable read. */
  readonly state: 'healthy' | 'no-quorum' | 'denied' | 'unreachable';
  readonly error: string | null;
  /** It is `unreachable` only because the request timed out. */
  readonly is_late?: true;
  readonly member_id: string | null;
  readonly version: string | null;
  /** The duration of a linearizable read. */
  readonly latency_ms: number | null;
  readonly size_bytes: number | null;
  /** The part of `size_bytes` that defragmentation would keep. */
  readonly in_use_bytes: number | null;
  readonly quota_bytes: number | null;
  readonly revision: number | null;
  /** History before this revision has been removed. 0 if etcd has never been compacted. */
  readonly compact_revision: number | null;
}

/** The used fraction of the quota on the fullest member. Undefined if no member revealed it. */
export function quotaUsed({ endpoints }: EtcdHealth): number | undefined {
  const fractions = endpoints.flatMap(({ size_bytes: size, quota_bytes: quota }) =>
    size === null || quota === null || quota <= 0 ? [] : [size / quota],
  );
  return fractions.length === 0 ? undefined : Math.max(...fractions);
}
