// Drops or rejects packets on a host's cluster interface, with one nftables table per fault in the host's namespace.
import type { Host } from '../../src/local/network/host.ts';
import { runChecked } from '../../src/local/process/run.ts';

/** silence: packets are dropped. reset: the sender gets a TCP reset. */
export type Manner = 'silence' | 'reset';

/** Which packets a damaged link drops. A packet must match every field, so `{}` drops all. */
export interface LinkDamage {
  readonly percent?: number;
  /** As on a path whose MTU is too small and that sends no ICMP error. */
  readonly largerThanBytes?: number;
}

export type PacketFault =
  | { readonly kind: 'from'; readonly address: string; readonly damage: LinkDamage }
  | { readonly kind: 'incoming'; readonly manner: Manner }
  | { readonly kind: 'outgoing'; readonly manner: Manner }
  | { readonly kind: 'ports'; readonly ports: readonly number[]; readonly manner: Manner }
  | { readonly kind: 'peer'; readonly address: string; readonly manner: Manner }
  | { readonly kind: 'loss'; readonly percent: number };

let tables = 0;
const activeTables = new Map<Host, Set<string>>();

/** Returns a function that removes the fault. */
export async function filterPackets(host: Host, what: PacketFault): Promise<() => Promise<void>> {
  tables += 1;
  const table = `fault${tables}`;
  const { incoming, outgoing } = rulesOf(what);
  await nft(
    host,
    `table inet ${table} {
      chain in { type filter hook input priority 0; policy accept; ${incoming.map((rule) => `iifname "eth0" ${rule};`).join(' ')} }
      chain out { type filter hook output priority 0; policy accept; ${outgoing.map((rule) => `oifname "eth0" ${rule};`).join(' ')} }
    }`,
  );
  const own = activeTables.get(host) ?? new Set();
  activeTables.set(host, own.add(table));
  return () => remove(host, table);
}

/** Removes this module's rules from the host and leaves any others. */
export async function clearPacketFaults(host: Host): Promise<void> {
  for (const table of activeTables.get(host) ?? []) await remove(host, table);
}

async function remove(host: Host, table: string): Promise<void> {
  // A fault may be removed twice.
  if (activeTables.get(host)?.delete(table) === true) await nft(host, `delete table inet ${table}`);
}

function rulesOf(what: PacketFault): { readonly incoming: readonly string[]; readonly outgoing: readonly string[] } {
  if (what.kind === 'from') {
    const { percent = 100, largerThanBytes = 0 } = what.damage;
    const share = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
    return { incoming: [`ip saddr ${what.address} meta length > ${largerThanBytes} ${share} drop`], outgoing: [] };
  }
  if (what.kind === 'loss') {
    const rule = `numgen random mod 100 < ${what.percent} drop`;
    return { incoming: [rule], outgoing: [rule] };
  }
  // Let the resets themselves through.
  const end = what.manner === 'reset' ? 'tcp flags & rst == 0 reject with tcp reset' : 'drop';
  if (what.kind === 'incoming') return { incoming: [end], outgoing: [] };
  if (what.kind === 'outgoing') return { incoming: [], outgoing: [end] };
  if (what.kind === 'peer')
    return { incoming: [`ip saddr ${what.address} ${end}`], outgoing: [`ip daddr ${what.address} ${end}`] };
  const set = `{ ${what.ports.join(', ')} }`;
  const both = [`tcp dport ${set} ${end}`, `tcp sport ${set} ${end}`];
  return { incoming: both, outgoing: both };
}

export async function nft(host: Host, rules: string): Promise<void> {
  await runChecked([...host.enter, 'nft', '-f', '-'], { input: rules });
}
