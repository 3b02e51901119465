// Every key of the cluster file. The reader and the JSON Schema derive from this.
import { CACHE_SETTINGS } from '../../config/features/cache.ts';
import { SESSION_MEMORY_VALUES, sessionMemoryLimitFrom } from '../../core/settings/session-memory.ts';
import { ALERTS_SETTINGS } from '../../config/features/alerts.ts';
import { BACKUP_SETTINGS } from '../../config/features/backup.ts';
import { CHECKSUMS_SETTINGS } from '../../config/features/checksums.ts';
import { DISK_SETTINGS } from '../../config/features/disk.ts';
import { PROBE_SETTINGS } from '../../config/features/probe.ts';
import { InvalidValue, kind, type LocalSetting, type Place, plainSection } from '../../config/settings/declaration.ts';
import { duration, flag, freeMap, integer, lines, oneOf, parseText, text } from '../../config/settings/kinds.ts';
import { hostPortText, splitHostPort } from '../../config/values/address.ts';
import { NEWEST_MAJOR, OLDEST_MANAGED_MAJOR } from '../../core/basics/major-versions.ts';
import { CROSS_SITE_POLICIES } from '../../core/settings/cross-site-policy.ts';
import { PAUSE_TOLERANCE_MAX_S } from '../../core/settings/pause-tolerance.ts';
import { HAPROXY_DEFAULTS } from '../../features/routing/haproxy/config.ts';
import { isHost } from '../../features/routing/members.ts';
import { PGBOUNCER_DEFAULTS } from '../../features/routing/pgbouncer/config.ts';
import { ADOPT_SECTION } from './adopt-section.ts';
import { APT_SECTION } from './apt-section.ts';
import { CLIENTS_MAX } from './cluster-spec.ts';
import { DATABASES_SECTION, USERS_SECTION } from './database-sections.ts';
import { nodeTags } from './node-tags.ts';
import { SECRETS_SECTION } from './secrets-section.ts';
import {
  DASHBOARD_SECTION,
  LOG_SECTION,
  PGBOUNCER_SECTION,
  TLS_SECTION,
  WATCHDOG_SECTION,
} from './service-sections.ts';
import { UPDATES_SECTION } from './updates-section.ts';
import {
  type Collection,
  decodeNamed,
  ipAddress,
  keepingEmpty,
  listOf,
  type Named,
  nameKind,
  parseHostName,
  parseName,
  parseNetwork,
  plainPath,
  secretReference,
} from './value-kinds.ts';

const port = (key: string, fallback: number, description: string): LocalSetting<number> =>
  integer({ key, default: fallback, min: 1024, max: 65_535, description });

const HOST = plainSection({
  address: ipAddress({ key: 'address', isRequired: true, example: '10.20.0.10', description: 'Its IP address.' }),
  sshHost: kind(
    { types: ['text'] },
    parseHostName,
  )({
    key: 'ssh_host',
    description: 'The name or address for SSH, if it differs.',
  }),
  site: text({ key: 'site', description: 'Its rack, zone or data center. Give every host one, or none.' }),
  tags: nodeTags({ key: 'tags', description: "Tags of a database node, as in a member's file." }),
})({ key: 'host', isRequired: true, description: 'An IP address, or a map.' });

export type HostEntry = Named<ReturnType<typeof HOST.decode>>[number];

function decodeHosts(value: unknown, place: Place): readonly HostEntry[] {
  return decodeNamed(value, place, { parseKey: parseName, item: HOST, expand: (address) => ({ address }) });
}

/** Names from `nodes`, or a map of hosts. */
function serviceHosts(description: string): Collection<readonly (string | HostEntry)[] | undefined> {
  const declare = kind({ types: ['list', 'map'] }, (value, place): readonly (string | HostEntry)[] =>
    Array.isArray(value) ? value.map(parseName) : decodeHosts(value, place),
  );
  return { ...keepingEmpty(declare({ key: 'hosts', example: '[node-1, node-2, node-3]', description })), item: HOST };
}

