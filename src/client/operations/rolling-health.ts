// Runs before each step of a rolling restart, so that two members are never down at once.
import { isDeepStrictEqual } from 'node:util';
import { isList, lsnField, textField } from '../../core/layout/fields.ts';
import { type JsonRecord, isRecord } from '../../core/model/json-record.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { allowsSite, siteOf, sitePolicyOf } from '../../core/model/sites.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { callMember, documentOf } from '../call-member.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client, Observer } from '../client.ts';
import { tryRead } from '../read-cluster.ts';
import type { MemberState } from './rolling-order.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';

export interface HealthCheck {
  readonly cluster: string;
  /** All expected members, including those that currently have no key. */
  readonly names: readonly string[];
  readonly withinMs: number;
  /** The completed fraction of the rolling restart, for the progress bar. */
  readonly part: number;
}

export interface HealthyCluster {
  readonly view: ClusterView;
  readonly states: readonly MemberState[];
}

interface MemberWithStatus extends Member {
  /** Empty if the member does not answer. */
  readonly status: JsonRecord;
}

const PACE_MS = 1_000;
const ASK_MS = 3_000;

/** Two consecutive checks must agree, because a pending restart appears shortly after its cause. Throws Refusal on timeout. */
export async function waitUntilHealthy(
  { cluster, names, withinMs, part }: HealthCheck,
  client: Client,
  observer: Observer,
): Promise<HealthyCluster> {
  const endMs = observer.now().getTime() + withinMs;
  let mark: bigint | undefined;
  const look = async (): Promise<HealthyCluster | string> => {
    const reading = await tryRead(cluster, client);
    if ('why' in reading) return reading.why;
    const { view } = reading;
    assertRestartable(view);
    const all = await Promise.all(view.members.map((member) => asked(member, client)));
    mark ??= positionOf(all.find(({ name }) => name === view.leader?.name));
    const troubles = [clusterTrouble(view, names), ...all.map((member) => memberTrouble(member, all, view, mark))];
    return troubles.find(Boolean) ?? { view, states: all.map((member) => memberStateOf(member, view)) };
  };
  for (let before: unknown; ; await observer.sleep(PACE_MS)) {
    const found = await look();
    if (typeof found !== 'string' && isDeepStrictEqual(found.states, before)) return found;
    before = typeof found === 'string' ? undefined : found.states;
    const trouble = typeof found === 'string' ? found : 'the state of the members is still changing';
    if (observer.now().getTime() > endMs)
      throw new Refusal(CTL_ERRORS.rollingNotHealthy({ seconds: withinMs / 1000, detail: trouble }));
    observer.progress(`waiting until the cluster is ready: ${trouble}`, part);
  }
}

export function assertRestartable({ config, members, failover }: ClusterView): void {
  if (failover.value?.scheduledAt !== undefined) throw new Refusal(CTL_ERRORS.rollingSwitchoverScheduled());
  if (config.value?.paused === true) throw new Refusal(CTL_ERRORS.rollingPaused());
  for (const { name, data } of members) {
    const { refused, refusedLocal } = data.kornak?.settings ?? {};
    const why = refused ?? refusedLocal;
    if (why !== undefined) throw new Refusal(CTL_ERRORS.rollingConfigRejected({ name, detail: why }));
  }
}

async function asked(member: Member, client: Client): Promise<MemberWithStatus> {
  const reply = await callMember(member, { method: 'GET', path: '/patroni', budgetMs: ASK_MS }, client);
  return { ...member, status: documentOf(reply) };
}

function positionOf(member: MemberWithStatus | undefined): bigint | undefined {
  const xlog = member?.status['xlog'];
  return isRecord(xlog) ? (lsnField(xlog, 'location') ?? lsnField(xlog, 'replayed_location')) : undefined;
}

