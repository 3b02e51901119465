// Warns of limits that do not fit together, and of applications' settings that a plan outdates.
import { ENDPOINTS_FILE, ENDPOINTS_RECORD } from '../../client/connect/endpoints.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { limitsUsersAcrossDatabases } from '../../features/routing/pgbouncer/config.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import type { LiveCluster } from '../observe/facts.ts';
import type { Blueprint } from '../render/blueprint.ts';
import {
  pgbouncerSettings,
  pooledClients,
  poolSize,
  spareConnections,
  userLimit,
} from '../render/connection-budget.ts';
import { initialConfig, parametersIn, statedPatch } from '../render/dynamic-config.ts';
import { OPEN_FILES } from '../render/unit-file.ts';
import type { Step } from './step.ts';

const OWN_DATABASES: ReadonlySet<string> = new Set(['postgres', 'template0', 'template1', PROBE_NAME]);

export function* connectionNotes(blueprint: Blueprint, cluster: LiveCluster | undefined): Generator<string> {
  const { spec } = blueprint;
  const proxies = hostsWith('proxy', spec.hosts);
  if (proxies.length === 0) return;
  const pools = poolsByUser(spec, cluster);
  const demand = Math.max(...proxies.map(({ name }) => demandOn(name, pools, blueprint)));
  const available = ordinaryConnections(blueprint, cluster);
  if (demand > available)
    yield (
      `One PgBouncer can open ${demand} connections if all its pools are busy at once, but max_connections leaves ${available} for applications. ` +
      'If that can happen, raise max_connections, or lower proxy.pgbouncer.default_pool_size.'
    );
  if (pooledClients(spec) + spareConnections(spec) > OPEN_FILES)
    yield (
      `PgBouncer may open ${OPEN_FILES} files, which is too few for ${pooledClients(spec)} clients and their server connections. ` +
      'Lower max_client_conn, or raise LimitNOFILE in a drop-in of its unit.'
    );
}

/** Without a shared address, each application has its own copy of the proxy hosts. */
export function* applicationNotes(steps: readonly Step[]): Generator<string> {
  const change = steps
    .flatMap((step) => (step.kind === 'files' ? step.changes : []))
    .find(({ path, before, after }) => path === ENDPOINTS_FILE && before && after);
  const [before, after] = [change?.before, change?.after].map((file) => {
    const { proxy, pauseToleranceMs } = ENDPOINTS_RECORD.parse(file?.content ?? '') ?? {};
    if (proxy === undefined || (proxy.virtualIp ?? proxy.loadBalancer) !== undefined) return undefined;
    return JSON.stringify([proxy.hosts, proxy.writePort, proxy.readPort, proxy.poolPort, pauseToleranceMs]);
  });
  if (before !== undefined && after !== undefined && before !== after)
    yield 'Afterwards, run "kornakctl connect" again to update each application\'s local proxy or list of hosts.';
}

/** The number of pools of each user. A database that the file does not name is assumed to have one user of its own. */
function poolsByUser({ users }: ClusterSpec, cluster: LiveCluster | undefined): readonly number[] {
  const names = [...new Set(users.map(({ name }) => name))];
  const others = (cluster?.catalog?.databases ?? []).filter(
    (name) => !OWN_DATABASES.has(name) && !users.some(({ database }) => database === name),
  );
  return [...names.map((name) => users.filter((user) => user.name === name).length), ...others.map(() => 1)];
}

function demandOn(host: string, pools: readonly number[], blueprint: Blueprint): number {
  const version = blueprint.versions?.get(host)?.get('pgbouncer');
  const settings = pgbouncerSettings(blueprint.spec, userLimit(blueprint, version));
  const limit = Number(settings['max_user_connections']) || Infinity;
  const wanted = poolSize(blueprint.spec) + (Number(settings['reserve_pool_size']) || 0);
  const size = Math.min(wanted, limit, Number(settings['max_db_connections']) || Infinity);
  const perUser = limitsUsersAcrossDatabases(version) ? limit : Infinity;
  return pools.reduce((sum, count) => sum + Math.min(count * size, perUser), 0);
}

/** max_connections after the plan, without the reserved ones. */
function ordinaryConnections(blueprint: Blueprint, cluster: LiveCluster | undefined): number {
  const live = cluster?.config;
  const config = live === undefined ? initialConfig(blueprint) : mergePatch(live, statedPatch(live, blueprint)).value;
  const value = (name: string, fallback: number): number => Number(parametersIn(config)[name] ?? fallback);
  return value('max_connections', 100) - value('superuser_reserved_connections', 3) - value('reserved_connections', 0);
}
