// The configuration of the agent and of the router.
import { hostPortText } from '../../config/values/address.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { type Host, hostsWith, PORTS, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { secretLine } from '../credentials/complete-secrets.ts';
import { type Blueprint, clientNetworks, networkOf, runsGate } from './blueprint.ts';
import { initialConfig } from './dynamic-config.ts';
import { binDir, passwordPath, PATHS, SECRETS_DIR, SYSTEM_PASSWORDS, TLS_DIR, type Unit, UNITS } from './layout.ts';
import { GENERATED, type ManagedFile, privateFile } from './managed-file.ts';
import { HAPROXY_SOCKET, PGBOUNCER_SOCKET_DIR } from './proxy-files.ts';
import { dropIn, sandbox } from './unit-file.ts';

/** The agent and the router read this section only when they start. */
const ETCD_SECTION = /^etcd3:\n(?: .*\n)*/m;
const ETCD_SECRETS = ['password', 'cacert', 'cert', 'key'] as const;

export function agentFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { spec, secrets } = blueprint;
  const api = hostPortText({ host: host.address, port: PORTS.api });
  const dashboard = spec.dashboard && hostPortText({ host: host.address, port: spec.dashboard.port });
  const secretKeys: string[] = [];
  const features = withSecrets(featureSections(spec, dashboard), (name, path) => {
    secretKeys.push(['kornak', ...path].join('.'));
    return secretLine(secrets, name);
  });
  const config = {
    scope: spec.name,
    name: host.name,
    log: { ...spec.log, dir: PATHS.agentLogs },
    restapi: {
      listen: api,
      connect_address: api,
      authentication: { username: 'kornak', password_file: passwordPath('restapi') },
      certfile: `${TLS_DIR}/restapi.crt`,
      keyfile: `${TLS_DIR}/restapi.key`,
      cafile: PATHS.authority,
    },
    etcd3: etcdSection(blueprint),
    bootstrap: {
      initdb: ['data-checksums', { encoding: 'UTF8' }, { locale: 'C.UTF-8' }],
      dcs: initialConfig(blueprint),
    },
    postgresql: postgresSection(host, blueprint),
    watchdog: spec.watchdog && {
      mode: spec.watchdog.mode,
      device: spec.watchdog.device,
      safety_margin: spec.watchdog.safetyMarginS,
    },
    tags: host.tags,
    kornak: { verify_peers: true, ...features },
  };
  const passwords = SYSTEM_PASSWORDS.map((name) => ({
    ...privateFile(passwordPath(name), `${secretLine(secrets, `${name}.password`)}\n`),
    reloads: [UNITS.agent],
    isInitial: true as const,
  }));
  return [...passwords, ...agentDropIns(blueprint), { ...yamlFile(PATHS.member, config, UNITS.agent), secretKeys }];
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
  const { spec, fixed, hosts } = blueprint;
  const { port, pgHba } = spec.postgres;
  // libpq looks for an IP address among a certificate's names only from version 15.
  const tls = {
    sslmode: fixed['postgresql.version'] >= 15 ? 'verify-full' : 'verify-ca',
    sslrootcert: PATHS.authority,
  };
  const roles = (['superuser', 'replication', 'rewind'] as const).map(
    (role) => [role, { username: SYSTEM_ROLES[role], password_file: passwordPath(role), ...tls }] as const,
  );
  const nodes = hostsWith('database', hosts).map(networkOf);
  return {
    listen: `${host.address},127.0.0.1:${port}`,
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
    // The user's lines come after those that the cluster itself needs, so that a `reject` cannot stop replication.
    pg_hba: [
      `local all ${SYSTEM_ROLES.superuser} peer`,
      ...nodes.map((network) => `hostssl replication ${SYSTEM_ROLES.replication} ${network} scram-sha-256`),
      ...nodes.map((network) => `hostssl all ${Object.values(SYSTEM_ROLES).join(',')} ${network} scram-sha-256`),
      ...pgHba,
      'local all all scram-sha-256',
      ...clientNetworks(blueprint).map((network) => `hostssl all all ${network} scram-sha-256`),
    ],
  };
}
