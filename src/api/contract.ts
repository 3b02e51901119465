// The table of REST endpoints. Routing, access control and documentation all read it.
import type { AgentRoute, Handler } from './agent-api.ts';
import { text } from './http/answer.ts';
import { getEffectiveConfig, patchConfig, postTrial, putConfig } from './operations/config-handlers.ts';
import type { Endpoint } from './endpoint.ts';
import { deleteFailsafe, getFailsafe, postFailsafe } from './peers/failsafe-handlers.ts';
import {
  deleteDivergence,
  getDivergence,
  postReinitialize,
  postReinitializeCheck,
} from './operations/healing-handlers.ts';
import { getHeartbeat } from './peers/heartbeat-handler.ts';
import { getExplain, getRecentLog, postBootstrap } from './operations/own-handlers.ts';
import { getSource, getSwitchReport } from './operations/source-handler.ts';
import {
  getCluster,
  getConfig,
  getHealth,
  getHistory,
  getLiveness,
  getMetrics,
  getReadiness,
  getStatus,
} from './status/read-handlers.ts';
import { getRecovery } from './status/recovery-document.ts';
import { deleteRestart, postReload, postRestart } from './operations/restart-handlers.ts';
import { deleteSwitchover, getLogins, postFailover, postSwitchover } from './switchover/switchover-handlers.ts';

const OPEN = { isUnsafe: false, body: 'none' } as const;
/** Load balancers check every second or two. */
const CHECK_AGE_MS = 1_000;
const DOCUMENT_AGE_MS = 500;
const CHECK = { ...OPEN, maxAgeMs: CHECK_AGE_MS } as const;
const DOCUMENT = { ...OPEN, maxAgeMs: DOCUMENT_AGE_MS } as const;
const COSTLY = { ...DOCUMENT, isCostly: true, isCached: true } as const;
const GUARDED = { isUnsafe: true, body: 'none' } as const;
const UNSAFE = { isUnsafe: true, body: 'required' } as const;
/** Switchover requests are validated against a recent snapshot, which includes the effect of earlier requests. */
const REQUEST_AGE_MS = 500;
/** Asking for a snapshot this recent is what starts the cycle. */
const WAKEUP_AGE_MS = 100;

const CITUS = {
  method: 'POST',
  ...UNSAFE,
  doc: 'Accepted and ignored, as on any Patroni member that is not a Citus coordinator.',
  handle: () => text(200, 'OK'),
} as const;

/** Handles every HEAD and OPTIONS request, and GET for any path that is not in the table. */
export const HEALTH_CHECK: Endpoint = {
  method: 'GET',
  path: '/',
  ...CHECK,
  doc: 'Health check: 200 if the member has the role or state that the path names (primary, leader, replica, read-only, health, sync, …), otherwise 503. Accepts lag=SIZE, replication_state=STATE, site=SITE and tag_NAME=VALUE. With stale=drain, a replica beyond kornak.max_read_lag returns 404.',
  handle: getHealth,
};

const ENDPOINTS = [
  { method: 'GET', path: '/patroni', ...DOCUMENT, doc: 'The status document of this member.', handle: getStatus },
  { method: 'GET', path: '/cluster', ...COSTLY, doc: 'All members with role, state and lag.', handle: getCluster },
  { method: 'GET', path: '/history', ...COSTLY, doc: 'The timeline history.', handle: getHistory },
  {
    method: 'GET',
    path: '/config',
    ...COSTLY,
    showsMoreToAdmitted: true,
    doc: 'The dynamic configuration, with secrets shown as ***. Without a login, so are values that are likely to be keys.',
    handle: getConfig,
  },
  { method: 'GET', path: '/metrics', ...COSTLY, doc: 'Metrics for Prometheus.', handle: getMetrics },
  { method: 'GET', path: '/liveness', ...OPEN, doc: '200 while the HA loop is running.', handle: getLiveness },
  {
    method: 'GET',
    path: '/readiness',
    ...CHECK,
    doc: '200 on the leader, and on a replica that streams with a lag of at most lag=SIZE. mode=write measures received WAL instead of replayed WAL.',
    handle: getReadiness,
  },
  {
    method: 'GET',
    path: '/kornak/heartbeat',
    isUnsafe: true,
    body: 'none',
    doc: 'Used between members. The leader sends a JSON line four times a second: {"v":1,"reign":N,"state":"leads"|"stopping"|"withheld","renewMs":N}. The stream ends when it loses leadership. Other members return 503.',
    isForMembers: true,
    handle: getHeartbeat,
  },
  {
    method: 'GET',
    path: '/failsafe',
    ...OPEN,
    doc: 'The members that can become leader. All of them must confirm a leader in failsafe mode.',
    handle: getFailsafe,
  },
  {
    method: 'POST',
    path: '/failsafe',
    ...UNSAFE,
    doc: 'Sent by the leader while etcd is unreachable. `Accepted` is a failsafe grant: the member will neither become leader nor vote.',
    isForMembers: true,
    handle: postFailsafe,
  },
  {
    method: 'DELETE',
    path: '/failsafe',
    ...UNSAFE,
    doc: 'Sent by the leader to withdraw its failsafe requests once etcd is reachable again.',
    isForMembers: true,
    handle: deleteFailsafe,
  },
  {
    method: 'POST',
    path: '/wakeup',
    ...GUARDED,
    maxAgeMs: WAKEUP_AGE_MS,
    doc: 'Sent by a new Patroni leader. Starts a cycle of the HA loop, unless one has just run.',
    isForMembers: true,
    handle: () => text(200, 'OK'),
  },
  {
    method: 'PATCH',
    path: '/config',
    ...UNSAFE,
    doc: 'Merges the body into the dynamic configuration; null deletes a key. Returns the complete configuration.',
    handle: patchConfig,
  },
  { method: 'PUT', path: '/config', ...UNSAFE, doc: 'Replaces the dynamic configuration.', handle: putConfig },
  {
    method: 'POST',
    path: '/switchover',
    ...UNSAFE,
    maxAgeMs: REQUEST_AGE_MS,
    isPatient: true,
    doc: 'Transfers leadership from `leader` to `candidate`, or the best member of `site` or of the cluster, now or at `scheduled_at`.',
    handle: postSwitchover,
  },
  {
    method: 'POST',
    path: '/failover',
    ...UNSAFE,
    maxAgeMs: REQUEST_AGE_MS,
    isPatient: true,
    doc: 'Makes `candidate` the leader, even if the cluster has no leader.',
    handle: postFailover,
  },
  {
    method: 'DELETE',
    path: '/switchover',
    isUnsafe: true,
    body: 'none',
    maxAgeMs: REQUEST_AGE_MS,
    doc: 'Cancels a scheduled switchover.',
    handle: deleteSwitchover,
  },
  {
    method: 'POST',
    path: '/restart',
    isUnsafe: true,
    body: 'optional',
    isPatient: true,
    doc: 'Restarts PostgreSQL on this member, now or at `schedule`, if the conditions `role`, `postgres_version` and `restart_pending` are met.',
    handle: postRestart,
  },
  {
    method: 'DELETE',
    path: '/restart',
    isUnsafe: true,
    body: 'none',
    isPatient: true,
    doc: 'Cancels a scheduled restart.',
    handle: deleteRestart,
  },
  {
    method: 'POST',
    path: '/reload',
    isUnsafe: true,
    body: 'none',
    doc: 'Reloads the local configuration file and applies the changes to PostgreSQL.',
    handle: postReload,
  },
  {
    method: 'POST',
    path: '/reinitialize',
    isUnsafe: true,
    body: 'optional',
    isPatient: true,
    doc: 'Moves the data directory aside and clones this member again. `force` cancels the running operation, `from_leader` copies from the leader, and `remove_data` deletes the old data instead.',
    handle: postReinitialize,
  },
  {
    method: 'POST',
    path: '/sigterm',
    isUnsafe: true,
    body: 'none',
    doc: 'Accepted and ignored, as by Patroni on Linux. Send the signal instead.',
    handle: () => text(202, 'shutdown scheduled'),
  },
  { path: '/citus', ...CITUS },
  { path: '/mpp', ...CITUS },
] as const satisfies readonly Endpoint[];

