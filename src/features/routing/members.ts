// The members as a proxy sees them. Addresses come from etcd and go into configuration files, so they are validated here.
import { isIP } from 'node:net';
import { httpUrlFrom } from '../../api/client.ts';
import type { HostPort } from '../../config/values/address.ts';
import { withoutBrackets } from '../../core/basics/host-brackets.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';

export interface RoutedMember {
  readonly name: string;
  readonly postgres: HostPort;
  readonly api: HostPort & { readonly isTls: boolean };
}

export function isHost(text: string): boolean {
  return /^\w[\w.-]*$/.test(text) || (isIP(text) === 6 && !text.includes('%'));
}

/** Sorted by name. Members without valid addresses are omitted. */
export function routedMembers({ members }: ClusterView): readonly RoutedMember[] {
  return members.flatMap((member) => routedMember(member) ?? []).toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function routedMember({ name, data: { connUrl = '', apiUrl = '' } }: Member): RoutedMember | undefined {
  const url = httpUrlFrom(apiUrl);
  const isTls = url?.protocol === 'https:';
  const api = url && addressOf(url, isTls ? 443 : 80);
  const postgres = URL.canParse(connUrl) ? addressOf(new URL(connUrl), 5432) : undefined;
  return api && postgres && { name, postgres, api: { ...api, isTls } };
}

function addressOf({ hostname, port }: URL, defaultPort: number): HostPort | undefined {
  const host = withoutBrackets(hostname);
  return isHost(host) && port !== '0' ? { host, port: port === '' ? defaultPort : Number(port) } : undefined;
}

/** The leader, once it accepts writes. It holds the leader lock a little earlier, while it is still being promoted. */
export function runningPrimary({ leader, members }: ClusterView): string | undefined {
  const data = members.find(({ name }) => name === leader?.name)?.data;
  return data?.role === 'primary' && data.state === 'running' ? leader?.name : undefined;
}