/** `off` would otherwise count as unset, which leaves the default limit in effect. */
function offIsZero<Value>(setting: LocalSetting<Value>): LocalSetting<Value> {
  return { ...setting, decode: (value, place) => setting.decode(value === false ? 0 : value, place) };
}

/** A feature's section. It is kept as written, and checked after its secrets are filled in. */
function featureSection(feature: LocalSetting<unknown>, description: string) {
  return { ...freeMap({ key: feature.key, description }), settings: feature.settings ?? {} };
}

const synchronousMode = kind({ types: ['text', 'boolean'] }, (value) => {
  const word = typeof value === 'boolean' ? (value ? 'on' : 'off') : value;
  if (word !== 'on' && word !== 'off' && word !== 'quorum') throw new InvalidValue('must be on, quorum or off');
  return word;
});

const memoryLimit = kind({ types: ['text', 'boolean', 'integer'] }, (value) => {
  const limit = sessionMemoryLimitFrom(value);
  if (limit === undefined) throw new InvalidValue(SESSION_MEMORY_VALUES);
  return typeof value === 'string' ? value : String(limit);
});

const POSTGRESQL = plainSection({
  version: integer({
    key: 'version',
    min: OLDEST_MANAGED_MAJOR,
    max: 99,
    description: "The major version. The default is the distribution's. Raising it upgrades the cluster.",
  }),
  allowsUnknownVersion: flag({
    key: 'allow_unknown_version',
    default: false,
    description: `Accept a version above ${NEWEST_MAJOR}, with which this Kornak has not been tested.`,
  }),
  port: port('port', 5432, 'The port of PostgreSQL.'),
  dataDir: plainPath({ key: 'data_dir', description: 'The default is /var/lib/postgresql/VERSION/CLUSTER.' }),
  workload: oneOf(
    'oltp',
    'mixed',
    'analytics',
  )({ key: 'workload', default: 'oltp', description: 'What a new cluster is tuned for.' }),
  synchronousMode: synchronousMode({
    key: 'synchronous_mode',
    description:
      'quorum, on or off. A new cluster starts with quorum if it has exactly three nodes in one site, each of which may lead and be synchronous, and otherwise with on.',
  }),
  requiresStandby: flag({
    key: 'require_standby',
    description:
      'Commits wait while no synchronous standby is available. A new cluster starts with true if at least three of its nodes may be synchronous.',
  }),
  sessionMemoryLimit: memoryLimit({
    key: 'session_memory_limit',
    description:
      'The memory that one session may use: auto, off or a size such as 4GB. A new cluster starts with auto.',
  }),
  crossSite: oneOf(...CROSS_SITE_POLICIES)({
    key: 'synchronous_cross_site',
    description:
      'Where synchronous standbys come from. A new cluster with nodes in several sites starts with prefer_remote.',
  }),
  preferredSite: text({ key: 'preferred_site', description: 'The site that the primary is moved back to.' }),
  parameters: freeMap({
    key: 'parameters',
    default: {},
    description: 'PostgreSQL parameters. They override the tuned values.',
  }),
  pgHba: lines({ key: 'pg_hba', description: 'Lines of pg_hba.conf that go before those for allowed_clients.' }),
});

const endpoint = (value: unknown): string => {
  const address = splitHostPort(parseText(value), 2379);
  if (address === undefined || !isHost(address.host)) throw new InvalidValue('must be host:port, without a scheme');
  return hostPortText(address);
};

const EXISTING_ETCD = plainSection({
  hosts: listOf(endpoint)({ key: 'hosts', isRequired: true, description: 'Its members, as host:port.' }),
  protocol: oneOf('https', 'http')({ key: 'protocol', default: 'https', description: 'Its protocol.' }),
  username: text({ key: 'username', description: 'The etcd user.' }),
  password: secretReference({ key: 'password', description: 'The password, as {secret: NAME}.' }),
  cacert: secretReference({ key: 'cacert', description: 'The CA certificate, as {secret: NAME}.' }),
  cert: secretReference({ key: 'cert', description: 'The client certificate, as {secret: NAME}.' }),
  key: secretReference({ key: 'key', description: "The client certificate's key, as {secret: NAME}." }),
});

