// Shows whether setup's nftables table is loaded, without the privilege to list it. The table drops datagrams to one unused loopback
// address, and the kernel reports that to the sender.
import { createSocket } from 'node:dgram';
import { readIfPresent } from './write-file.ts';

export const FIREWALL_FILE = '/etc/kornak/firewall.nft';

const ADDRESS = '127.75.78.1';
const DISCARD_PORT = 9;

export const PROBE_RULES = `add chain inet kornak probe { type filter hook output priority filter; policy accept; }
add rule inet kornak probe ip daddr ${ADDRESS} udp dport ${DISCARD_PORT} drop comment "for kornakctl doctor"
`;

/** False also if this host has no such rules, or if it cannot be determined. */
export async function isFirewallMissing(file = FIREWALL_FILE): Promise<boolean> {
  const rules = await readIfPresent(file).catch(() => undefined);
  if (rules?.includes(PROBE_RULES) !== true) return false;
  const socket = createSocket('udp4');
  return new Promise<boolean>((resolve) => {
    socket.on('error', () => resolve(false)).send('', DISCARD_PORT, ADDRESS, (error) => resolve(error === null));
  }).finally(() => socket.close());
}
