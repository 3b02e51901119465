// The addresses that the members and etcd have published.
import { withoutBrackets } from '../../../core/basics/host-brackets.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { isRecord } from '../../../core/basics/json-record.ts';
import type { Session } from '../../../ctl/session.ts';
import { EtcdStore } from '../../../store/etcd-store.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
}

export interface EtcdHost {
  readonly name: string;
  readonly clients: readonly Endpoint[];
  readonly peers: readonly Endpoint[];
}

const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443, 'postgres:': 5432 };
const ETCD_MS = 5_000;

/** Empty if the value is not a URL. */
export function endpointsOf(url: unknown): readonly Endpoint[] {
  if (typeof url !== 'string' || !URL.canParse(url)) return [];
  const { hostname, port, protocol } = new URL(url);
  const host = withoutBrackets(hostname);
  return host === '' ? [] : [{ host, port: Number(port || DEFAULT_PORTS[protocol]), isTls: protocol === 'https:' }];
}

export function hostsOfMember({ data }: Member): readonly string[] {
  return [...new Set([data.connUrl, data.apiUrl].flatMap(endpointsOf).map(({ host }) => host))];
}

/** Undefined if etcd does not answer. */
export async function etcdHosts({ etcd }: Session): Promise<readonly EtcdHost[] | undefined> {
  if (etcd === undefined) return undefined;
  const store = new EtcdStore(etcd.options);
  const members = await store.members({ budgetMs: ETCD_MS }).finally(() => store.close());
  if (!Array.isArray(members)) return undefined;
  return members.filter(isRecord).map(({ name, clientURLs, peerURLs }) => {
    const [clients = [], peers = []] = [clientURLs, peerURLs].map((urls) => [urls].flat().flatMap(endpointsOf));
    // A member that has been added but not started has no name.
    return { name: typeof name === 'string' && name !== '' ? name : (peers[0]?.host ?? 'etcd'), clients, peers };
  });
}
