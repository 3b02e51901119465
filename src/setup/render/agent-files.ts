// The configuration of the agent and of the router.
import { hostPortText } from '../../config/values/address.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { authFileLine } from '../../features/routing/pgbouncer/config.ts';
import { type Host, hostsWith, PORTS, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { valueAt } from '../cluster-file/setting-paths.ts';
import { HISTORY_FILE, SECOND_API_PASSWORD, secretLine } from './secrets.ts';
import { type Blueprint, clientNetworks, networkOf, runsGate } from './blueprint.ts';
import { initialConfig } from './dynamic-config.ts';
import {
  binDir,
  ETCD_SECRETS,
  passwordPath,
  PATHS,
  SECRETS_DIR,
  SYSTEM_PASSWORDS,
  TLS_DIR,
  type Unit,
  UNITS,
} from './layout.ts';
import { GENERATED, type ManagedFile, privateFile } from './managed-file.ts';
import { HAPROXY_SOCKET, PGBOUNCER_SOCKET_DIR } from './proxy-files.ts';
import { dropIn, sandbox } from './unit-file.ts';

/** The agent and the router read this section only when they start. */
const ETCD_SECTION = /^etcd3:\n(?: .*\n)*/m;

export function agentFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { spec, secrets } = blueprint;
  const api = hostPortText({ host: host.address, port: PORTS.api });
  const dashboard = spec.dashboard && dashboardServer(host, spec.dashboard.port, spec.adopt?.member);
  const secretKeys: string[] = [];
  const filled = (sections: JsonRecord): JsonRecord =>
    withSecrets(sections, (name, path) => {
      secretKeys.push(path.join('.'));
      return secretLine(secrets, name);
    });
  const config = {
    scope: spec.name,
    name: host.name,
    site: host.site,
    log: { ...spec.log, dir: PATHS.agentLogs },
    restapi: {
      listen: api,
      connect_address: api,
      authentication: { username: 'kornak', password_file: passwordPath('restapi') },
      second_password: secretLine(secrets, SECOND_API_PASSWORD) || undefined,
      ...(spec.adopt?.hasRestTls !== false && {
        certfile: `${TLS_DIR}/restapi.crt`,
        keyfile: `${TLS_DIR}/restapi.key`,
        cafile: PATHS.authority,
      }),
    },
    etcd3: etcdSection(blueprint),
    bootstrap: bootstrapSection(blueprint),
    postgresql: postgresSection(host, blueprint),
    watchdog: spec.watchdog && {
      mode: spec.watchdog.mode,
      device: spec.watchdog.device,
      safety_margin: spec.watchdog.safetyMarginS,
    },
    tags: host.tags,
    ...filled({
      kornak: {
        verify_peers: true,
        ...(spec.existingEtcd === undefined && { move_etcd_leader: true }),
        ...featureSections(spec, dashboard),
      },
    }),
  };
  const { value: merged } = mergePatch(config, filled(spec.adopt?.member ?? {}));
  return [
    ...passwordFiles(blueprint),
    ...poolerPassword(host, blueprint),
    ...agentDropIns(blueprint),
    { ...yamlFile(PATHS.member, merged, UNITS.agent), secretKeys },
  ];
}

/** The agent itself rewrites those of its roles in a rotation. */
function passwordFiles({ secrets }: Blueprint): readonly ManagedFile[] {
  const history = secrets.get(HISTORY_FILE);
  const passwords = SYSTEM_PASSWORDS.map((name) => ({
    ...privateFile(passwordPath(name), `${secretLine(secrets, `${name}.password`)}\n`),
    reloads: [UNITS.agent],
    ...(name !== 'restapi' && { isInitial: true as const }),
  }));
  return history === undefined ? passwords : [privateFile(PATHS.secretsHistory, history, 'root'), ...passwords];
}

/** A certificate in `adopt.member` is kept, including the REST API's, which the dashboard inherits. */
function dashboardServer({ address }: Host, port: number, member: JsonRecord = {}): JsonRecord {
  const listen = hostPortText({ host: address, port });
  const own = valueAt(member, ['kornak', 'dashboard', 'certfile']) ?? valueAt(member, ['restapi', 'certfile']);
  if (typeof own === 'string') return { listen };
  return { listen, certfile: `${TLS_DIR}/dashboard.crt`, keyfile: `${TLS_DIR}/dashboard.key` };
}

/** With this section, a node that finds neither data nor a cluster would create an empty one. */
function bootstrapSection(blueprint: Blueprint): JsonRecord | undefined {
  if ((blueprint.spec.adopt ?? blueprint.spec.rebuild) !== undefined) return undefined;
  return { initdb: ['data-checksums', { encoding: 'UTF8' }, { locale: 'C.UTF-8' }], dcs: initialConfig(blueprint) };
}

/** Any node may have to repair PgBouncer's role after a restore. A proxy host has this file already. */
function poolerPassword({ roles }: Host, { spec, secrets }: Blueprint): readonly ManagedFile[] {
  if (roles.includes('proxy') || hostsWith('proxy', spec.hosts).length === 0) return [];
  return [privateFile(PATHS.pgbouncerUsers, authFileLine(secretLine(secrets, 'pgbouncer.password')))];
}

