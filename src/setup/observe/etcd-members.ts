// etcd's membership, read and changed with etcdctl on one of its hosts.
import { shellCommand } from '../../system/shell-quote.ts';
import { urlHost } from '../../system/url-host.ts';
import { clientUrl, ETCD_DIR } from '../render/layout.ts';
import type { EtcdMember } from './facts.ts';
import { linesOf, parseSections, sectionsScript } from './host-facts.ts';

export function etcdctl(addresses: readonly string[], ...args: readonly string[]): string {
  const tls = [`--cacert=${ETCD_DIR}/ca.crt`, `--cert=${ETCD_DIR}/server.crt`, `--key=${ETCD_DIR}/server.key`];
  const endpoints = `--endpoints=${addresses.map(clientUrl).join(',')}`;
  return `ETCDCTL_API=3 ${shellCommand('etcdctl', endpoints, ...tls, '--command-timeout=3s', ...args)}`;
}

/** The JSON output has 64-bit ids, which JavaScript would round, so this reads the plain one. */
export function membersScript(addresses: readonly string[]): string {
  return sectionsScript({
    members: etcdctl(addresses, 'member', 'list'),
    health: healthCommand(addresses, '--cluster'),
  });
}

export function healthCommand(addresses: readonly string[], ...flags: readonly string[]): string {
  return `${etcdctl(addresses, 'endpoint', 'health', ...flags)} 2>&1`;
}

/** From etcd 3.5 on, an alarm such as NOSPACE fails the check, but only after a read through the quorum has succeeded. */
export function isInQuorum(health: string, address: string): boolean {
  const line = linesOf(health).find((each) => each.startsWith(`${clientUrl(address)} is `)) ?? '';
  return / is healthy|Active Alarm/.test(line);
}

/** Undefined without a quorum. A member is healthy only if it can commit a proposal. */
export function parseMembers(output: string): readonly EtcdMember[] | undefined {
  const section = parseSections(output);
  const members = linesOf(section('members')).flatMap((line) => {
    const [id = '', , name = '', peer = '', client = '', learner] = line.split(', ');
    if (!URL.canParse(peer)) return [];
    const address = urlHost(peer);
    const isHealthy = isInQuorum(section('health'), address);
    return [{ id, name, address, isLearner: learner === 'true', hasStarted: client !== '', isHealthy }];
  });
  return members.some(({ isHealthy }) => isHealthy) ? members : undefined;
}
