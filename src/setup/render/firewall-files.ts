import { BACKUP_SETTINGS } from '../../config/features/backup.ts';
import { PROBE_RULES } from '../../system/firewall-probe.ts';
import { type ClusterSpec, type Host, PORTS, type Role } from '../cluster-file/cluster-spec.ts';
import { hbaRules } from '../cluster-file/hba-line.ts';
import { firewallText } from '../../features/admin/firewall/formats.ts';
import { firewallRules, type Service } from '../../features/admin/firewall/rules.ts';
import type { Blueprint } from './blueprint.ts';
import { PATHS, UNITS } from './layout.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';
import { dropIn, unitFile } from './unit-file.ts';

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

export function firewallFiles(host: Host, { spec, hosts }: Blueprint): readonly ManagedFile[] {
  const rules = firewallRules({
    hosts: hosts.map((each) => ({
      name: each.name,
      addresses: [each.address],
      ports: portsOf(each, spec),
      sshPorts: [spec.ssh.port ?? 22],
    })),
    clients: spec.clients,
    directClients: hbaRules(spec.adopt === undefined ? [] : spec.postgres.pgHba)
      .filter(({ method }) => method !== 'reject')
      .flatMap(({ networks }) => networks ?? []),
    admins: spec.firewall?.admins ?? [],
  });
  const text = rules.filter(({ name }) => name === host.name).map((own) => firewallText(own, 'nftables'));
  const load = `/usr/sbin/nft -f ${PATHS.firewall}`;
  const service = [
    'Type=oneshot',
    'RemainAfterExit=yes',
    `ExecStart=${load}`,
    `ExecReload=${load}`,
    'ExecStop=-/usr/sbin/nft delete table inet kornak',
  ];
  const restore = `-/bin/sh -c '! systemctl --quiet is-active ${UNITS.firewall} || ${load}'`;
  const order = ['After=nftables.service', `Before=${UNITS.etcd} ${UNITS.agent} ${UNITS.haproxy} ${UNITS.pgbouncer}`];
  return [
    { ...publicFile(PATHS.firewall, `# ${GENERATED}\n${text.join('')}${PROBE_RULES}`), reloads: [UNITS.firewall] },
    unitFile(UNITS.firewall, 'Firewall rules for Kornak', service, order),
    dropIn('nftables.service', 'firewall', [
      '[Service]',
      '# This service flushes all tables when it starts, reloads or stops. The gate restores its own table.',
      ...['ExecStartPost', 'ExecReload', 'ExecStopPost'].map((key) => `${key}=${restore}`),
    ]),
  ];
}
