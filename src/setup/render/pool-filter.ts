// Keeps clients outside allowed_clients from reaching PgBouncer, which looks a user up in PostgreSQL before it reads its HBA file.
import { removalRules } from '../../features/routing/gate/rules.ts';
import { type Blueprint, clientNetworks } from './blueprint.ts';
import { restoreAfterFlush } from './firewall-files.ts';
import { CONFIG_DIR, UNITS } from './layout.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';
import { dropIn } from './unit-file.ts';

export const POOL_FILTER = `${CONFIG_DIR}/pgbouncer-clients.nft`;

const TABLE = 'kornak_pgbouncer';

/** A reload of PgBouncer loads the rules, so a running cluster gets them without a restart. */
export function poolFilterFiles(blueprint: Blueprint): readonly ManagedFile[] {
  const rules = filterRules(blueprint.spec.proxy.poolPort, clientNetworks(blueprint));
  const load = `/usr/sbin/nft -f ${POOL_FILTER}`;
  return [
    { ...publicFile(POOL_FILTER, `# ${GENERATED}\n${rules}`), reloads: [UNITS.pgbouncer] },
    dropIn(UNITS.pgbouncer, 'clients', [
      '[Unit]',
      'After=nftables.service',
      '[Service]',
      '# Without nftables, PgBouncer still serves its clients, and its HBA file refuses the others.',
      `ExecStartPre=-+${load}`,
      `ExecReload=-+${load}`,
      `ExecStopPost=-+/usr/sbin/nft delete table inet ${TABLE}`,
    ]),
    restoreAfterFlush('pgbouncer', UNITS.pgbouncer, load),
  ];
}

/**
 * As on HAProxy's ports, another client can connect and is then reset, so a balancer's TCP check passes from any address.
 * The handshake's last packet is dropped, so PgBouncer never gets the connection. The chain runs after a firewall's.
 */
function filterRules(port: number, networks: readonly string[]): string {
  const allowed = networks.map((network) => `${network.includes(':') ? 'ip6' : 'ip'} saddr ${network} accept`);
  return `${removalRules(TABLE)}table inet ${TABLE} {
  chain clients {
    iif "lo" accept
    ${allowed.join('\n    ')}
    tcp flags & (syn | ack) == syn accept
    tcp flags & rst == rst accept
    tcp flags & (psh | fin) != 0 reject with tcp reset
    drop
  }
  chain input {
    type filter hook input priority filter + 10; policy accept;
    tcp dport ${port} jump clients
  }
}
`;
}
