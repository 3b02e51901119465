// What `setup update` learns over SSH, as one node can see it through etcd, the REST API and the proxies' health URLs.
import { get } from 'node:http';
import { callFeature } from '../../client/feature-client.ts';
import { memberAt } from '../../client/members/find.ts';
import { keysFor } from '../../core/layout/keys.ts';
import { EtcdProbe } from '../../features/health/etcd/etcd-probe.ts';
import { INSPECT } from '../../features/health/facts/inspection.ts';
import { urlHost } from '../../system/url-host.ts';
import { poolFault } from '../apply/service-checks.ts';
import type { ApplyContext } from '../apply/step-runner.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { nodeClient, serversOf } from '../observe/node-access.ts';
import { tryCall, valueOf } from '../remote/call-host.ts';
import { type Health, withinSpec } from '../update/host-verdict.ts';
import { READ_REPLICATION, UNREAD } from '../update/observe.ts';

export interface NodeContext extends ApplyContext {
  readonly host: Host;
  readonly acceptedLosses: readonly string[];
}

const REQUEST_MS = 10_000;

/** Reads the facts for the verdict. The call also loads setup's host program, before an update of Kornak can replace that file. */
export async function readNodeHealth(context: NodeContext, asksDoctor = true): Promise<Health> {
  const request = { ...serversOf(context), asksDoctor };
  const [answer, etcd] = await Promise.all([tryCall(context, READ_REPLICATION, request), etcdMembers(context.spec)]);
  const cluster = valueOf(answer) ?? UNREAD;
  const routed = await Promise.all(
    hostsWith('proxy', context.spec.hosts).map(async (host) =>
      (await takesClients(host, context.spec, cluster.members)) ? [host.name] : [],
    ),
  );
  // The only turn that can be in progress is this node's own.
  return withinSpec(context.spec, { ...cluster, updating: undefined, etcd, routed: routed.flat() });
}

async function etcdMembers({ hosts }: ClusterSpec): Promise<Health['etcd']> {
  const { etcd, cluster } = await nodeClient();
  if (etcd === undefined) return undefined;
  const probe = new EtcdProbe({ ...etcd, key: keysFor(etcd.namespace, cluster).config });
  const { has_quorum: hasQuorum, endpoints } = await probe.health(REQUEST_MS).finally(() => probe.close());
  const members = endpoints.map(({ url, member_id: id, state }) => {
    const address = urlHost(url);
    const name = hosts.find((host) => host.address === address)?.name ?? url;
    return { id: id ?? '', name, address, isLearner: false, hasStarted: true, isHealthy: state === 'healthy' };
  });
  return hasQuorum ? members : undefined;
}

/** Whether the host's proxies are ready. Only a member can be asked about its keepalived. */
async function takesClients(host: Host, { proxy }: ClusterSpec, members: Health['members']): Promise<boolean> {
  const isOpen = (path: string): Promise<boolean> =>
    new Promise((resolve) => {
      const signal = AbortSignal.timeout(REQUEST_MS);
      get({ host: host.address, port: proxy.healthPort, path, signal, agent: false }, (response) =>
        resolve(response.resume().statusCode === 200),
      ).on('error', () => resolve(false));
    });
  if (!(await isOpen('/write')) || !(await isOpen('/pool'))) return false;
  const member = members.find(({ name }) => name === host.name);
  if (proxy.virtualIp === undefined || member === undefined) return true;
  return callFeature(await nodeClient(), memberAt(member.name, member.data.apiUrl ?? ''), {
    ...INSPECT,
    budgetMs: REQUEST_MS,
  }).then(
    (inspection) => inspection.virtual_ip?.is_keepalived_stopped === false,
    () => false,
  );
}

/** Why this node's PgBouncer fails a query. It can run and still refuse every login. In a new cluster, it does so until setup has finished. */
export async function ownPoolFault({ host, spec }: NodeContext): Promise<string | undefined> {
  return host.roles.includes('proxy') ? poolFault(spec.proxy.poolPort, 'postgres', 'SELECT 1') : undefined;
}
