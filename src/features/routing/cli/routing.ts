import { spacedJson } from '../../../core/layout/compact-json.ts';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import type { Session } from '../../../ctl/session.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { formatProblem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { ROUTING_API } from '../api.ts';
import { crowdedPercent, crowdingOf, isFull } from '../crowding.ts';
import { proxyName, routingStatus } from '../records.ts';
import type { ProxyStatus, RoutingStatus } from '../status.ts';

const COLUMNS = ['Router', 'Proxy', 'Address', 'State', 'Writes to', 'Reads from'].map((title) => ({ title }));

/** Reads only etcd, so it works while no member answers. */
export async function showRouting(named: string | undefined, isJson: boolean, session: Session): Promise<number> {
  const cluster = namedCluster(named, session);
  const { view, featureKeys } = await readExisting(cluster, session);
  const keys = (featureKeys?.('routing') ?? []).map(({ key, value, modRevision }) => ({
    key,
    value: recordFromJson(value) ?? {},
    revision: modRevision,
  }));
  const status = routingStatus({ list: (prefix) => keys.filter(({ key }) => key.startsWith(prefix)) }, view);
  session.terminal.out(
    isJson ? spacedJson(JSON.parse(JSON.stringify(status))) : statusText(cluster, status, crowdedPercent(view)),
  );
  return status.proxies.some(({ problem }) => problem !== undefined) ? 1 : 0;
}

function statusText(cluster: string, { primary, proxies }: RoutingStatus, percentMin: number): string {
  if (proxies.length === 0) return `No proxy is registered for ${cluster}. Set kornak.routing where a proxy runs.`;
  const title = oneLine(` Cluster: ${cluster} (primary: ${primary ?? 'none'}) `);
  const problems = proxies.flatMap(({ problem, ...proxy }) =>
    problem === undefined
      ? []
      : [
          formatProblem({
            ...problem,
            message: oneLine(`${proxyName(proxy)}: ${problem.message}`),
            hint: oneLine(problem.hint),
          }),
        ],
  );
  const crowded = proxies.flatMap((proxy) => crowdingOf(proxy, percentMin) ?? []).map(({ text }) => `${text}.`);
  return [prettyTable(COLUMNS, proxies.map(rowOf), title), ...problems, ...crowded].join('\n');
}

function rowOf(proxy: ProxyStatus): readonly string[] {
  const { router, kind, address, state, writesTo, upstream, readsFrom = [] } = proxy;
  return [
    router,
    kind,
    address,
    state === 'ok' && isFull(proxy) ? 'full' : state,
    writesTo ?? upstream ?? '',
    readsFrom.join(', '),
  ].map(oneLine);
}

async function anyMember(named: string | undefined, session: Session): Promise<Member> {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const member = view.members.find(({ name }) => name === view.leader?.name) ?? view.members[0];
  if (member === undefined) throw new Refusal(ROUTING_ERRORS.noMembers({ cluster }));
  return member;
}

export async function cleanPools(named: string | undefined, session: Session): Promise<number> {
  const { reconnected } = await callFeature(session, await anyMember(named, session), ROUTING_API.reconnect);
  session.terminal.out(oneLine(`Success: new transactions get new server connections from ${reconnected.join(', ')}`));
  return 0;
}

export async function forgetRouter(named: string | undefined, router: string, session: Session): Promise<number> {
  const member = await anyMember(named, session);
  await callFeature(session, member, { ...ROUTING_API.forget, params: { name: router } });
  session.terminal.out(`Success: removed the proxies of ${router}`);
  return 0;
}
