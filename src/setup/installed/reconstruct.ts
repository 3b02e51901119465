// Works out the cluster file from what setup has written. Hosts from Kornak 0.2 and 0.3 do not keep the file itself. Pure.
import { isDeepStrictEqual } from 'node:util';
import { ENDPOINTS_FILE, ENDPOINTS_RECORD } from '../../client/connect/endpoints.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { groupName, GROUPS } from '../../features/admin/roles/groups.ts';
import { certificatesIn, summaryOf } from '../../features/admin/tls/certificates.ts';
import { VIRTUAL_IP_FILE, VIRTUAL_IP_RECORD } from '../../features/health/facts/virtual-ip.ts';
import {
  leafPaths,
  mapAt,
  pathsOf,
  valueAt,
  withoutEmpty,
  withoutPaths,
  withValue,
} from '../cluster-file/setting-paths.ts';
import {
  type ClusterSpec,
  type Host,
  hostsWith,
  PORTS,
  type Role,
  SYSTEM_ROLES,
} from '../cluster-file/cluster-spec.ts';
import { withoutSecrets } from '../cluster-file/feature-sections.ts';
import { decodeClusterMap } from '../cluster-file/read-cluster-file.ts';
import { namedSecrets } from '../credentials/from-hosts.ts';
import {
  type Catalog,
  type LiveCluster,
  memberConfig,
  type ObservedHost,
  ownFile,
  ownSystemId,
} from '../observe/facts.ts';
import { linesOf } from '../observe/host-facts.ts';
import { programVersions } from '../observe/versions.ts';
import { networkOf } from '../render/blueprint.ts';
import { initialConfig, parametersIn } from '../render/dynamic-config.ts';
import { finalBlueprint, hostSetup } from '../render/host-setup.ts';
import { REQUIRE_STANDBY } from '../render/possible-standbys.ts';
import { defaultDataDir, ETCD_SECRETS, PATHS, SECRETS_DIR, TLS_DIR, UNITS } from '../render/layout.ts';
import type { Manifest } from '../render/manifest.ts';
import { LOOPBACK_HOSTS } from '../../features/admin/tls/member-certificates.ts';
import { smallestHardware } from '../../features/admin/tune/propose.ts';

interface Evidence {
  readonly hosts: readonly ObservedHost[];
  readonly node: ObservedHost;
  readonly manifest: Manifest;
  /** The file of `node`. */
  readonly member: JsonRecord;
  /** The part of /config that the cluster file stated. */
  readonly stated: JsonRecord;
  /** From any host. Empty if none has it. */
  readonly fileAt: (path: string) => string;
}

const reference = (secret: string): JsonRecord => ({ secret });

/** Undefined if no host has a member's file. Throws Refusal if the hosts' files amount to no valid cluster file. */
export function reconstructFile(
  hosts: readonly ObservedHost[],
  cluster: LiveCluster | undefined,
): JsonRecord | undefined {
  const evidence = evidenceOf(hosts, cluster?.config);
  if (evidence === undefined) return undefined;
  const { pgHba, clients } = accessOf(evidence);
  const draft = {
    cluster: evidence.manifest.cluster,
    nodes: hostsOf('database', evidence),
    adopt: isRecord(evidence.member['bootstrap']) ? undefined : adoptOf(evidence),
    postgresql: { ...postgresOf(evidence), ...withoutEmpty({ pg_hba: pgHba }) },
    ...databaseSections(cluster?.catalog),
    allowed_clients: clients,
    etcd: etcdOf(evidence),
    proxy: { hosts: hostsOf('proxy', evidence), ...proxyOf(evidence) },
    ...featuresOf(evidence),
    firewall: firewallOf(evidence),
  };
  const spec = decodeClusterMap(draft);
  const rest = {
    postgresql: { workload: workloadOf(spec, evidence) },
    proxy: { pgbouncer: poolSettingsOf(spec, evidence) },
    adopt: spec.adopt && withoutSecrets({ member: memberSettingsOf(spec, evidence) }, reference),
  };
  const file = leafPaths(rest)
    .filter((path) => valueAt(rest, path) !== undefined)
    .reduce<JsonRecord>((map, path) => withValue(map, path, valueAt(rest, path)), draft);
  return withoutDefaultHosts(file, spec);
}

