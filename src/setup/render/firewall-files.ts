import { BACKUP_SETTINGS } from '../../config/features/backup.ts';
import { PROBE_RULES } from '../../system/firewall-probe.ts';
import { shellFile } from '../../system/shell-file.ts';
import { type ClusterSpec, type Host, PORTS, type Role } from '../cluster-file/cluster-spec.ts';
import { hbaRules } from '../cluster-file/hba-line.ts';
import { firewallText } from '../../features/admin/firewall/formats.ts';
import { firewallRules, type HostRules, type Service } from '../../features/admin/firewall/rules.ts';
import type { Blueprint } from './blueprint.ts';
import { CONFIG_DIR, PATHS, type Unit, UNITS } from './layout.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';
import { dropIn, unitFile } from './unit-file.ts';

const CLOSE_PORTS = `${CONFIG_DIR}/close-ports.sh`;

/** rpcbind, which comes with NFS, and LLMNR. Without state, other datagrams look the same as replies. */
const CLOSED_UDP_PORTS = [111, 5355];

/** Private, shared (as in Tailscale) and link-local addresses. */
const PRIVATE_NETWORKS = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
];

export interface ServicePort {
  readonly service: Service;
  readonly port: number;
}

/** The ports that the host listens on. pgBackRest does so only during a backup. */
export function portsOf({ roles }: Host, { postgres, proxy, backup, dashboard }: ClusterSpec): readonly ServicePort[] {
  const backupPort = Number(backup?.['port'] ?? BACKUP_SETTINGS.settings?.['port']?.default);
  const byRole: Readonly<Record<Role, readonly ServicePort[]>> = {
    database: [
      { service: 'postgresql', port: postgres.port },
      { service: 'restapi', port: PORTS.api },
      ...(dashboard === undefined ? [] : [{ service: 'dashboard', port: dashboard.port } as const]),
      ...(backup === undefined ? [] : [{ service: 'pgbackrest', port: backupPort } as const]),
    ],
    etcd: [
      { service: 'etcd-client', port: PORTS.etcdClient },
      { service: 'etcd-peer', port: PORTS.etcdPeer },
    ],
    proxy: [
      { service: 'proxy', port: proxy.writePort },
      { service: 'proxy', port: proxy.readPort },
      { service: 'proxy', port: proxy.healthPort },
      { service: 'proxy-stats', port: proxy.statsPort },
      { service: 'pgbouncer', port: proxy.poolPort },
    ],
  };
  return roles.flatMap((role) => byRole[role]);
}

/** Who may reach each port of each host. */
export function rulesOfHosts(hosts: readonly Host[], spec: ClusterSpec): readonly HostRules[] {
  // A firewall that the file has not asked for must not shut out those that the file admits.
  const followsHba = spec.adopt !== undefined || (spec.firewall !== undefined && !spec.statesFirewall);
  return firewallRules({
    hosts: hosts.map((each) => ({
      name: each.name,
      addresses: [each.address],
      ports: portsOf(each, spec),
      sshPorts: [spec.ssh.port ?? 22],
    })),
    clients: spec.clients,
    directClients: hbaRules(followsHba ? spec.postgres.pgHba : [])
      .filter(({ method }) => method !== 'reject')
      .flatMap(({ networks }) => networks ?? []),
    admins: spec.firewall?.admins ?? [],
    hasVirtualIp: spec.proxy.virtualIp !== undefined,
  });
}

export function firewallFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { spec, hosts } = blueprint;
  const rules = rulesOfHosts(hosts, spec);
  const text = rules.filter(({ name }) => name === host.name).map((own) => firewallText(own, 'nftables'));
  const load = `/usr/sbin/nft -f ${PATHS.firewall}`;
  const service = [
    'Type=oneshot',
    'RemainAfterExit=yes',
    `ExecStart=${load}`,
    `ExecReload=${load}`,
    'ExecStop=-/usr/sbin/nft delete table inet kornak',
  ];
  const order = ['After=nftables.service', `Before=${UNITS.etcd} ${UNITS.agent} ${UNITS.haproxy} ${UNITS.pgbouncer}`];
  return [
    {
      ...publicFile(PATHS.firewall, `# ${GENERATED}\n${text.join('')}${PROBE_RULES}${publicPortRules(blueprint)}`),
      reloads: [UNITS.firewall],
    },
    unitFile(UNITS.firewall, 'Firewall rules for Kornak', service, order),
    restoreAfterFlush('firewall', UNITS.firewall, load),
    ...(spec.firewall?.publicPorts === undefined ? [] : closePortsFiles()),
  ];
}

/** A drop-in that makes nftables.service run `load` while `unit` is active. */
export function restoreAfterFlush(name: string, unit: Unit, load: string): ManagedFile {
  const restore = `-/bin/sh -c '! systemctl --quiet is-active ${unit} || ${load}'`;
  return dropIn('nftables.service', name, [
    '[Service]',
    '# This service flushes all tables when it starts, reloads or stops. The gate restores its own table.',
    ...['ExecStartPost', 'ExecReload', 'ExecStopPost'].map((key) => `${key}=${restore}`),
  ]);
}

/**
 * Sends new connections from public addresses to a chain that close-ports.sh fills. The rules keep no state, because a full
 * connection tracking table would drop the applications' packets.
 */
function publicPortRules({ spec: { firewall }, hosts }: Blueprint): string {
  if (firewall?.publicPorts === undefined) return '';
  const trusted = new Set([...PRIVATE_NETWORKS, ...hosts.map(({ address }) => address), ...firewall.admins]);
  const rules = [
    ...[...trusted].map((source) => `${source.includes(':') ? 'ip6' : 'ip'} saddr ${source} accept`),
    ...firewall.publicPorts.map((port) => `tcp dport ${port} accept`),
    ...CLOSED_UDP_PORTS.map((port) => `udp dport ${port} drop`),
    'tcp flags & (syn | ack) == syn jump other_ports',
  ];
  return `add chain inet kornak other_ports\n${rules.map((rule) => `add rule inet kornak input ${rule}\n`).join('')}`;
}

/** Drop-ins apply in the order of their names, so these commands follow those that load the table. */
function closePortsFiles(): readonly ManagedFile[] {
  const close = `/bin/bash ${CLOSE_PORTS}`;
  const onChange = (command: string) => ['[Service]', `ExecStartPost=${command}`, `ExecReload=${command}`];
  return [
    { ...publicFile(CLOSE_PORTS, shellFile('setup/render/close-ports.sh')), reloads: [UNITS.firewall] },
    dropIn(UNITS.firewall, 'ports', onChange(close)),
    dropIn('nftables.service', 'ports', [...onChange(`-${close}`), `ExecStopPost=-${close}`]),
    dropIn('ssh.service', 'ports', onChange(`-${close}`)),
    dropIn('ssh.socket', 'ports', ['[Socket]', `ExecStartPost=-${close}`]),
  ];
}
