// A host's clock, its connections to the other hosts, and the packages that it can install.
import { splitHostPort } from '../../config/values/address.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { type ClusterSpec, type Host, isSameHost } from '../cluster-file/cluster-spec.ts';
import { isFencedBy } from './recovery-record.ts';
import type { Shell, ShellResult } from '../remote/shell.ts';
import { portsOf } from '../render/firewall-files.ts';
import { UNITS } from '../render/layout.ts';
import { type HostProbe, isRunning, type ObservedHost } from './facts.ts';
import { linesOf, parseSections, sectionsScript } from './host-facts.ts';

const PROBE_MS = 60_000;

export type ProbeResult = HostProbe | Exclude<ShellResult, { readonly kind: 'exited' }>;

/** The ports of other hosts that `source` needs. Our own firewall and fence let a new host in only later, so those are skipped. */
export function neededPorts(source: Host, hosts: readonly ObservedHost[], spec: ClusterSpec): HostProbe['blocked'] {
  const isClient = source.roles.includes('database') || source.roles.includes('proxy');
  const needed = [
    ...(isClient ? ['postgresql', 'restapi', 'etcd-client'] : []),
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
export async function probeHost(
  shell: Shell,
  ports: HostProbe['blocked'],
  packages: readonly string[],
): Promise<ProbeResult> {
  const sentMs = Date.now();
  // From bash itself, because the implementations of date disagree about fractions of a second.
  const clock = await shell.run('echo "$EPOCHREALTIME"', PROBE_MS);
  const receivedMs = Date.now();
  if (clock.kind !== 'exited') return clock;
  const connections = ports.map(
    ({ address, port, mustListen }) =>
      `{ answer=$(timeout 5 bash -c ': </dev/tcp/${address}/${port}' 2>&1) || ${mustListen ? 'false' : '[[ $answer = *refused* ]]'} || echo ${address} ${port}; } &`,
  );
  const result = await shell.run(
    sectionsScript({
      blocked: `${connections.join('\n')}\nwait`,
      candidates: packages.length === 0 ? ':' : policyScript(packages),
    }),
    PROBE_MS,
  );
  if (result.kind !== 'exited') return result;
  const section = parseSections(result.stdout);
  const candidates = section('candidates').matchAll(/^(\S+):\n.*\n +Candidate: ([^(\s]+)$/gm);
  const remoteMs = Math.floor(Number(clock.stdout) * 1000);
  return {
    clockOffsetMs: [remoteMs - receivedMs, remoteMs - sentMs],
    blocked: ports.filter(({ address, port }) => linesOf(section('blocked')).includes(`${address} ${port}`)),
    candidates:
      section('candidates') === ''
        ? undefined
        : new Map([...candidates].map(([, name = '', version = '']) => [name, version])),
  };
}

/** A new machine may have no package lists. A plan changes nothing, so they go to a temporary directory. Prints nothing without lists. */
function policyScript(packages: readonly string[]): string {
  return `lists=/var/lib/apt/lists; options=()
    if ! compgen -G "$lists/*_Packages*" >/dev/null; then
      lists=$(mktemp -d) || exit; trap 'rm -r "$lists"' EXIT; chmod 755 "$lists"
      options=(-o "Dir::State::Lists=$lists" -o "Dir::Cache=$lists")
      timeout 45 apt-get -qq "\${options[@]}" -o APT::Update::Error-Mode=any update >&2 || exit
    fi
    compgen -G "$lists/*_Packages*" && apt-cache "\${options[@]}" policy ${shellCommand(...packages)}`;
}