/** Paths match as prefixes, so one endpoint also serves the route with an ID. */
type WithoutId<Name> = Name extends `${infer Prefix}/:id` ? Prefix : Name;
type AgentEndpoint<Name extends AgentRoute> = Omit<Endpoint, 'method' | 'path' | 'handle'> & { handle: Handler<Name> };

const AGENT_ENDPOINTS: { readonly [Name in AgentRoute as WithoutId<Name>]: AgentEndpoint<Name> } = {
  'GET /kornak/config': { ...GUARDED, handle: getEffectiveConfig },
  'GET /kornak/source': { ...GUARDED, handle: getSource },
  'GET /kornak/logins': { ...GUARDED, handle: getLogins },
  'GET /kornak/cluster-switch': { ...GUARDED, maxAgeMs: 100, handle: getSwitchReport },
  'GET /kornak/recent-log': { ...GUARDED, handle: getRecentLog },
  'POST /kornak/trial': { ...UNSAFE, isPatient: true, handle: postTrial },
  'POST /kornak/bootstrap': { ...GUARDED, isPatient: true, handle: postBootstrap },
  'POST /kornak/reinitialize-check': { ...GUARDED, body: 'optional', isPatient: true, handle: postReinitializeCheck },
  'GET /kornak/divergence': { ...OPEN, isCostly: true, handle: getDivergence },
  'DELETE /kornak/divergence': { ...GUARDED, isPatient: true, handle: deleteDivergence },
  'GET /kornak/recovery': { ...DOCUMENT, handle: getRecovery },
  'GET /kornak/explain': { ...OPEN, isCostly: true, showsMoreToAdmitted: true, handle: getExplain },
};

type NameOf<Line> = Line extends Endpoint ? `${Line['method']} ${Line['path']}` : never;
type RouteOf<Name> = Name extends `${infer Method} ${infer Path}` ? { method: Method; path: Path } : never;

export type RouteName = NameOf<(typeof ENDPOINTS)[number]> | AgentRoute;
/** The valid methods and paths. A client that uses any other does not compile. */
export type Route = RouteOf<RouteName>;

export const CONTRACT: readonly Endpoint[] = [
  ...ENDPOINTS,
  ...Object.entries(AGENT_ENDPOINTS).map(([name, endpoint]) => {
    const [method, path] = name.split(' ') as [Endpoint['method'], string];
    return { method, path, ...endpoint };
  }),
];

const ROUTES = CONTRACT.map((endpoint) => ({ endpoint, parts: endpoint.path.split('/') }));

/** Undefined if the method is not supported at this path. */
export function endpointFor(method: string, path: string): Endpoint | undefined {
  if (method === 'HEAD' || method === 'OPTIONS') return HEALTH_CHECK;
  const segments = path.split('/');
  const found = ROUTES.find(
    ({ endpoint, parts }) => endpoint.method === method && parts.every((part, index) => part === segments[index]),
  );
  return found?.endpoint ?? (method === 'GET' ? HEALTH_CHECK : undefined);
}
