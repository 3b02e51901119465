import { type Endpoints, ENDPOINTS_FILE, ENDPOINTS_RECORD } from '../../client/connect/endpoints.ts';
import { learnsSpelling, supportsPreparedStatements } from '../../features/routing/pgbouncer/config.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import type { Blueprint } from './blueprint.ts';
import { PATHS } from './layout.ts';
import { type ManagedFile, publicFile } from './managed-file.ts';

type Source = Pick<Blueprint, 'spec' | 'versions'>;

/** Hosts that are leaving the cluster are not included. */
export function endpointsOf(source: Source): Endpoints {
  const { spec } = source;
  const { virtualIp, loadBalancer, writePort, readPort, poolPort, healthPort } = spec.proxy;
  const hosts = hostsWith('proxy', spec.hosts).map(({ name, address }) => ({ name, address }));
  const ports = { writePort, readPort, poolPort, healthPort };
  const pool = {
    poolPrepares:
      spec.proxy.pgbouncer['max_prepared_statements'] !== '0' && everyPool(source, supportsPreparedStatements),
    poolLearnsSpelling: everyPool(source, learnsSpelling) || undefined,
  };
  const proxy = { hosts, virtualIp, loadBalancer, ...ports, ...pool };
  return {
    version: 1,
    cluster: spec.name,
    caFile: PATHS.authority,
    nodes: hostsWith('database', spec.hosts).map(({ name, address }) => ({ name, address, port: spec.postgres.port })),
    proxy: hosts.length === 0 ? undefined : proxy,
    pauseToleranceMs: spec.pauseToleranceMs,
    isDashboardClosed: (spec.dashboard !== undefined && spec.firewall?.admins.length === 0) || undefined,
    users: spec.users.map(({ name, database }) => ({ name, database })),
  };
}

export function endpointsFile(source: Source): ManagedFile {
  return { ...publicFile(ENDPOINTS_FILE, ENDPOINTS_RECORD.text(endpointsOf(source))), shown: 'path' };
}

/** False if no PgBouncer's version is known. */
function everyPool({ spec, versions }: Source, hasFeature: (version: string) => boolean): boolean {
  const known = hostsWith('proxy', spec.hosts).flatMap(({ name }) => versions?.get(name)?.get('pgbouncer') ?? []);
  return known.length > 0 && known.every(hasFeature);
}