const ETCD = plainSection({
  hosts: serviceHosts(
    'Where etcd runs: names from nodes, or a map of hosts. The default is the first 1, 3 or 5 nodes.',
  ),
  existing: EXISTING_ETCD({ key: 'existing', description: 'An etcd that you manage yourself.' }),
});

const PROXY = plainSection({
  hosts: serviceHosts(
    'Where HAProxy and PgBouncer run: names from nodes, or a map of hosts. The default is every node.',
  ),
  writePort: port('write_port', HAPROXY_DEFAULTS.writePort, "HAProxy's port for the primary."),
  readPort: port('read_port', HAPROXY_DEFAULTS.readPort, "HAProxy's port for the replicas."),
  poolPort: port('pool_port', PGBOUNCER_DEFAULTS.port, 'The port of PgBouncer.'),
  statsPort: port('stats_port', HAPROXY_DEFAULTS.statsPort, "HAProxy's statistics page, on the loopback address."),
  healthPort: integer({
    key: 'health_port',
    min: 1024,
    max: 65_535,
    description:
      'The port of the health URLs, for load balancers and local proxies. The default is 5002, or the next port that this file does not use.',
  }),
  maxClients: integer({
    key: 'max_clients',
    default: 6_000,
    min: PGBOUNCER_DEFAULTS.maxConnections,
    max: CLIENTS_MAX,
    description: 'The client connections that each proxy host accepts. It sizes both PgBouncer and HAProxy.',
  }),
  pgbouncer: PGBOUNCER_SECTION,
  prefersLocalReads: flag({
    key: 'prefer_local_reads',
    default: false,
    description: "Send reads to the replicas in the proxy's own site while it has any.",
  }),
  maxReadLagMs: offIsZero(
    duration({
      key: 'max_read_lag',
      max: 86_400,
      description:
        'A replica that is further behind gets no new connections on the read port. 0 means no limit. New clusters are created with 10 s.',
    }),
  ),
  connectTimeoutMs: duration({
    key: 'connect_timeout',
    min: 0.05,
    max: 2,
    example: '500ms',
    description:
      "HAProxy's limit for one TCP handshake with the primary, and the interval at which a waiting login tries again. It must exceed the round trip. The default is 200 ms, or 500 ms with several sites.",
  }),
  hasGate: flag({
    key: 'gate',
    default: true,
    description: 'Refuse new connections, with nftables, on a proxy port that leads nowhere.',
  }),
  virtualIp: ipAddress({
    key: 'virtual_ip',
    example: '10.0.0.100',
    description: 'A free address that keepalived keeps on a proxy host with a route to the primary.',
  }),
  loadBalancer: kind(
    { types: ['text'] },
    parseHostName,
  )({
    key: 'load_balancer',
    example: 'db.example.com',
    description: 'The DNS name or address of your load balancer. It must listen on the same ports as the proxies.',
  }),
  names: listOf(parseHostName)({
    key: 'names',
    default: [],
    description: 'Further DNS names and addresses to add to the certificates.',
  }),
});

function parsePort(value: unknown): number {
  const number = /^\d+$/.test(String(value)) ? Number(value) : 0;
  if (number < 1 || number > 65_535) throw new InvalidValue('must be a port from 1 to 65535');
  return number;
}

const FIREWALL = plainSection({
  isEnabled: flag({ key: 'enabled', default: true, description: "Restrict the cluster's ports with nftables." }),
  admins: listOf(parseNetwork)({
    key: 'admins',
    default: [],
    description: 'Networks that may also reach the dashboard, the REST API and etcd.',
  }),
  publicPorts: keepingEmpty(
    listOf(parsePort)({
      key: 'public_ports',
      description:
        "The TCP ports of other programs that public addresses may reach. [] leaves only SSH. Without this key, only the cluster's ports are filtered.",
    }),
  ),
});