function agentDropIns({ spec: { watchdog }, fixed }: Blueprint): readonly ManagedFile[] {
  const volume = dropIn(UNITS.agent, 'volume', [
    '[Unit]',
    '# Without its volume, the agent would find no data, and clone the database onto the root disk.',
    `RequiresMountsFor=${fixed['postgresql.data_dir']}`,
  ]);
  if (watchdog === undefined || watchdog.mode === 'off') return [volume];
  return [
    volume,
    dropIn(UNITS.agent, 'watchdog', ['[Service]', `ExecStartPre=-+/bin/sh -c '${watchdogScript(watchdog.device)}'`]),
  ];
}

/** softdog is only for a machine without any watchdog. */
export function watchdogScript(device: string): string {
  const load = device === '/dev/watchdog' ? `test -e ${device} || { modprobe softdog; udevadm settle; }; ` : '';
  return `${load}chown postgres ${device}`;
}

export function routerFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const routing = {
    haproxy: { socket: HAPROXY_SOCKET },
    pgbouncer: {
      host: PGBOUNCER_SOCKET_DIR,
      port: blueprint.spec.proxy.poolPort,
      ...(runsGate(host, blueprint) && { pause_file: PATHS.pauseRecord }),
    },
  };
  const config = {
    scope: blueprint.spec.name,
    namespace: blueprint.spec.adopt?.member['namespace'],
    name: host.name,
    etcd3: etcdSection(blueprint),
    log: blueprint.spec.log,
    ctl: { cacert: PATHS.authority },
    kornak: { routing },
  };
  return [
    yamlFile(PATHS.router, config, UNITS.router),
    { ...sandbox(UNITS.router), restarts: { units: [UNITS.router] } },
  ];
}

/** The credentials for an existing etcd. */
export function etcdAccessFiles({ spec: { existingEtcd }, secrets }: Blueprint): readonly ManagedFile[] {
  return ETCD_SECRETS.flatMap((key) => {
    const content = secrets.get(existingEtcd?.[key] ?? '');
    const restarts = { units: [UNITS.agent, UNITS.router] };
    return content === undefined ? [] : [{ ...privateFile(`${SECRETS_DIR}/etcd.${key}`, content), restarts }];
  });
}

function yamlFile(path: string, config: JsonRecord, unit: Unit): ManagedFile {
  const file = privateFile(path, `# ${GENERATED}\n${yamlLines(config)}\n`);
  return { ...file, shown: 'masked', reloads: [unit], restarts: { units: [unit], part: ETCD_SECTION } };
}

function etcdSection({ spec: { existingEtcd }, etcdHosts }: Blueprint): JsonRecord {
  if (existingEtcd === undefined) {
    const hosts = etcdHosts.map(({ address }) => hostPortText({ host: address, port: PORTS.etcdClient }));
    return {
      hosts,
      protocol: 'https',
      cacert: PATHS.authority,
      cert: `${TLS_DIR}/etcd.crt`,
      key: `${TLS_DIR}/etcd.key`,
    };
  }
  const { hosts, protocol, username } = existingEtcd;
  const files = ETCD_SECRETS.filter((key) => existingEtcd[key] !== undefined).map(
    (key) => [key === 'password' ? 'password_file' : key, `${SECRETS_DIR}/etcd.${key}`] as const,
  );
  return { hosts, protocol, username, ...Object.fromEntries(files) };
}

function postgresSection(host: Host, blueprint: Blueprint): JsonRecord {
  const { spec, fixed } = blueprint;
  const { port } = spec.postgres;
  // libpq looks for an IP address among a certificate's names only from version 15.
  const tls = {
    sslmode: fixed['postgresql.version'] >= 15 ? 'verify-full' : 'verify-ca',
    sslrootcert: PATHS.authority,
  };
  const roles = (['superuser', 'replication', 'rewind'] as const).map(
    (role) => [role, { username: SYSTEM_ROLES[role], password_file: passwordPath(role), ...tls }] as const,
  );
  return {
    listen: `${host.address},${spec.adopt === undefined ? '127.0.0.1' : 'localhost'}:${port}`,
    connect_address: hostPortText({ host: host.address, port }),
    data_dir: fixed['postgresql.data_dir'],
    bin_dir: binDir(fixed['postgresql.version']),
    use_unix_socket: true,
    authentication: Object.fromEntries(roles),
    parameters: {
      unix_socket_directories: '/var/run/postgresql',
      ssl: 'on',
      ssl_cert_file: `${TLS_DIR}/postgresql.crt`,
      ssl_key_file: `${TLS_DIR}/postgresql.key`,
    },
    pg_hba: hbaLines(blueprint),
  };
}

/**
 * The user's lines come after those that the cluster itself needs, so that a `reject` cannot stop replication. An adopted server keeps
 * its local logins, and its roles may have MD5 passwords. The method md5 still uses SCRAM for a password that is stored that way.
 */
function hbaLines(blueprint: Blueprint): readonly string[] {
  const { adopt, postgres } = blueprint.spec;
  const nodes = hostsWith('database', blueprint.hosts).map(networkOf);
  const method = adopt === undefined ? 'scram-sha-256' : 'md5';
  const local = `local all ${SYSTEM_ROLES.superuser} peer`;
  const lines = [
    ...nodes.map((network) => `hostssl replication ${SYSTEM_ROLES.replication} ${network} ${method}`),
    ...nodes.map((network) => `hostssl all ${Object.values(SYSTEM_ROLES).join(',')} ${network} ${method}`),
    ...postgres.pgHba,
  ];
  return [
    ...(adopt === undefined ? [local, ...lines] : [...lines, local]),
    'local all all scram-sha-256',
    ...clientNetworks(blueprint).map((network) => `hostssl all all ${network} ${method}`),
  ];
}