function clusterTrouble(view: ClusterView, names: readonly string[]): string | undefined {
  const { leader, members, sync } = view;
  if (leader === undefined) return 'the cluster has no leader';
  const gone = [leader.name, ...names].find((name) => !members.some((member) => member.name === name));
  if (gone !== undefined) return `${gone} is missing from the cluster (pass --anew if it has been removed permanently)`;
  const direct = promotableStandbys(view).filter(
    ({ data }) => (data.tags?.['replicatefrom'] ?? leader.name) === leader.name,
  );
  const wanted = isSynchronous(view) ? Math.min(direct.length, view.config.value?.synchronousNodeCount ?? 1) : 0;
  return sync.value.voters.length < wanted ? 'too few standbys are synchronous' : undefined;
}

/** The standbys that can be promoted. */
export function promotableStandbys(view: ClusterView): readonly Member[] {
  return view.members.filter((member) => member.name !== view.leader?.name && mayLead(member, view));
}

function memberTrouble(
  member: MemberWithStatus,
  all: readonly MemberWithStatus[],
  view: ClusterView,
  mark = 0n,
): string | undefined {
  const { name, data, status } = member;
  if (status['state'] !== 'running') return `${name} is ${textField(status, 'state') ?? 'not answering'}`;
  if ((data.kornak?.settings?.revision ?? Infinity) < view.config.revision)
    return `${name} has not validated the new configuration yet`;
  if (name !== view.leader?.name) return standbyTrouble(member, all, mark);
  return status['role'] === 'replica' ? `${name} has not been promoted yet` : undefined;
}

function isDelayed({ data }: Member): boolean {
  return data.kornak?.replayStall === 'delayed';
}

/** After a restart, a delayed replica streams only once it has replayed the WAL that it already has, which takes as long as its delay. */
function standbyTrouble(member: MemberWithStatus, all: readonly MemberWithStatus[], mark: bigint): string | undefined {
  const { name, data } = member;
  if (data.tags?.['nostream'] || isDelayed(member)) return undefined;
  const senders = all.flatMap(({ status: { replication } }) =>
    isList(replication) ? replication.filter(isRecord) : [],
  );
  if (!senders.some((it) => it['application_name'] === name && it['state'] === 'streaming'))
    return `${name} is not streaming`;
  return isNeverLeader(data.tags) || (positionOf(member) ?? 0n) >= mark ? undefined : `${name} has not caught up`;
}

function isSynchronous({ config: { value } }: ClusterView): boolean {
  return value !== undefined && value.synchronousMode !== 'off';
}

function isInExcludedSite({ name, data }: Member, { config, members, leader }: ClusterView): boolean {
  const policy = sitePolicyOf(config.value?.synchronousCrossSite ?? 'any', siteOf(members, leader?.name));
  return name !== leader?.name && !allowsSite(policy, data.site);
}

function mayLead(member: Member, view: ClusterView): boolean {
  const { tags = {}, kornak } = member.data;
  if (isDelayed(member)) return false;
  const isNeverVoter = Boolean(tags['nosync'] ?? Number(tags['sync_priority']) <= 0) || isInExcludedSite(member, view);
  return (
    kornak?.unfit === undefined && !isNeverLeader(tags) && !tags['nostream'] && !(isSynchronous(view) && isNeverVoter)
  );
}

/** The members' states as their keys show them, which is enough for a plan. */
export function publishedStates(view: ClusterView): readonly MemberState[] {
  return view.members.map((member) => {
    const status = {
      pending_restart: member.data.pendingRestart,
      pending_restart_reason: member.data.pendingRestartReason,
    };
    return memberStateOf({ ...member, status }, view);
  });
}

function memberStateOf(member: MemberWithStatus, view: ClusterView): MemberState {
  const { name, status } = member;
  const reasons = isRecord(status['pending_restart_reason']) ? status['pending_restart_reason'] : {};
  return {
    name,
    leads: name === view.leader?.name,
    mayLead: mayLead(member, view) && status['watchdog_failed'] !== true,
    isVoter: view.sync.value.voters.includes(name),
    isDelayed: isDelayed(member),
    startedAt: textField(status, 'postmaster_start_time') ?? '',
    pending: status['pending_restart'] === true ? reasons : undefined,
  };
}