const DEAD_PEERS = plainSection({
  endsSessions: flag({
    key: 'end_sessions',
    default: true,
    description: 'End the sessions that block others, if they come from a node or proxy host that no longer answers.',
  }),
  setsSysctl: flag({
    key: 'sysctl',
    default: true,
    description: 'Lower net.ipv4.tcp_retries2 on nodes and proxy hosts. This also affects SSH and NFS there.',
  }),
});

const SSH = plainSection({
  user: text({ key: 'user', description: 'root, or an account that may use sudo without a password.' }),
  port: integer({ key: 'port', min: 1, max: 65_535, description: 'The port of sshd.' }),
  identityFile: text({ key: 'identity_file', description: 'A private key, relative to the cluster file.' }),
  configFile: text({ key: 'config_file', description: 'Replaces ~/.ssh/config. Relative to the cluster file.' }),
});

const NODES: Collection<readonly HostEntry[]> = {
  ...kind(
    { types: ['map'] },
    decodeHosts,
  )({
    key: 'nodes',
    isRequired: true,
    example: 'nodes: {node-1: 10.20.0.10, node-2: 10.20.0.11, node-3: 10.20.0.12}',
    description: 'The database hosts, by name.',
  }),
  item: HOST,
};

export const CLUSTER_FILE = plainSection({
  name: nameKind({
    key: 'cluster',
    isRequired: true,
    example: 'cluster: shop',
    description: 'The name of the cluster.',
  }),
  nodes: NODES,
  adopt: ADOPT_SECTION,
  postgres: POSTGRESQL({ key: 'postgresql', default: {}, description: 'PostgreSQL.' }),
  databases: DATABASES_SECTION,
  users: USERS_SECTION,
  clients: keepingEmpty(
    listOf(parseNetwork)({
      key: 'allowed_clients',
      description: 'Networks that may connect. The default is the /24 of each node that has a private IPv4 address.',
    }),
  ),
  pauseToleranceMs: offIsZero(
    duration({
      key: 'pause_tolerance',
      max: PAUSE_TOLERANCE_MAX_S,
      example: '5s',
      description:
        'The longest pause of a machine, as in a live migration, that causes no failover and ends no session. A machine that loses power is replaced that much later. The default is 0.',
    }),
  ),
  etcd: ETCD({ key: 'etcd', default: {}, description: 'etcd.' }),
  proxy: PROXY({ key: 'proxy', default: {}, description: 'HAProxy and PgBouncer.' }),
  backup: featureSection(
    BACKUP_SETTINGS,
    "As kornak.backup in a member's file. Write each secret as {secret: NAME}. A new cluster gets a generated passphrase, unless this names one or has encrypt: false.",
  ),
  alerts: featureSection(ALERTS_SETTINGS, "As kornak.alerts in a member's file. Write each secret as {secret: NAME}."),
  checksums: featureSection(CHECKSUMS_SETTINGS, "As kornak.checksums in a member's file."),
  cache: featureSection(CACHE_SETTINGS, "As kornak.cache in a member's file, except that warm is true by default."),
  disk: featureSection(
    DISK_SETTINGS,
    'As kornak.disk in the dynamic configuration. A new cluster has both protections on.',
  ),
  probe: featureSection(PROBE_SETTINGS, "As kornak.probe in a member's file, except that enabled is true by default."),
  updates: UPDATES_SECTION,
  dashboard: DASHBOARD_SECTION,
  apt: APT_SECTION,
  tls: TLS_SECTION,
  watchdog: WATCHDOG_SECTION,
  log: LOG_SECTION,
  firewall: FIREWALL({
    key: 'firewall',
    description:
      'The firewall. A new cluster has it unless this is false. For an adopted server, it is off without this section.',
  }),
  deadPeers: DEAD_PEERS({ key: 'dead_peers', default: {}, description: 'Freeing the locks of a dead machine.' }),
  secrets: SECRETS_SECTION,
  ssh: SSH({ key: 'ssh', default: {}, description: 'How to reach the hosts. The defaults come from ~/.ssh/config.' }),
})({ key: '', isRequired: true, description: 'A Kornak cluster, for kornakctl setup.' });

export type ClusterFile = ReturnType<typeof CLUSTER_FILE.decode>;