function evidenceOf(hosts: readonly ObservedHost[], live: JsonRecord = {}): Evidence | undefined {
  const node = hosts.find(({ facts }) => memberConfig(facts) !== undefined);
  const manifest = node?.facts.manifest;
  const member = memberConfig(node?.facts);
  if (node === undefined || manifest === undefined || member === undefined) return undefined;
  // Each apply rewrites bootstrap.dcs, but the running value is the one that the operator wants to keep.
  const stated = manifest.dynamicKeys.reduce<JsonRecord>((map, path) => {
    const running = valueAt(live, path);
    const applied = valueAt(member, ['bootstrap', 'dcs', ...path]);
    return withValue(map, path, JSON.stringify(running ?? '***').includes('***') ? (applied ?? running) : running);
  }, {});
  const fileAt = (path: string): string => hosts.flatMap(({ facts }) => ownFile(facts, path) ?? [])[0] ?? '';
  return { hosts, node, manifest, member, stated, fileAt };
}

/** A default also applies to the nodes that are added later. */
function withoutDefaultHosts(file: JsonRecord, { hosts }: ClusterSpec): JsonRecord {
  const nodes = hostsWith('database', hosts).map(({ name }) => name);
  return withoutPaths(file, [
    ...(isDeepStrictEqual(valueAt(file, ['proxy', 'hosts']), nodes) ? [['proxy', 'hosts']] : []),
    ...(isDeepStrictEqual(valueAt(file, ['etcd', 'hosts']), nodes) && nodes.length <= 5 ? [['etcd']] : []),
  ]);
}

function hostsOf(role: Role, evidence: Evidence): JsonRecord | readonly string[] {
  const listed = hostsWith(role, evidence.manifest.hosts);
  if (role !== 'database' && listed.every(({ roles }) => roles.includes('database')))
    return listed.map(({ name }) => name);
  const entries = listed.map((host) => {
    const more = host.roles[0] === role ? detailsOf(host, evidence) : {};
    return [host.name, Object.keys(more).length === 0 ? host.address : { address: host.address, ...more }] as const;
  });
  return Object.fromEntries(entries);
}

/** Every host needs a site if one has it, but that of a proxy is recorded only if it matters. */
function detailsOf({ name, address, sshHost }: Host, { hosts, stated, member }: Evidence): JsonRecord {
  const facts = hosts.find((host) => host.name === name)?.facts;
  const { tags, site } = memberConfig(facts) ?? {};
  const ofEtcd = Object.entries(mapAt(stated, ['kornak', 'etcd_sites'])).find(([, all]) =>
    [all].flat().includes(address),
  );
  const ofProxy = new URLSearchParams(/\?(site=\S+)/.exec(ownFile(facts, PATHS.haproxy) ?? '')?.[1]).get('site');
  return withoutEmpty({ ssh_host: sshHost, site: [site, ofEtcd?.[0], ofProxy, member['site']].find(Boolean), tags });
}

function adoptOf({ hosts, node, member, manifest }: Evidence): JsonRecord {
  const version = manifest.fixed['postgresql.version'];
  const isExtension = new RegExp(`^postgresql-(${version}-|pl\\w+-${version}$)`);
  return withoutEmpty({
    system_identifier: hosts.map(({ facts }) => ownSystemId(facts)).find(Boolean),
    rest_tls: valueAt(member, ['restapi', 'certfile']) !== undefined,
    packages: [...node.facts.packages.keys()].filter((name) => isExtension.test(name)),
  });
}

function postgresOf({ manifest: { fixed, cluster, hosts }, stated, member }: Evidence): JsonRecord {
  const version = fixed['postgresql.version'];
  const dataDir = fixed['postgresql.data_dir'];
  const isImpliedOff = hostsWith('database', hosts).length === 1 && stated['synchronous_mode'] === false;
  const required = valueAt(stated, REQUIRE_STANDBY);
  const impliesArchiving = valueAt(member, ['kornak', 'backup']) !== undefined;
  const parameters = Object.entries(parametersIn(stated)).filter(
    ([name, value]) => !(impliesArchiving && name === 'archive_mode' && value === 'on'),
  );
  return {
    version,
    port: fixed['postgresql.port'],
    data_dir: dataDir === defaultDataDir(version, cluster) && cluster !== 'main' ? undefined : dataDir,
    synchronous_mode: isImpliedOff ? undefined : stated['synchronous_mode'],
    require_standby: hostsWith('database', hosts).length < 3 ? required || undefined : required,
    synchronous_cross_site: stated['synchronous_cross_site'],
    session_memory_limit: valueAt(stated, ['kornak', 'session_memory_limit']),
    preferred_site: valueAt(stated, ['kornak', 'preferred_site']),
    parameters: Object.fromEntries(parameters),
  };
}

