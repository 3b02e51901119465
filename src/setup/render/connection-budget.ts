// The connection limits of PgBouncer and HAProxy. Each proxy host can carry all clients, as it must with a virtual IP.
import { HAPROXY_DEFAULTS } from '../../features/routing/haproxy/config.ts';
import { limitsUsersAcrossDatabases, PGBOUNCER_DEFAULTS } from '../../features/routing/pgbouncer/config.ts';
import { CLIENTS_MAX, type ClusterSpec } from '../cluster-file/cluster-spec.ts';
import type { Blueprint } from './blueprint.ts';
import { plannedConnections } from './dynamic-config.ts';
import { installedUserLimit } from './installed-pool.ts';

/** For PgBouncer's own connections through HAProxy, and for monitoring. */
const SPARE_MIN = 1_000;
/** The rest of max_connections stays free for other users and for the write port. */
const USER_SHARE = 0.8;

function defaultLimits({ proxy }: ClusterSpec) {
  return { default_pool_size: PGBOUNCER_DEFAULTS.poolSize, max_client_conn: proxy.maxClients };
}

/** Setup's limits for PgBouncer, and the settings in `proxy.pgbouncer`, which override them. `perUser` is from `userLimit`. */
export function pgbouncerSettings(spec: ClusterSpec, perUser?: number): Readonly<Record<string, string | number>> {
  return {
    ...defaultLimits(spec),
    ...(perUser !== undefined && { max_user_connections: perUser }),
    ...spec.proxy.pgbouncer,
  };
}

/** A value of zero, or one that is not a number, cannot size anything, so the default is used instead. */
function poolLimit(spec: ClusterSpec, name: keyof ReturnType<typeof defaultLimits>): number {
  return Number(pgbouncerSettings(spec)[name]) || defaultLimits(spec)[name];
}

export function poolSize(spec: ClusterSpec): number {
  return poolLimit(spec, 'default_pool_size');
}

export function pooledClients(spec: ClusterSpec): number {
  return poolLimit(spec, 'max_client_conn');
}

/** What a proxy needs beyond its clients. */
export function spareConnections(spec: ClusterSpec): number {
  return Math.max(SPARE_MIN, plannedConnections(spec));
}

/** HAProxy raises its own limit of open files to match. */
export function haproxyConnections(spec: ClusterSpec): number {
  const clients = Math.max(spec.proxy.maxClients, Math.min(pooledClients(spec), CLIENTS_MAX));
  return Math.max(HAPROXY_DEFAULTS.maxConnections, clients + spareConnections(spec));
}

/** The default of max_user_connections. An installed or adopted cluster gets no new or lower limit. */
export function userLimit({ spec, installedPool }: Blueprint, version: string | undefined): number | undefined {
  if (!limitsUsersAcrossDatabases(version) || spec.adopt !== undefined) return undefined;
  const wanted = Math.max(poolSize(spec), Math.floor(USER_SHARE * plannedConnections(spec)));
  if (installedPool === undefined) return wanted;
  const installed = installedUserLimit({ installedPool });
  return installed > 0 ? Math.max(installed, wanted) : undefined;
}
