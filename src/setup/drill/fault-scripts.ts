// The scripts that cause a fault on a host. Each prints `caused` and the host's time at the moment of the fault.
import { isIPv6 } from 'node:net';
import { splitHostPort } from '../../config/values/address.ts';
import { type ClusterSpec, hostsWith, PORTS } from '../cluster-file/cluster-spec.ts';
import { script } from '../remote/script.ts';
import { portsOf } from '../render/firewall-files.ts';
import { UNITS } from '../render/layout.ts';

export const ANNOUNCE = 'echo "caused $EPOCHREALTIME"';
/** As in keepalived.conf. Other instances of VRRP are left alone. */
const VIRTUAL_ROUTER_ID = 75;

/** `check` changes nothing, and fails if systemd would not restart the agent. */
export function killAgentScript(mode: 'kill' | 'check'): string {
  return script('drill/kill.sh', 'agent', UNITS.agent, ...(mode === 'check' ? ['--check'] : []));
}

export function killPostgresScript(dataDir: string): string {
  return script('drill/kill.sh', 'postgres', dataDir);
}

/**
 * Every rule that drops a packet needs an element of a set, and the kernel deletes those after `limitS`. So the fault
 * also ends if the script is killed.
 */
export function isolationScript(spec: ClusterSpec, limitS: number, mode: 'cut' | 'check' = 'cut'): string {
  const { virtualIp } = spec.proxy;
  const perDevice = virtualIp === undefined ? [] : [virtualIp, announcementRules(virtualIp, limitS)];
  return script('drill/isolate.sh', mode, limitS, trafficRules(spec, limitS), ...perDevice);
}

function expiringSet(name: string, type: string, elements: readonly (string | number)[], limitS: number): string {
  return `set ${name} { type ${type}; timeout ${limitS}s; elements = { ${[...new Set(elements)].join(', ')} }; }`;
}

/** Root's connections to etcd are spared, because this host may hold the drill's record. None of the services uses etcd as root. */
function trafficRules(spec: ClusterSpec, limitS: number): string {
  const { virtualIp, loadBalancer, writePort, readPort, poolPort, healthPort } = spec.proxy;
  const endpoints = [
    ...spec.hosts.flatMap((host) => portsOf(host, spec).map(({ port }) => ({ address: host.address, port }))),
    ...(virtualIp === undefined ? [] : [writePort, readPort, poolPort].map((port) => ({ address: virtualIp, port }))),
  ];
  const sets = ['set spared { type inet_service; flags dynamic; size 65535; }'];
  const drops: string[] = [];
  for (const { ip, type } of new Set(endpoints.map(({ address }) => familyOf(address)))) {
    const own = endpoints.filter(({ address }) => familyOf(address).ip === ip);
    const elements = own.map(({ address, port }) => `${address} . ${port}`);
    sets.push(expiringSet(`${ip}_ports`, `${type} . inet_service`, elements, limitS));
    drops.push(`${ip} daddr . tcp dport @${ip}_ports drop`, `${ip} saddr . tcp sport @${ip}_ports drop`);
  }
  if (virtualIp !== undefined) {
    const { ip, type } = familyOf(virtualIp);
    const proxies = hostsWith('proxy', spec.hosts).map(({ address }) => address);
    sets.push(expiringSet('proxies', type, proxies, limitS));
    drops.push(`meta l4proto 112 @th,8,8 ${VIRTUAL_ROUTER_ID} ${ip} daddr @proxies drop`);
  }
  // A balancer that forwards packets keeps its own address as their destination.
  if (loadBalancer !== undefined)
    sets.push(expiringSet('balanced', 'inet_service', [writePort, readPort, poolPort, healthPort], limitS));
  // Other programs may share an etcd that setup did not install.
  const etcdPorts = spec.existingEtcd?.hosts.map((text) => splitHostPort(text)?.port ?? PORTS.etcdClient);
  if (etcdPorts !== undefined) sets.push(expiringSet('etcd', 'inet_service', etcdPorts, limitS));
  return `table inet kornak_drill {
  ${sets.join('\n')}
  chain input {
    type filter hook input priority raw;
    iif lo accept
    tcp sport ${PORTS.etcdClient} tcp dport @spared accept
    ${loadBalancer === undefined ? '' : 'tcp dport @balanced drop'}
    ${drops.join('\n')}
  }
  chain output {
    type filter hook output priority raw;
    ${etcdPorts === undefined ? '' : 'meta skuid postgres tcp dport @etcd drop'}
    oif lo accept
    meta skuid 0 tcp dport ${PORTS.etcdClient} add @spared { tcp sport } accept
    ${drops.join('\n')}
  }
}`;
}

/** keepalived announces the address through a packet socket, which only an egress hook sees. */
function announcementRules(address: string, limitS: number): string {
  const match = isIPv6(address) ? 'icmpv6 type { nd-neighbor-advert, nd-neighbor-solicit } ip6 saddr' : 'arp saddr ip';
  return `table netdev kornak_drill {
  ${expiringSet('address', familyOf(address).type, [address], limitS)}
  chain egress_DEVICE { type filter hook egress device "DEVICE" priority 0; ${match} @address drop; }
}`;
}

const FAMILIES = { 4: { ip: 'ip', type: 'ipv4_addr' }, 6: { ip: 'ip6', type: 'ipv6_addr' } } as const;

function familyOf(address: string): { readonly ip: string; readonly type: string } {
  return FAMILIES[isIPv6(address) ? 6 : 4];
}
