// A host's clock, its connections to the other hosts, and the packages that it can install.
import { splitHostPort } from '../../config/values/address.ts';
import { type ClusterSpec, type Host, isSameHost } from '../cluster-file/cluster-spec.ts';
import { script } from '../remote/script.ts';
import { isFencedBy } from './recovery-record.ts';
import type { Shell, ShellResult } from '../remote/shell.ts';
import { portsOf } from '../render/firewall-files.ts';
import { UNITS } from '../render/layout.ts';
import { type HostProbe, isRunning, type ObservedHost } from './facts.ts';
import { linesOf, parseLz4Use, parseSections } from './host-facts.ts';

const PROBE_MS = 60_000;
/** More than the sum of the limits in apt-candidates.sh. */
const APT_MS = 600_000;

export interface AptQuery {
  readonly packages: readonly string[];
  /** The sources that setup will have written by the time it installs them. */
  readonly sources: string | undefined;
  /** The packages that those sources need, and that the host lacks. */
  readonly prerequisites: readonly string[];
}

type Target = HostProbe['blocked'][number];

const endpointOf = ({ address, port }: Target): string => `${address}/${port}`;

export type ProbeResult = HostProbe | Exclude<ShellResult, { readonly kind: 'exited' }>;

/** The ports of other hosts that `source` needs. Our own firewall and fence let a new host in only later, so those are skipped. */
export function neededPorts(source: Host, hosts: readonly ObservedHost[], spec: ClusterSpec): HostProbe['blocked'] {
  const isClient = source.roles.includes('database') || source.roles.includes('proxy');
  const needed = [
    ...(isClient ? ['postgresql', 'restapi', 'etcd-client', 'proxy', 'pgbouncer'] : []),
    ...(source.roles.includes('database') ? ['pgbackrest'] : []),
    ...(source.roles.includes('etcd') ? ['etcd-peer'] : []),
  ];
  const hasRoles = (known: Host): boolean =>
    isSameHost(known, source) && source.roles.every((role) => known.roles.includes(role));
  const existing = (spec.existingEtcd?.hosts ?? []).flatMap((endpoint) => splitHostPort(endpoint) ?? []);
  const own = hosts
    .filter((target) => !isSameHost(target, source) && !isFencedBy(target, source))
    .filter(({ facts }) => !isRunning(facts, UNITS.firewall) || facts.manifest?.hosts.some(hasRoles))
    .flatMap((target) =>
      portsOf(target, spec)
        .filter(({ service }) => needed.includes(service))
        .map(({ port }) => ({ address: target.address, port, mustListen: false })),
    );
  return [...own, ...existing.map(({ host, port }) => ({ address: host, port, mustListen: true }))];
}

/** A refused connection proves that packets get through. */
export async function probeHost(shell: Shell, ports: HostProbe['blocked'], apt?: AptQuery): Promise<ProbeResult> {
  const sentMs = Date.now();
  // From bash itself, because the implementations of date disagree about fractions of a second.
  const clock = await shell.run('echo "$EPOCHREALTIME"', PROBE_MS);
  const receivedMs = Date.now();
  if (clock.kind !== 'exited') return clock;
  const connect = script('observe/probe.sh', ports.map(endpointOf).join(' '));
  const result = await (apt === undefined
    ? shell.run(connect, PROBE_MS)
    : shell.run(`${connect}\n${candidatesScript(apt)}`, APT_MS));
  if (result.kind !== 'exited') return result;
  const section = parseSections(result.stdout);
  const candidates = section('candidates').matchAll(/^(\S+):\n.*\n +Candidate: ([^(\s]+)$/gm);
  const is = (target: Target, state: string): boolean =>
    linesOf(section('connections')).includes(`${endpointOf(target)} ${state}`);
  const remoteMs = Math.floor(Number(clock.stdout) * 1000);
  return {
    clockOffsetMs: [remoteMs - receivedMs, remoteMs - sentMs],
    blocked: ports.filter((target) => !is(target, 'open') && (target.mustListen || !is(target, 'refused'))),
    candidates:
      section('candidates') === ''
        ? undefined
        : new Map([...candidates].map(([, name = '', version = '']) => [name, version])),
    usesLz4: parseLz4Use(section('dependencies')),
    listsError: firstAptError(section('listsError')),
    sourcesError: firstAptError(section('sourcesError')),
  };
}

function candidatesScript({ sources = '', prerequisites, packages }: AptQuery): string {
  return script('observe/apt-candidates.sh', sources, prerequisites.join(' '), ...packages);
}

/** A URL in the host's own sources may contain a login. */
function firstAptError(output: string): string | undefined {
  return linesOf(output)[0]
    ?.replace(/^[EW]: /, '')
    .replaceAll(/(?<=:\/\/)[^\s/]*@/g, '');
}
