// The response of GET /kornak/routing/status. It comes from etcd, so every member gives the same answer.
import { z } from 'zod';
import { PROBLEM, type Shape } from '../../client/endpoint.ts';

const PROXY_KIND = z.enum(['haproxy', 'pgbouncer']);
export type ProxyKind = Shape<typeof PROXY_KIND>;

/** The clients of one user and database. A name or an address is given if they all share it. */
const CLIENT_GROUP = z.object({
  count: z.number(),
  user: z.string(),
  database: z.string(),
  application: z.string().optional(),
  address: z.string().optional(),
});
export type ClientGroup = Shape<typeof CLIENT_GROUP>;

/** What a router reports about one proxy. */
const PROXY_REPORT = z.object({
  /** The member that receives writes. Absent if there is none, or if PgBouncer connects through HAProxy. */
  writesTo: z.string().optional(),
  /** The running primary that the router knew of, or empty text. Absent where it has no bearing on the report. */
  knownPrimary: z.string().optional(),
  /** HAProxy: the cluster has a running primary, and it alone receives writes. */
  isReady: z.boolean().optional(),
  /** HAProxy: the process that accepts new connections. Each reload starts another. */
  pid: z.number().optional(),
  /** HAProxy: the members that receive reads. */
  readsFrom: z.array(z.string()).optional(),
  /** PgBouncer: the address that it connects to. */
  upstream: z.string().optional(),
  /** The last notice of a planned stop that the router is ready for, or empty text. Absent if it takes no notices. */
  preparedFor: z.string().optional(),
  /** HAProxy: the request for which it makes new logins wait. */
  holdsLoginsFor: z.string().optional(),
  /** PgBouncer: its answer to the leader's request to hold clients. */
  hold: z.object({ id: z.string(), state: z.enum(['draining', 'paused', 'failed']) }).optional(),
  /** PgBouncer: the open requests to replace its server connections that it has carried out. */
  reconnects: z.array(z.string()).optional(),
  /** PgBouncer: the clients that wait for a server connection, read every few seconds. Absent while it holds clients. */
  waiting: z.number().optional(),
  /** PgBouncer: how long the first of them has waited. */
  longestWaitSeconds: z.number().optional(),
  /** PgBouncer: how long a pool with waiting clients has had no server connection come free. Absent if its queues move. */
  stalledSeconds: z.number().optional(),
  /** PgBouncer: its query_wait_timeout. 0 means no limit. */
  waitTimeoutSeconds: z.number().optional(),
  /** HAProxy's maxconn, or PgBouncer's max_client_conn. */
  clientLimit: z.number().optional(),
  /** How much of it is used, rounded down to a multiple of 5. */
  clientsUsedPercent: z.number().optional(),
  /** PgBouncer: present from 70% of the limit. */
  largestClientGroup: CLIENT_GROUP.optional(),
  /** Why the proxy cannot be reached or updated. */
  problem: PROBLEM.optional(),
});
export type ProxyReport = Shape<typeof PROXY_REPORT>;

const PROXY_IDENTITY = z.object({
  kind: PROXY_KIND,
  /** The member or machine on which the routing feature runs. */
  router: z.string(),
  /** HAProxy's runtime socket, or PgBouncer's admin console. */
  address: z.string(),
});
export type ProxyIdentity = Shape<typeof PROXY_IDENTITY>;

const PROXY_STATUS = PROXY_IDENTITY.extend(PROXY_REPORT.shape).extend({
  /** `offline`: its router has stopped reporting, and the other fields are the last known ones. */
  state: z.enum(['ok', 'draining', 'paused', 'failing', 'offline']),
});
export type ProxyStatus = Shape<typeof PROXY_STATUS>;

export const ROUTING_STATUS = z.object({
  /** Absent while the cluster has no running primary. */
  primary: z.string().optional(),
  /** Empty if no router is registered. */
  proxies: z.array(PROXY_STATUS),
});
export type RoutingStatus = Shape<typeof ROUTING_STATUS>;