/** The user's lines lie between those for the nodes and the last `local` line. Those for the clients follow. */
function accessOf(evidence: Evidence): Readonly<Record<'pgHba' | 'clients', readonly string[]>> {
  const { member, manifest } = evidence;
  const lines = [valueAt(member, ['postgresql', 'pg_hba'])].flat().map(String);
  const start = lines.findLastIndex((line) => line.startsWith(`hostssl all ${Object.values(SYSTEM_ROLES).join()} `));
  const end = lines.lastIndexOf('local all all scram-sha-256');
  const served = manifest.hosts.filter(({ roles }) => roles.some((role) => role !== 'etcd'));
  const own = new Set([{ address: '127.0.0.1' }, { address: virtualIpOf(evidence) }, ...served].map(networkOf));
  return {
    pgHba: lines.slice(start + 1, isRecord(member['bootstrap']) ? end : end - 1),
    clients: lines
      .slice(end + 1)
      .flatMap((line) => line.split(' ').slice(3, 4))
      .filter((network) => !own.has(network)),
  };
}

function virtualIpOf({ fileAt }: Evidence): string {
  return VIRTUAL_IP_RECORD.parse(fileAt(VIRTUAL_IP_FILE))?.address ?? '';
}

/** The databases that have Kornak's group roles, and the members of those. */
export function databaseSections(catalog: Catalog | undefined): JsonRecord {
  const grants = (catalog?.databases ?? []).flatMap((database) =>
    GROUPS.flatMap((access) =>
      Object.entries(catalog?.roles ?? {})
        .filter(([name, groups]) => groups.includes(groupName(database, access)) && !isGroupOf(database, name))
        .map(([name]) => ({ name, database, access })),
    ),
  );
  const owners = new Map<string, string>();
  for (const { name, database, access } of grants)
    if (access === 'owner' && (!owners.has(database) || catalog?.owners?.[database] === name))
      owners.set(database, name);
  const users = grants.filter(({ name, database }) => owners.has(database) && owners.get(database) !== name);
  return withoutEmpty({
    databases: Object.fromEntries([...owners].map(([database, owner]) => [database, { owner }])),
    users: Object.fromEntries(users.map(({ name, ...grant }) => [name, grant])),
  });
}

function isGroupOf(database: string, role: string): boolean {
  return GROUPS.some((access) => groupName(database, access) === role);
}

function etcdOf(evidence: Evidence): JsonRecord {
  if (!evidence.manifest.fixed['etcd.existing']) return { hosts: hostsOf('etcd', evidence) };
  const { hosts, protocol, username } = mapAt(evidence.member, ['etcd3']);
  const secrets = ETCD_SECRETS.filter((key) => evidence.fileAt(`${SECRETS_DIR}/etcd.${key}`) !== '');
  return {
    existing: {
      hosts,
      protocol,
      username,
      ...Object.fromEntries(secrets.map((key) => [key, reference(`etcd.${key}`)])),
    },
  };
}

function proxyOf(evidence: Evidence): JsonRecord {
  const { fileAt, manifest, stated, node } = evidence;
  const haproxy = fileAt(PATHS.haproxy);
  const portOf = (frontend: string): number | undefined =>
    Number(new RegExp(`^frontend ${frontend}$[^]*?bind \\S*:(\\d+)`, 'm').exec(haproxy)?.[1]) || undefined;
  const loadBalancer = ENDPOINTS_RECORD.parse(fileAt(ENDPOINTS_FILE))?.proxy?.loadBalancer;
  const addresses = manifest.hosts.map(({ address }) => address);
  const implied = new Set([...LOOPBACK_HOSTS, virtualIpOf(evidence), loadBalancer, ...addresses]);
  const certificates = certificatesIn(fileAt(`${TLS_DIR}/postgresql.crt`)).slice(0, 1);
  // Kornak 0.2 had neither the gate nor drop-ins.
  const knewGate =
    manifest.files.some((path) => path.includes('.service.d/')) &&
    node.facts.services.get(UNITS.gate)?.isMissing !== true;
  return withoutEmpty({
    write_port: portOf('write'),
    read_port: portOf('read'),
    stats_port: portOf('stats'),
    health_port: portOf('health'),
    pool_port: Number(/^listen_port = (\d+)/m.exec(fileAt(PATHS.pgbouncer))?.[1]) || undefined,
    prefer_local_reads: haproxy.includes('?site=') || undefined,
    max_read_lag: valueAt(stated, ['kornak', 'max_read_lag']),
    gate: knewGate && haproxy !== '' && fileAt(PATHS.gate) === '' ? false : undefined,
    virtual_ip: virtualIpOf(evidence),
    load_balancer: loadBalancer,
    names: certificates.flatMap((each) => summaryOf(each).hosts).filter((name) => !implied.has(name)),
  });
}

