// What the plan of an update says beside its steps. It does no I/O.
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { UNITS } from '../render/layout.ts';
import type { Work } from './host-work.ts';
import type { UpdateHost, UpdateInput } from './input.ts';
import { when } from './when.ts';

export function droppedConnections(works: readonly Work[], { hosts, postgres, proxy }: ClusterSpec): readonly string[] {
  const line = (applies: (work: Work) => boolean, text: string): readonly string[] => {
    const names = works.filter(applies).map(({ host }) => host.name);
    return when(names.length > 0, `${names.join(', ')}: ${text}`);
  };
  const hasProxies = hostsWith('proxy', hosts).length > 0;
  const ports = (port: number): string => `port ${postgres.port}${hasProxies ? ` or ${port}` : ''}`;
  const held = hasProxies ? `; PgBouncer holds its clients on port ${proxy.poolPort}` : '';
  return [
    ...line(
      ({ candidates }) => candidates.length > 0,
      `sessions on the primary through ${ports(proxy.writePort)}, at the switchover${held}`,
    ),
    ...line(
      ({ renewed }) => renewed.includes(UNITS.agent),
      `sessions on that host's PostgreSQL, such as those through ${ports(proxy.readPort)}`,
    ),
    ...line(
      ({ renewed }) => renewed.includes(UNITS.pgbouncer),
      `the clients of that host's PgBouncer, on port ${proxy.poolPort}`,
    ),
    ...line(
      ({ reboots, units }) => reboots && units.includes(UNITS.haproxy),
      `the clients of that host's HAProxy, on ports ${proxy.writePort} and ${proxy.readPort}`,
    ),
    ...line(
      ({ renewed }) =>
        proxy.virtualIp !== undefined && (renewed.includes(UNITS.pgbouncer) || renewed.includes(UNITS.keepalived)),
      `all connections to ${proxy.virtualIp}, if that host has the address`,
    ),
  ];
}

export function hostNotes(
  works: readonly Work[],
  { spec, hosts, reboot, ownAddresses }: UpdateInput,
): readonly string[] {
  const names = (applies: (host: UpdateHost) => boolean): string =>
    hosts
      .filter(applies)
      .map(({ name }) => name)
      .join(', ');
  const stale = names(({ software }) => !software.hasFreshLists);
  const due = names(({ software, machine }) => software.isRebootDue && machine === undefined);
  const spared = names((host) => !works.some((work) => work.host === host && work.reboots));
  const own = works.find(({ host, reboots }) => reboots && ownAddresses.includes(host.address));
  const next = own === works.at(-1) ? 'run "kornakctl doctor"' : 'run it again to continue';
  const stopsDatabase = works.some(({ renewed }) => renewed.includes(UNITS.agent));
  return [
    ...when(own !== undefined, `This command runs on ${own?.host.name}, and ends when that reboots. Then ${next}.`),
    ...hosts.flatMap(({ name, machine }) =>
      machine?.omission === undefined ? [] : `On ${name}, ${machine.omission}.`,
    ),
    ...when(stale !== '', `"apt-get update" failed on ${stale}, so there may be newer versions.`),
    ...when(!reboot && due !== '', `An earlier update has yet to reboot ${due}. Pass --reboot to finish it.`),
    ...when(reboot && spared !== '', `This continues an earlier update, and does not reboot ${spared}.`),
    ...when(
      reboot && spec.existingEtcd !== undefined,
      'Setup cannot tell whether your own etcd needs one of these hosts.',
    ),
    ...when(
      stopsDatabase && hostsWith('database', hosts).length === 2,
      'While one node is down, new commits have only one copy.',
    ),
    ...when(stopsDatabase && spec.backup !== undefined, 'A backup that runs during the update may fail.'),
  ];
}
