// The response of GET /kornak/routing/status. It comes from etcd, so every member gives the same answer.
import type { Problem } from '../../errors/problem.ts';

export type ProxyKind = 'haproxy' | 'pgbouncer';

/** What a router reports about one proxy. */
export interface ProxyReport {
  /** The member that receives writes. Absent if there is none, or if PgBouncer connects through HAProxy. */
  readonly writesTo?: string | undefined;
  /** HAProxy: the cluster has a running primary, and it alone receives writes. */
  readonly isReady?: boolean | undefined;
  /** HAProxy: the process that accepts new connections. Each reload starts another. */
  readonly pid?: number | undefined;
  /** HAProxy: the members that receive reads. */
  readonly readsFrom?: readonly string[] | undefined;
  /** PgBouncer: the address that it connects to. */
  readonly upstream?: string | undefined;
  /** PgBouncer: its answer to the leader's request to hold clients. */
  readonly hold?: { readonly id: string; readonly state: 'draining' | 'paused' | 'failed' } | undefined;
  /** PgBouncer: the open requests to replace its server connections that it has carried out. */
  readonly reconnects?: readonly string[] | undefined;
  /** PgBouncer: the clients that wait for a server connection, read every few seconds. Absent while it holds clients. */
  readonly waiting?: number | undefined;
  /** PgBouncer: how long the first of them has waited. */
  readonly longestWaitSeconds?: number | undefined;
  /** PgBouncer: its query_wait_timeout. 0 means no limit. */
  readonly waitTimeoutSeconds?: number | undefined;
  /** Why the proxy cannot be reached or updated. */
  readonly problem?: Problem | undefined;
}

export interface ProxyIdentity {
  readonly kind: ProxyKind;
  /** The member or machine on which the routing feature runs. */
  readonly router: string;
  /** HAProxy's runtime socket, or PgBouncer's admin console. */
  readonly address: string;
}

export interface ProxyStatus extends ProxyIdentity, ProxyReport {
  /** `offline`: its router has stopped reporting, and the other fields are the last known ones. */
  readonly state: 'ok' | 'draining' | 'paused' | 'failing' | 'offline';
}

export interface RoutingStatus {
  /** Absent while the cluster has no running primary. */
  readonly primary?: string | undefined;
  /** Empty if no router is registered. */
  readonly proxies: readonly ProxyStatus[];
}
