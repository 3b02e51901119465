// What `setup update` learns over SSH, as one node can see it through etcd, the REST API and the proxies' health URLs.
import { get } from 'node:http';
import { callFeature } from '../../client/feature-client.ts';
import { memberAt } from '../../client/members/find.ts';
import { databasesText, READ_UNLOGGED, unloggedText } from '../../client/operations/survival.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { keysFor } from '../../core/layout/keys.ts';
import { slotNameOf } from '../../core/layout/slot-name.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { whyLastResort } from '../../core/model/fitness.ts';
import { slotsAtRisk } from '../../core/model/slot-risks.ts';
import { EtcdProbe } from '../../features/health/etcd/etcd-probe.ts';
import { INSPECT } from '../../features/health/facts/inspection.ts';
import { poolFault } from '../apply/service-checks.ts';
import type { ApplyContext } from '../apply/step-runner.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { isReady } from '../observe/facts.ts';
import { column, nodeClient, primarySql, serversOf } from '../observe/node-access.ts';
import { tryCall, valueOf } from '../remote/call-host.ts';
import { READ_REPLICATION } from '../update/observe.ts';
import type { Health } from '../update/readiness.ts';
import type { NoTurn } from './run-window.ts';

export interface NodeContext extends ApplyContext {
  readonly host: Host;
  readonly acceptedLosses: readonly string[];
}

const REQUEST_MS = 10_000;
const PHYSICAL_SLOTS = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary";

/** The call also loads setup's host program, before an update of Kornak can replace that file. */
export async function readNodeHealth(context: NodeContext): Promise<Health> {
  const [cluster, etcd] = await Promise.all([tryCall(context, READ_REPLICATION, serversOf(context)), etcdMembers()]);
  const { members = [], config, primary } = valueOf(cluster) ?? {};
  const routed = await Promise.all(
    hostsWith('proxy', context.spec.hosts).map(async (host) =>
      (await takesClients(host, context.spec, members)) ? [host.name] : [],
    ),
  );
  return { etcd, members, config, primary, routed: routed.flat() };
}

async function etcdMembers(): Promise<Health['etcd']> {
  const { etcd, cluster } = await nodeClient();
  if (etcd === undefined) return undefined;
  const probe = new EtcdProbe({ ...etcd, key: keysFor(etcd.namespace, cluster).config });
  const { has_quorum: hasQuorum, endpoints } = await probe.health(REQUEST_MS).finally(() => probe.close());
  const members = endpoints.map(({ url, member_id: id, state }) => {
    const address = new URL(url).hostname.replaceAll(/[[\]]/g, '');
    return { id: id ?? '', name: url, address, isLearner: false, hasStarted: true, isHealthy: state === 'healthy' };
  });
  return hasQuorum ? members : undefined;
}

/** Only a member can be asked about its keepalived. */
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

/** Nobody watches a window, so a turn begins only if no host has a fault, even one that `setup update` would tolerate. */
export function anyFault({ hosts }: ClusterSpec, { etcd = [], members, routed }: Health): string | undefined {
  for (const { name } of hostsWith('database', hosts)) {
    const member = members.find((each) => each.name === name);
    if (member === undefined || !isReady(member)) return `${name} is neither the primary nor streaming`;
    const mismatch = whyLastResort(member.data);
    if (mismatch !== undefined) return `${name} does not match its data: ${mismatch}`;
  }
  const down = etcd.find(({ isHealthy }) => !isHealthy);
  if (down !== undefined) return `etcd on ${down.address} is not healthy`;
  const closed = hostsWith('proxy', hosts).find(({ name }) => !routed.includes(name));
  return closed && `the proxies on ${closed.name} are not ready for clients`;
}

/** A PgBouncer can run and still refuse every login. In a new cluster, it does so until setup has finished. */
export async function ownPoolFault({ host, spec }: NodeContext): Promise<string | undefined> {
  return host.roles.includes('proxy') ? poolFault(spec.proxy.poolPort, 'postgres', 'SELECT 1') : undefined;
}

/** Why the primary must stay, such as a loss that the file does not accept. Throws if that cannot be read. */
export async function switchoverObstacle(context: NodeContext): Promise<NoTurn | undefined> {
  const client = await nodeClient();
  const { view } = await client.dcs.read(client.cluster);
  const leader = leaderMember(view);
  if (leader === undefined) return { state: 'waiting', reason: 'the cluster has no primary' };
  if (view.failover.value?.scheduledAt !== undefined)
    return { state: 'waiting', reason: 'another switchover is scheduled' };
  if (!context.acceptedLosses.includes('unlogged_tables')) {
    const tables = await callFeature(client, leader, { ...READ_UNLOGGED, budgetMs: REQUEST_MS });
    if (tables.count > 0) return loss('skipped', unloggedText(tables));
    if (tables.unchecked.length > 0)
      return loss('waiting', `could not look for unlogged tables in ${databasesText(tables.unchecked)}`);
  }
  if (context.acceptedLosses.includes('slots')) return undefined;
  return slotLoss(view, await column(await primarySql(serversOf(context)), PHYSICAL_SLOTS));
}

/** A replica that has just restarted may need time to copy a slot, and a former member's slot expires. */
function slotLoss(view: ClusterView, physical: readonly string[]): NoTurn | undefined {
  const [risk] = slotsAtRisk(view);
  if (risk !== undefined) return loss(risk.kind === 'uncarried' ? 'skipped' : 'waiting', risk.message);
  const permanent = Object.keys(view.config.value?.permanentSlots ?? {});
  const kept = new Set([...permanent, ...view.members.map(({ name }) => slotNameOf(name))]);
  const slot = physical.find((name) => !kept.has(name));
  return slot === undefined ? undefined : loss('waiting', `physical slot ${slot} is not carried to a new primary`);
}

function loss(state: NoTurn['state'], text: string): NoTurn {
  return { state, reason: `${text} (see updates.accept_loss)`, wouldLose: true };
}
