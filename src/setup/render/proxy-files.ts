import { isIPv6 } from 'node:net';
import { isAtLeast } from '../../core/basics/version-order.ts';
import { SETUP_POOL_LOG } from '../../features/history/record/pool-refusals.ts';
import { refusalRules } from '../../features/routing/gate/rules.ts';
import { haproxyConfig } from '../../features/routing/haproxy/config.ts';
import { checkSource } from '../../features/routing/haproxy/health.ts';
import { authFileLine, pgbouncerConfig } from '../../features/routing/pgbouncer/config.ts';
import { shellFile } from '../../system/shell-file.ts';
import { type Host, hostsWith, PORTS, type ProxySpec, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { secretLine } from './secrets.ts';
import { type Blueprint, clientNetworks, runsGate } from './blueprint.ts';
import { haproxyConnections, pgbouncerSettings, userLimit } from './connection-budget.ts';
import { installedAuthQuery, pooledDatabases } from './installed-pool.ts';
import { PATHS, TLS_DIR, UNITS } from './layout.ts';
import { GENERATED, type ManagedFile, privateFile, publicFile } from './managed-file.ts';
import { poolFilterFiles } from './pool-filter.ts';
import { dropIn, KEEP_RUNNING, sandbox, unitFile } from './unit-file.ts';

export const HAPROXY_SOCKET = '/run/kornak-haproxy/admin.sock';
export const PGBOUNCER_SOCKET_DIR = '/var/run/postgresql';
/** Before 1.26.2, any login can have SQL run on the server connections of another (CVE-2026-145683), so these roles must have none. */
export const SYSTEM_ROLE_RULES = [
  'local all ROLES reject',
  'host all ROLES 0.0.0.0/0 reject',
  'host all ROLES ::/0 reject',
]
  .map((rule) => rule.replace('ROLES', Object.values(SYSTEM_ROLES).join(',')))
  .join('\n');
const STATUS_SOCKET = '/run/kornak-haproxy/status.sock';
const PGBOUNCER_STOP_S = 30;
/** How long a health URL fails before its port closes. A cloud's balancer can need two checks, 5 s apart. */
const DRAIN_S = { loadBalancer: 15, localProxy: 3 };

export function haproxyFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { spec, hosts } = blueprint;
  const nodes = hostsWith('database', hosts);
  const config = haproxyConfig({
    ...spec.proxy,
    scope: spec.name,
    members: nodes.map(({ name, address }) => ({
      name,
      postgres: { host: address, port: spec.postgres.port },
      api: { host: address, port: PORTS.api, isTls: spec.adopt?.hasRestTls !== false },
    })),
    bind: isIPv6(host.address) ? '::' : '*',
    maxConnections: haproxyConnections(spec),
    socket: HAPROXY_SOCKET,
    socketGroup: 'postgres',
    statusSocket: runsGate(host, blueprint) ? STATUS_SOCKET : undefined,
    caFile: PATHS.authority,
    checksWithTls12: gainsFromTls12(host, blueprint),
    hasRouter: true,
    health: { ...spec.proxy, address: host.address, member: nodes.find(({ name }) => name === host.name)?.name },
    hasSeveralSites: nodes.some(({ site }) => site !== host.site),
    pauseToleranceMs: spec.pauseToleranceMs,
    site: spec.proxy.prefersLocalReads ? host.site : undefined,
  });
  // pg_hba.conf sees only the proxy's address, so the proxy has to check the client's.
  const rules = [
    ...clientNetworks(blueprint).map((network) => `acl allowed_client src ${network}`),
    'tcp-request connection reject unless allowed_client',
  ];
  const restricted = config.replaceAll(/^frontend (?:write|read|health)$/gm, (title) =>
    [title, ...rules].join('\n    '),
  );
  const command = `/usr/sbin/haproxy -Ws -f ${PATHS.haproxy}`;
  return [
    { ...publicFile(PATHS.haproxy, `# ${GENERATED}\n${restricted}`), reloads: [UNITS.haproxy] },
    sandbox(UNITS.haproxy, [
      '# The master process sets up the sockets and the limits, and controls workers that run as haproxy.',
      'CapabilityBoundingSet=CAP_CHOWN CAP_KILL CAP_SETGID CAP_SETUID CAP_SYS_RESOURCE',
    ]),
    unitFile(UNITS.haproxy, 'HAProxy for Kornak', [
      'Type=notify',
      'RuntimeDirectory=kornak-haproxy',
      `ExecStart=${command}`,
      `ExecReload=${command} -c -q`,
      'ExecReload=/bin/kill -USR2 $MAINPID',
      'KillMode=mixed',
      'SuccessExitStatus=143',
      ...KEEP_RUNNING.filter((line) => !line.startsWith('Limit')),
    ]),
  ];
}

/**
 * From 3.2, HAProxy resumes no session in a check. `setup render` knows no version, and assumes one of Debian's, which do.
 * An adopted cluster may have its own restapi.ciphers, or still run Patroni.
 */
function gainsFromTls12({ name }: Host, { spec, versions }: Blueprint): boolean {
  const version = versions?.get(name)?.get('haproxy');
  return spec.adopt === undefined && (version === undefined || !isAtLeast(version, '3.2'));
}

