// The dynamic configuration. Setup keeps the values that the cluster file states, and writes its defaults only into a new cluster,
// so that later changes with edit-config or tune stay.
import { isRecord, type JsonRecord } from '../../core/model/json-record.ts';
import { siteNames } from '../../core/model/sites.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { proposeTuning } from '../tune/propose.ts';
import type { Blueprint } from './blueprint.ts';

type Path = readonly string[];

const MAX_CONNECTIONS = 200;

/** Doctor finds the site of any other etcd member from the node on its host. */
function etcdOnlySites(hosts: ClusterSpec['hosts']): JsonRecord {
  const own = hostsWith('etcd', hosts).filter(({ roles }) => !roles.includes('database'));
  const addressesIn = (site: string): readonly string[] =>
    own.filter((host) => host.site === site).map(({ address }) => address);
  const sites = siteNames(own).map((site) => [site, addressesIn(site)] as const);
  return sites.length === 0 ? {} : { etcd_sites: Object.fromEntries(sites) };
}

function siteConfig({ crossSite, preferredSite }: ClusterSpec['postgres'], hosts: ClusterSpec['hosts']): JsonRecord {
  const kornak = { ...etcdOnlySites(hosts), ...(preferredSite !== undefined && { preferred_site: preferredSite }) };
  return {
    ...(crossSite !== undefined && { synchronous_cross_site: crossSite }),
    ...(Object.keys(kornak).length > 0 && { kornak }),
  };
}

function statedConfig({ postgres, hosts, backup }: ClusterSpec): JsonRecord {
  // A single node has no standby. This counts as stated, so that the default returns with the second node.
  const { parameters, synchronousMode = hostsWith('database', hosts).length === 1 ? 'off' : undefined } = postgres;
  return {
    ...(synchronousMode !== undefined && {
      synchronous_mode: synchronousMode === 'quorum' ? 'quorum' : synchronousMode === 'on',
    }),
    ...siteConfig(postgres, hosts),
    postgresql: { parameters: { ...(backup !== undefined && { archive_mode: 'on' }), ...parameters } },
  };
}

export function initialConfig({ spec, hardware }: Pick<Blueprint, 'spec' | 'hardware'>): JsonRecord {
  // Tuning or synchronous mode could slow the clients of an adopted server.
  if (spec.adopt !== undefined)
    return mergePatch({ failsafe_mode: true, postgresql: { use_pg_rewind: true } }, statedConfig(spec)).value;
  const maxConnections = Number(spec.postgres.parameters['max_connections']) || MAX_CONNECTIONS;
  const tuning =
    hardware === undefined ? [] : proposeTuning({ hardware, workload: spec.postgres.workload, maxConnections });
  const parameters = {
    max_connections: MAX_CONNECTIONS,
    password_encryption: 'scram-sha-256',
    ...Object.fromEntries(tuning.map(({ name, value }) => [name, value])),
  };
  const defaults = {
    synchronous_mode: true,
    ...(siteNames(hostsWith('database', spec.hosts)).length > 1 && { synchronous_cross_site: 'prefer_remote' }),
    failsafe_mode: true,
    postgresql: { use_pg_rewind: true, parameters },
  };
  return mergePatch(defaults, statedConfig(spec)).value;
}

export function statedKeys(spec: ClusterSpec): readonly Path[] {
  const leaves = (value: unknown, path: Path): readonly Path[] =>
    isRecord(value) ? Object.entries(value).flatMap(([key, inner]) => leaves(inner, [...path, key])) : [path];
  return leaves(statedConfig(spec), []);
}

/** The merge patch for /config, empty if nothing changes. A key that the file no longer states returns to its default. */
export function configPatch(
  current: JsonRecord,
  blueprint: Pick<Blueprint, 'spec' | 'hardware' | 'dynamicKeys'>,
): JsonRecord {
  const wanted = initialConfig(blueprint);
  let patch: JsonRecord = {};
  for (const path of blueprint.dynamicKeys) {
    const value = valueAt(wanted, path) ?? null;
    if (mergePatch(current, withValue({}, path, value)).changed) patch = withValue(patch, path, value);
  }
  return patch;
}

export function parametersIn(config: JsonRecord): JsonRecord {
  const parameters = valueAt(config, ['postgresql', 'parameters']);
  return isRecord(parameters) ? parameters : {};
}

function valueAt(map: JsonRecord, path: Path): unknown {
  return path.reduce<unknown>((value, key) => (isRecord(value) ? value[key] : undefined), map);
}

function withValue(map: JsonRecord, [key = '', ...rest]: Path, value: unknown): JsonRecord {
  const inner = map[key];
  return { ...map, [key]: rest.length === 0 ? value : withValue(isRecord(inner) ? inner : {}, rest, value) };
}
