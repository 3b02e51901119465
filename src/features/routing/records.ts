// The feature's keys in etcd. Routers and the leader communicate only through them, so a router needs no listening port.
//   proxies/ID     what a router last reported about a proxy
//   online/ID      exists while that router is alive
//   notices/ID     the leader is about to ask routers to hold clients
//   holds/ID       the leader's request to hold clients
//   reconnects/ID  a request to replace PgBouncer's server connections
import { countField, textField } from '../../core/layout/fields.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import type { ErrorCode, Problem } from '../../errors/problem.ts';
import type { FeatureKeys } from '../feature.ts';
import { runningPrimary } from './members.ts';
import type { ProxyIdentity, ProxyReport, ProxyStatus, RoutingStatus } from './status.ts';

export const VERSION = 1;

export type RoutingKeys = Pick<FeatureKeys, 'list'>;

export interface Hold {
  readonly id: string;
  /** The request ends with this leader term. */
  readonly term: number;
  /** Each router measures this from when it sees the request, so clocks need not agree. */
  readonly pauseMs: number;
  /** PostgreSQL stops as soon as the proxies have answered, so HAProxy makes new logins wait too. */
  readonly includesLogins?: boolean;
}

/** Starts with the kind, because the agent looks for `online/pgbouncer`. */
export function proxyId({ kind, router, address }: ProxyIdentity): string {
  return [kind, router, address].map(encodeURIComponent).join(',');
}

export function proxyName({ kind, router }: ProxyIdentity): string {
  return `${kind === 'haproxy' ? 'HAProxy' : 'PgBouncer'} on ${router}`;
}

export function routingStatus(keys: RoutingKeys, view: ClusterView | undefined): RoutingStatus {
  return { primary: view && runningPrimary(view), proxies: registeredProxies(keys) };
}

/** Decoded values, which stay the same object while a key is unchanged. */
const decoded = new WeakMap<JsonRecord, ReturnType<typeof decodeProxy>>();

export function registeredProxies(keys: RoutingKeys): readonly ProxyStatus[] {
  const online = new Set(keys.list('online/').map(({ key }) => key));
  return keys
    .list('proxies/')
    .flatMap(({ value }) => {
      if (!decoded.has(value)) decoded.set(value, decodeProxy(value));
      return decoded.get(value) ?? [];
    })
    .map((proxy) => withState(proxy, online.has(`online/${proxyId(proxy)}`)))
    .toSorted((a, b) => `${a.router} ${a.kind}`.localeCompare(`${b.router} ${b.kind}`));
}

function newest(keys: RoutingKeys, prefix: string): JsonRecord {
  const value = keys.list(prefix).toSorted((a, b) => b.revision - a.revision)[0]?.value;
  return value?.['version'] === VERSION ? value : {};
}

/** The id of the request that was last announced. */
export function currentNotice(keys: RoutingKeys): string | undefined {
  return textField(newest(keys, 'notices/'), 'id');
}

/** The newest request. */
export function currentHold(keys: RoutingKeys): Hold | undefined {
  const value = newest(keys, 'holds/');
  const id = textField(value, 'id');
  const term = countField(value, 'term');
  const pauseMs = countField(value, 'pauseMs');
  if (id === undefined || term === undefined || pauseMs === undefined) return undefined;
  return { id, term, pauseMs, includesLogins: value['includesLogins'] === true };
}

export function reconnectRequests(keys: RoutingKeys): readonly string[] {
  return keys
    .list('reconnects/')
    .flatMap(({ value }) => (value['version'] === VERSION && textField(value, 'id')) || []);
}

function withState(proxy: ProxyIdentity & ProxyReport, isOnline: boolean): ProxyStatus {
  if (!isOnline) return { ...proxy, state: 'offline', problem: ROUTING_ERRORS.routerOffline({ router: proxy.router }) };
  if (proxy.problem !== undefined || proxy.hold?.state === 'failed') return { ...proxy, state: 'failing' };
  return { ...proxy, state: proxy.hold?.state ?? 'ok' };
}

function decodeProxy(value: JsonRecord): (ProxyIdentity & ProxyReport) | undefined {
  const { version, kind, readsFrom, reconnects, knownPrimary, preparedFor } = value;
  const router = textField(value, 'router');
  const address = textField(value, 'address');
  if (version !== VERSION || (kind !== 'haproxy' && kind !== 'pgbouncer')) return undefined;
  if (router === undefined || address === undefined) return undefined;
  return {
    kind,
    router,
    address,
    writesTo: textField(value, 'writesTo'),
    knownPrimary: typeof knownPrimary === 'string' ? knownPrimary : undefined,
    readsFrom: Array.isArray(readsFrom) ? readsFrom.map(String) : undefined,
    isReady: value['isReady'] === true,
    upstream: textField(value, 'upstream'),
    clientLimit: countField(value, 'clientLimit'),
    clientsUsedPercent: countField(value, 'clientsUsedPercent'),
    largestClientGroup: decodeGroup(value['largestClientGroup']),
    waiting: countField(value, 'waiting'),
    waitTimeoutSeconds: countField(value, 'waitTimeoutSeconds'),
    longestWaitSeconds: countField(value, 'longestWaitSeconds'),
    stalledSeconds: countField(value, 'stalledSeconds'),
    reconnects: Array.isArray(reconnects) ? reconnects.map(String) : undefined,
    preparedFor: typeof preparedFor === 'string' ? preparedFor : undefined,
    holdsLoginsFor: textField(value, 'holdsLoginsFor'),
    hold: decodeAnswer(value['hold']),
    problem: decodeProblem(value['problem']),
  };
}

function decodeAnswer(value: unknown): ProxyReport['hold'] {
  if (!isRecord(value)) return undefined;
  const id = textField(value, 'id');
  const state = (['draining', 'paused', 'failed'] as const).find((known) => known === value['state']);
  return id === undefined || state === undefined ? undefined : { id, state };
}

function decodeGroup(value: unknown): ProxyReport['largestClientGroup'] {
  if (!isRecord(value)) return undefined;
  const [user, database, application, address] = ['user', 'database', 'application', 'address'].map((field) =>
    textField(value, field),
  );
  const count = countField(value, 'count');
  if (count === undefined || user === undefined || database === undefined) return undefined;
  return { count, user, database, application, address };
}

function decodeProblem(value: unknown): Problem | undefined {
  if (!isRecord(value)) return undefined;
  const [code, message, hint = ''] = ['code', 'message', 'hint'].map((field) => textField(value, field));
  return code === undefined || message === undefined ? undefined : { code: code as ErrorCode, message, hint };
}