export function pgbouncerFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { spec, secrets } = blueprint;
  const version = blueprint.versions?.get(host.name)?.get('pgbouncer');
  const config = pgbouncerConfig({
    scope: spec.name,
    version,
    databases: pooledDatabases(blueprint),
    pauseToleranceMs: spec.pauseToleranceMs,
    upstream: { host: '127.0.0.1', port: spec.proxy.writePort },
    port: spec.proxy.poolPort,
    socketDir: PGBOUNCER_SOCKET_DIR,
    authFile: PATHS.pgbouncerUsers,
    authQuery: blueprint.authQuery ?? installedAuthQuery(blueprint),
    clientTls: { certFile: `${TLS_DIR}/postgresql.crt`, keyFile: `${TLS_DIR}/postgresql.key` },
    serverCaFile: PATHS.authority,
    settings: {
      auth_type: 'hba',
      auth_hba_file: PATHS.pgbouncerHba,
      // A burst of logins would fill the default queue of 128, and a full queue fails the health URL.
      listen_backlog: 4096,
      // The router counts the refused logins in this file.
      logfile: SETUP_POOL_LOG,
      ...pgbouncerSettings(spec, userLimit(blueprint, version)),
    },
  });
  // The method md5 still uses SCRAM for a password that is stored that way.
  const method = spec.postgres.pgHba.some((line) => /\s(md5|password)(\s|$)/.test(line)) ? 'md5' : 'scram-sha-256';
  const access = [
    `# ${GENERATED}`,
    ...(spec.poolRefusesSystemRoles === true ? [SYSTEM_ROLE_RULES] : []),
    'local all all scram-sha-256',
    ...clientNetworks(blueprint).map((network) => `hostssl all all ${network} ${method}`),
  ];
  const reloads = [UNITS.pgbouncer];
  return [
    { ...privateFile(PATHS.pgbouncerUsers, authFileLine(secretLine(secrets, 'pgbouncer.password'))), reloads },
    { ...publicFile(PATHS.pgbouncerHba, `${access.join('\n')}\n`), reloads },
    {
      ...publicFile(PATHS.pgbouncer, `; ${GENERATED}\n${config}`),
      reloads,
      restarts: { units: reloads, part: /^listen_port.*/m },
    },
    ...poolFilterFiles(blueprint),
    sandbox(UNITS.pgbouncer, ['MemoryDenyWriteExecute=yes', 'ReadWritePaths=/run/postgresql']),
    unitFile(UNITS.pgbouncer, 'PgBouncer for Kornak', [
      'Type=notify',
      'User=postgres',
      `ExecStart=/usr/sbin/pgbouncer ${PATHS.pgbouncer}`,
      'ExecReload=/bin/kill -HUP $MAINPID',
      '# SIGINT lets open transactions finish.',
      'KillSignal=SIGINT',
      `TimeoutStopSec=${PGBOUNCER_STOP_S}s`,
      ...KEEP_RUNNING,
    ]),
  ];
}

export function gateFiles(host: Host, { spec: { proxy, pauseToleranceMs = 0 } }: Blueprint): readonly ManagedFile[] {
  const ports = `--write-port ${proxy.writePort} --read-port ${proxy.readPort} --pool-port ${proxy.poolPort}`;
  const tolerance = pauseToleranceMs > 0 ? ` --pause-tolerance ${pauseToleranceMs / 1000}` : '';
  const options = `--socket ${STATUS_SOCKET} ${ports} --pause-file ${PATHS.pauseRecord}${tolerance}`;
  const table = 'kornak_pgbouncer_stop';
  const onStop = [
    '[Service]',
    `ExecStartPre=-+/bin/bash ${PATHS.drainScript} end`,
    `ExecStop=-+/bin/bash ${PATHS.drainScript} begin`,
    '# PgBouncer can accept clients while it stops, and then disconnects them. Send them to their next host instead.',
    `ExecStop=-+/usr/sbin/nft -f ${PATHS.pgbouncerStop}`,
    '# Time for the clients that have just connected.',
    'ExecStop=/bin/sleep 1',
    `ExecStopPost=-+/usr/sbin/nft delete table inet ${table}`,
  ];
  return [
    { ...publicFile(PATHS.gate, `# ${GENERATED}\nGATE_OPTIONS="${options}"\n`), restarts: { units: [UNITS.gate] } },
    publicFile(PATHS.pgbouncerStop, `# ${GENERATED}\n${refusalRules(table, [proxy.poolPort], PGBOUNCER_STOP_S + 2)}`),
    publicFile(PATHS.drainScript, drainScript(host, proxy)),
    dropIn(UNITS.pgbouncer, 'gate', onStop),
  ];
}

function drainScript({ address }: Host, { writePort, readPort, poolPort, loadBalancer }: ProxySpec): string {
  const ip = isIPv6(address) ? 'ip6' : 'ip';
  return shellFile('setup/render/drain.sh', {
    CHECKS: `${ip} saddr ${checkSource(address)} ${ip} daddr ${address}`,
    POOL_PORT: poolPort,
    ALL_PORTS: [writePort, readPort, poolPort].join(', '),
    WAIT_S: loadBalancer === undefined ? DRAIN_S.localProxy : DRAIN_S.loadBalancer,
  });
}
