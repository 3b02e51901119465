// What another program's firewall must admit on a host, whether it does, and the commands that make it do so. It does no I/O.
import { BlockList, isIPv6 } from 'node:net';
import type { HostRules } from './rules.ts';

export type OtherFirewallName = 'ufw' | 'firewalld';

/** A TCP port, or the protocol of the virtual IP. */
export type Traffic = number | 'vrrp';

export interface Opening {
  /** An address or a network. */
  readonly source: string;
  readonly traffic: Traffic;
}

export interface ExistingRule {
  readonly admits: boolean;
  readonly source: string;
  /** `any`, or a name such as `tcp` or `vrrp`. */
  readonly protocol: string;
  /** `any`, or a list such as `80,5000:5002`. */
  readonly ports: string;
}

/** A policy, unlike a zone, applies to every interface and source. */
const FIREWALLD_POLICY = 'kornak';
const EDIT_POLICY = `firewall-cmd --permanent --policy=${FIREWALLD_POLICY}`;

/** HAProxy's statistics are on loopback, so they need none. */
export function openingsOf({ rules, vrrpPeers = [] }: HostRules): readonly Opening[] {
  return [
    ...rules
      .filter(({ service }) => service !== 'proxy-stats')
      .flatMap(({ port, sources }) => sources.map((source) => ({ source, traffic: port }))),
    ...vrrpPeers.map((source) => ({ source, traffic: 'vrrp' as const })),
  ];
}

/** The first rule that applies to all of the source decides. */
export function isAdmitted({ source, traffic }: Opening, rules: readonly ExistingRule[]): boolean {
  return rules.find((rule) => carries(rule, traffic) && contains(rule.source, source))?.admits === true;
}

function carries({ protocol, ports }: ExistingRule, traffic: Traffic): boolean {
  if (!['any', traffic === 'vrrp' ? 'vrrp' : 'tcp'].includes(protocol)) return false;
  if (ports === 'any' || traffic === 'vrrp') return ports === 'any';
  return ports.split(',').some((range) => {
    const [low = NaN, high = low] = range.split(':').map(Number);
    return low <= traffic && traffic <= high;
  });
}

/** Each is an address or a network. */
export function contains(outerText: string, innerText: string): boolean {
  const outer = networkOf(outerText);
  const inner = networkOf(innerText);
  if (outer.family !== inner.family || outer.bits > inner.bits) return false;
  const list = new BlockList();
  list.addSubnet(outer.address, outer.bits, outer.family);
  return list.check(inner.address, inner.family);
}

function networkOf(text: string): {
  readonly address: string;
  readonly bits: number;
  readonly family: 'ipv4' | 'ipv6';
} {
  const [address = '', bits] = text.split('/');
  return isIPv6(address)
    ? { address, bits: Number(bits ?? 128), family: 'ipv6' }
    : { address, bits: Number(bits ?? 32), family: 'ipv4' };
}

/** Shell commands that only add rules, and can be repeated. Sources that need the same share a loop. */
export function openingCommands(firewall: OtherFirewallName, openings: readonly Opening[]): readonly string[] {
  const linesOf = firewall === 'ufw' ? ufwCommands : firewalldCommands;
  const sourcesOfLine = new Map<string, readonly string[]>();
  for (const source of new Set(openings.map((opening) => opening.source))) {
    const own = openings.filter((opening) => opening.source === source).map(({ traffic }) => traffic);
    const ports = own.filter((traffic) => traffic !== 'vrrp').toSorted((a, b) => a - b);
    for (const line of linesOf(ports, own.includes('vrrp'), networkOf(source).family))
      sourcesOfLine.set(line, [...(sourcesOfLine.get(line) ?? []), source]);
  }
  const loops = [...sourcesOfLine].map(([line, sources]) => `for from in ${sources.join(' ')}; do ${line}; done`);
  if (firewall === 'ufw') return loops;
  return [
    `firewall-cmd --permanent --info-policy=${FIREWALLD_POLICY} >/dev/null 2>&1 || firewall-cmd --permanent --new-policy=${FIREWALLD_POLICY}`,
    `${EDIT_POLICY} --add-ingress-zone=ANY`,
    `${EDIT_POLICY} --add-egress-zone=HOST`,
    ...loops,
    'firewall-cmd --reload',
  ];
}

/** The ufw commands that add allow rules before any rule that denies. One rule takes up to 15 ports, and a host has fewer. */
function ufwCommands(ports: readonly number[], hasVrrp: boolean): readonly string[] {
  return [
    ...(ports.length === 0 ? [] : [`tcp from $from to any port ${ports.join(',')}`]),
    ...(hasVrrp ? ['vrrp from $from'] : []),
  ].map((rule) => `ufw prepend allow proto ${rule} comment kornak`);
}

function firewalldCommands(ports: readonly number[], hasVrrp: boolean, family: string): readonly string[] {
  const add = (what: string): string =>
    `${EDIT_POLICY} --add-rich-rule="rule family=${family} source address=$from ${what} accept"`;
  return [
    ...(ports.length === 0 ? [] : [`for port in ${ports.join(' ')}; do ${add('port port=$port protocol=tcp')}; done`]),
    ...(hasVrrp ? [add('protocol value=vrrp')] : []),
  ];
}
