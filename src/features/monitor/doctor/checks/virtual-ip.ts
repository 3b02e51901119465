// Only members are inspected, so a proxy host without PostgreSQL shows only in whether the address answers.
import type { VirtualIpFacts } from '../inspection.ts';
import type { Finding } from '../report.ts';
import { type Check, startUnit } from './check.ts';

type View = VirtualIpFacts & { readonly name: string };

const UNIT = 'kornak-keepalived';
const LOG = `journalctl -u ${UNIT} -n 20`;

export const virtualIp: Check = ({ members }) => {
  const views = members.flatMap(({ name, inspection }) =>
    inspection?.virtual_ip ? { ...inspection.virtual_ip, name } : [],
  );
  const [first] = views;
  if (first === undefined) return [];
  // The members differ while setup changes the address.
  return [
    ...findingsOf(
      first,
      views.filter(({ address }) => address === first.address),
    ),
  ];
};

function* findingsOf({ address, hosts }: VirtualIpFacts, views: readonly View[]): Generator<Finding> {
  const holders = views.filter((view) => view.is_held).map(({ name }) => name);
  const proxies = views.filter(({ name }) => hosts.includes(name));
  const failing = views.filter(({ error }) => error !== null);
  const isUnheld = holders.length === 0 && proxies.length === hosts.length && failing.length === views.length;
  if (failing.length > 0)
    yield {
      id: 'virtual-ip-down',
      severity: isUnheld ? 'critical' : 'warning',
      member: null,
      summary: isUnheld
        ? `no host has the virtual IP ${address}`
        : `${failing.map(({ name }) => name).join(', ')} cannot connect to the virtual IP ${address}`,
      evidence: [
        ...failing.map(({ name, error }) => `from ${name}: ${error}`),
        ...holders.map((name) => `${name} has the address`),
      ],
      fix: `Check keepalived and HAProxy on ${hosts.join(', ')}, and that the network lets them announce the address. The port is also closed while the cluster has no primary.`,
      commands: [LOG],
    };
  if (holders.length > 1)
    yield {
      id: 'virtual-ip-duplicate',
      severity: 'warning',
      member: null,
      summary: `several hosts have the virtual IP ${address}, so connections to it can break at any time`,
      evidence: holders.map((name) => `${name} has the address`),
      fix: `Allow VRRP, which is IP protocol 112, between ${hosts.join(', ')}.`,
      commands: [LOG],
    };
  for (const { name } of proxies.filter((view) => view.is_keepalived_stopped))
    yield {
      id: 'keepalived-stopped',
      severity: 'warning',
      member: name,
      summary: `${name} cannot take the virtual IP ${address}`,
      evidence: [`${UNIT} is not running`],
      fix: `Start keepalived on ${name}, and find out why it stopped.`,
      commands: [startUnit(UNIT), LOG],
    };
}