function featuresOf({ member, stated }: Evidence): JsonRecord {
  const { backup, alerts, checksums, cache, probe } = mapAt(member, ['kornak']);
  const { listen, users, host_names: hostNames } = mapAt(member, ['kornak', 'dashboard']);
  const logins = [users].flat().filter(isRecord);
  const dashboard = {
    port: typeof listen === 'string' ? Number(listen.replace(/.*:/, '')) : undefined,
    users: Object.fromEntries(logins.map(({ name, ...login }) => [String(name), login])),
    host_names: hostNames,
  };
  const others = withoutEmpty({
    probe: isDeepStrictEqual(probe, { enabled: true }) ? undefined : probe,
    checksums: isDeepStrictEqual(checksums, { enabled: true }) ? undefined : checksums,
    cache: isDeepStrictEqual(cache, { warm: true }) ? undefined : cache,
    disk: valueAt(stated, ['kornak', 'disk']),
    dashboard,
    watchdog: member['watchdog'],
    log: withoutPaths(mapAt(member, ['log']), pathsOf('dir')),
  });
  // It is not recorded which values were secrets, and a URL is often one.
  return withoutSecrets({ backup, alerts, ...others }, reference, (key) => key.endsWith('url'));
}

function firewallOf({ node, manifest }: Evidence): JsonRecord | undefined {
  const rules = ownFile(node.facts, PATHS.firewall);
  if (rules === undefined) return undefined;
  const sources = rules.match(new RegExp(`(?<=dport ${PORTS.api} ip6? saddr )\\S+`, 'g')) ?? [];
  return {
    enabled: true,
    admins: sources.filter((source) => !manifest.hosts.some(({ address }) => address === source)),
  };
}

/** The one that explains most of the tuned values. */
function workloadOf(spec: ClusterSpec, { hosts, member }: Evidence): string | undefined {
  const tuned = parametersIn(mapAt(member, ['bootstrap', 'dcs']));
  const hardware = smallestHardware(
    hosts.filter(({ facts }) => memberConfig(facts)).map(({ facts }) => facts.hardware),
  );
  const score = (workload: ClusterSpec['postgres']['workload']): number =>
    Object.entries(
      parametersIn(initialConfig({ spec: { ...spec, postgres: { ...spec.postgres, workload } }, hardware })),
    ).filter(([name, value]) => tuned[name] === value).length;
  return (['oltp', 'mixed', 'analytics'] as const).toSorted((a, b) => score(b) - score(a))[0];
}

/** What setup would write on the host for `spec`. */
function rendered(path: string, host: ObservedHost, spec: ClusterSpec, { manifest, hosts }: Evidence): string {
  const versions = new Map([[host.name, programVersions(host, undefined)]]);
  const base = { spec, fixed: manifest.fixed, secrets: namedSecrets(spec, hosts), hardware: undefined, versions };
  const { files } = hostSetup(spec.hosts.find(({ name }) => name === host.name) ?? host, finalBlueprint(base));
  return files.find((file) => file.path === path)?.content ?? '';
}

/** Setup manages these, or an earlier release had another default. */
const NOT_THE_USERS =
  /^(auth_.*|max_client_conn = 1000|server_connect_timeout = 5|tcp_keepidle = 10|tcp_keepintvl = 5|tcp_keepcnt = 3|ignore_startup_parameters = extra_float_digits)$/;

function poolSettingsOf(spec: ClusterSpec, evidence: Evidence): JsonRecord {
  const proxy = evidence.hosts.find(({ facts }) => ownFile(facts, PATHS.pgbouncer) !== undefined);
  if (proxy === undefined) return {};
  const defaults = new Set(linesOf(rendered(PATHS.pgbouncer, proxy, spec, evidence)));
  const own = linesOf(evidence.fileAt(PATHS.pgbouncer).replace(/^[^]*^\[pgbouncer\]$/m, ''))
    .filter((line) => /^\w+ =/.test(line) && !defaults.has(line) && !NOT_THE_USERS.test(line))
    .map((line) => [line.replace(/ =.*/, ''), line.replace(/^\w+ = ?/, '')] as const);
  return Object.fromEntries(own);
}

function memberSettingsOf(spec: ClusterSpec, evidence: Evidence): JsonRecord {
  const { node, member } = evidence;
  const plain = readYaml(rendered(PATHS.member, node, spec, evidence), PATHS.member).map ?? {};
  const same = leafPaths(member).filter((path) => isDeepStrictEqual(valueAt(member, path), valueAt(plain, path)));
  return withoutPaths(member, [...same, ...pathsOf('etcd3.hosts', 'postgresql.pg_hba')]);
}
