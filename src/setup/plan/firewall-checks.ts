// What a plan says about blocked ports, and about ufw and firewalld. Setup changes neither of those.
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import {
  contains,
  isAdmitted,
  type Opening,
  openingCommands,
  openingsOf,
} from '../../features/admin/firewall/openings.ts';
import { type ClusterSpec, hostLabel } from '../cluster-file/cluster-spec.ts';
import type { HostProbe, Observation, ObservedHost } from '../observe/facts.ts';
import type { OtherFirewall } from '../observe/other-firewall.ts';
import { joinsVirtualIp } from '../observe/virtual-ip.ts';
import { portsOf, rulesOfHosts } from '../render/firewall-files.ts';

const BETWEEN_SERVERS = ['postgresql', 'restapi', 'etcd-client', 'etcd-peer'];
const PROXIES = ['proxy', 'pgbouncer'];
const LOOPBACK = ['127.0.0.0/8', '::1'];

interface Survey {
  readonly spec: ClusterSpec;
  readonly observation: Observation;
  /** By address. */
  readonly probes: ReadonlyMap<string, HostProbe>;
}

interface Block {
  readonly source: ObservedHost;
  readonly target: ObservedHost;
  readonly ports: readonly number[];
  readonly stopsPlan: boolean;
}

/** The rules that some hosts' firewall lacks. */
interface Gap {
  readonly firewall: string;
  readonly hosts: readonly string[];
  /** Indented, and each on a new line. */
  readonly commands: string;
}

/** Empty unless an essential port is blocked. Then it also has all rules that ufw or firewalld lack, so that one correction suffices. */
export function firewallProblems(survey: Survey): readonly Problem[] {
  const blocks = blocksOf(survey).filter(({ stopsPlan }) => stopsPlan);
  return blocks.length === 0 ? [] : problemsOf(blocks, survey);
}

/** Returns the firewall warnings for a plan that `firewallProblems` does not stop. */
export function firewallWarnings(survey: Survey): readonly string[] {
  return problemsOf(blocksOf(survey), survey).map(({ message, hint }) => `${message}; ${hint}`);
}

function problemsOf(blocks: readonly Block[], { spec, observation }: Survey): readonly Problem[] {
  return [
    ...blocks
      .filter((block) => !isExplained(block))
      .map(({ source, target, ports }) =>
        SETUP_ERRORS.blocked({ host: hostLabel(source), other: hostLabel(target), ports: ports.join(', ') }),
      ),
    ...gapsOf(observation.hosts, spec).map(({ hosts, ...gap }) =>
      PREFLIGHT_ERRORS.otherFirewall({ ...gap, hosts: hosts.join(', ') }),
    ),
  ];
}

/**
 * A closed port of the proxies or of backups must not prevent a repair. But a host that is about to get the virtual IP would take it,
 * and its ufw or firewalld would drop the clients. A provider's firewall may well admit only the clients, so that is just a warning.
 */
function blocksOf({ spec, observation: { hosts }, probes }: Survey): readonly Block[] {
  return hosts.flatMap((source) =>
    hosts.flatMap((target) => {
      const blocked = (probes.get(source.address)?.blocked ?? []).filter(
        ({ address, mustListen }) => address === target.address && !mustListen,
      );
      const dropsClients = (port: number): boolean =>
        joinsVirtualIp(target, spec) &&
        port !== spec.proxy.healthPort &&
        isExplained({ source, target, ports: [port] });
      const ports = blocked.map(({ port }) => port);
      const stopsPlan = portsOf(target, spec).some(
        ({ service, port }) =>
          ports.includes(port) &&
          (BETWEEN_SERVERS.includes(service) || (PROXIES.includes(service) && dropsClients(port))),
      );
      return ports.length === 0 ? [] : { source, target, ports, stopsPlan };
    }),
  );
}

/** Whether the rules of the target's ufw or firewalld are the cause. */
function isExplained({ source, target, ports }: Omit<Block, 'stopsPlan'>): boolean {
  return ports.every((traffic) =>
    firewallsOf(target).some(({ rules }) => !isAdmitted({ source: source.address, traffic }, rules)),
  );
}

/** With the rules that apply to packets for `to`, on the interface of the host's address in the cluster. */
function firewallsOf({ address, facts }: ObservedHost, to = address): readonly OtherFirewall[] {
  return (facts.otherFirewalls ?? []).map(({ name, rules }) => ({
    name,
    rules: rules.filter(
      ({ addresses, destination = to }) => addresses?.includes(address) !== false && contains(destination, to),
    ),
  }));
}

/** What the firewall does not admit. The proxies' ports must also be open on the virtual IP. */
function closedOpenings(host: ObservedHost, firewall: OtherFirewall['name'], spec: ClusterSpec): readonly Opening[] {
  const isClosed = (opening: Opening, to?: string): boolean =>
    firewallsOf(host, to).some(({ name, rules }) => name === firewall && !isAdmitted(opening, rules));
  const isForProxy = ({ traffic }: Opening): boolean =>
    portsOf(host, spec).some(({ service, port }) => port === traffic && PROXIES.includes(service));
  return rulesOfHosts(spec.hosts, spec)
    .filter(({ name }) => name === host.name)
    .flatMap(openingsOf)
    .filter(({ source }) => !LOOPBACK.some((network) => contains(network, source)))
    .filter((opening) => isClosed(opening) || (isForProxy(opening) && isClosed(opening, spec.proxy.virtualIp)));
}

/** Hosts that need the same commands share a gap. */
function gapsOf(hosts: readonly ObservedHost[], spec: ClusterSpec): readonly Gap[] {
  const gaps = new Map<string, Gap>();
  for (const host of hosts)
    for (const { name: firewall } of firewallsOf(host)) {
      const closed = closedOpenings(host, firewall, spec);
      // The firewall may be all that restricts such clients, so no command opens a port to every address.
      const forAll = closed.filter(({ source }) => source.endsWith('/0'));
      const missing = closed.filter((opening) => !forAll.includes(opening));
      // A host reaches itself through loopback. Its address stays in the commands, so that they are the same for similar hosts.
      if (missing.every(({ source }) => source === host.address)) continue;
      const ports = [...new Set(forAll.map(({ traffic }) => traffic))].join(', ');
      const reminder = ports === '' ? [] : [`# Also admit the addresses of your applications to port ${ports}.`];
      const commands = [...openingCommands(firewall, missing), ...reminder].map((line) => `\n    ${line}`).join('');
      gaps.set(commands, { firewall, hosts: [...(gaps.get(commands)?.hosts ?? []), host.name], commands });
    }
  return [...gaps.values()];
}
