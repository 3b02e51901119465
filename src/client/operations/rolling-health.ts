// Runs before each step of a rolling restart, so that two members are never down at once.
import { isDeepStrictEqual } from 'node:util';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { siteOf } from '../../core/model/sites.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client, Observer } from '../client.ts';
import { probeMember } from '../members/probe.ts';
import { canTakeOver, followsLeader, isDelayed, lagsByDesign, promotableStandbys } from '../members/roles.ts';
import type { MemberStatus } from '../members/status.ts';
import { tryRead } from '../read-cluster.ts';
import type { MemberState } from './rolling-order.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { MemberProgress, WaitLimit } from '../members/progress.ts';
import { isWorseThan } from '../../core/model/fitness.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';

export interface HealthCheck {
  readonly cluster: string;
  /** All expected members, including those that currently have no key. */
  readonly names: readonly string[];
  /** The time in which an awaited member makes progress does not count. */
  readonly withinMs: number;
  /** The completed fraction of the rolling restart, for the progress bar. */
  readonly part: number;
}

export interface HealthyCluster {
  readonly view: ClusterView;
  readonly states: readonly MemberState[];
}

interface MemberWithStatus extends Member {
  /** Undefined if the member does not answer. */
  readonly status: MemberStatus | undefined;
}

const PACE_MS = 1_000;
const ASK_MS = 3_000;

/** Two consecutive checks must agree, because a pending restart appears shortly after its cause. Throws Refusal on timeout. */
export async function waitUntilHealthy(
  { cluster, names, withinMs, part }: HealthCheck,
  client: Client,
  observer: Observer,
): Promise<HealthyCluster> {
  const limit = new WaitLimit(observer.now().getTime(), withinMs);
  const progress = new MemberProgress();
  let advancing: string | undefined;
  let mark: bigint | undefined;
  const look = async (): Promise<HealthyCluster | string> => {
    advancing = undefined;
    const reading = await tryRead(cluster, client);
    if ('why' in reading) return reading.why;
    const { view } = reading;
    assertRestartable(view);
    const all = await Promise.all(view.members.map((member) => asked(member, client)));
    const leaderLsn = all.find(({ name }) => name === view.leader?.name)?.status?.lsn;
    mark ??= leaderLsn;
    const awaited = all.filter((member) => memberTrouble(member, all, view, mark) !== undefined);
    advancing = progress.note(awaited, leaderLsn, observer.now().getTime());
    const troubles = [clusterTrouble(view, names), ...all.map((member) => memberTrouble(member, all, view, mark))];
    return troubles.find(Boolean) ?? { view, states: all.map((member) => memberStateOf(member, view)) };
  };
  for (let before: unknown; ; await observer.sleep(PACE_MS)) {
    const found = await look();
    if (typeof found !== 'string' && isDeepStrictEqual(found.states, before)) return found;
    before = typeof found === 'string' ? undefined : found.states;
    const trouble = typeof found === 'string' ? found : 'the state of the members is still changing';
    if (limit.isOver(observer.now().getTime(), advancing !== undefined))
      throw new Refusal(CTL_ERRORS.rollingNotHealthy({ seconds: withinMs / 1000, detail: trouble }));
    observer.progress(`waiting until the cluster is ready: ${advancing ?? trouble}`, part);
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
  const { status } = await probeMember(member, client, { budgetMs: ASK_MS });
  return { ...member, status };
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

function memberTrouble(
  member: MemberWithStatus,
  all: readonly MemberWithStatus[],
  view: ClusterView,
  mark = 0n,
): string | undefined {
  const { name, data, status } = member;
  if (status === undefined) return `${name} is not answering`;
  if (status.state !== 'running') return `${name} is ${status.state}`;
  if ((data.kornak?.settings?.revision ?? Infinity) < view.config.revision)
    return `${name} has not validated the new configuration yet`;
  if (name !== view.leader?.name) return standbyTrouble(member, all, mark) ?? syncTrouble(member);
  return status.role === 'replica' ? `${name} has not been promoted yet` : undefined;
}

/** The upstream's senders show whether a standby streams, because older versions of Patroni do not report it themselves. */
function standbyTrouble(
  { name, data, status }: MemberWithStatus,
  all: readonly MemberWithStatus[],
  mark: bigint,
): string | undefined {
  const sender = all
    .flatMap((each) => each.status?.senders ?? [])
    .find((it) => it.name === name && it.state === 'streaming');
  if (!followsLeader({ ...data, state: 'running', replicationState: sender?.state })) return `${name} is not streaming`;
  const mayLag = lagsByDesign(data) || isNeverLeader(data.tags);
  return mayLag || (status?.lsn ?? 0n) >= mark ? undefined : `${name} has not caught up`;
}

/** A restarted standby's key keeps `nosync` for a few seconds, during which it would not count as a successor. */
function syncTrouble({ name, data, status }: MemberWithStatus): string | undefined {
  // A cascading replica publishes it for as long as it bypasses its upstream.
  if (status?.tags['replicatefrom'] !== undefined) return undefined;
  const isTemporary = data.kornak !== undefined && isNeverSync(data.tags) && !isNeverSync(status?.tags);
  return isTemporary ? `${name} cannot become synchronous yet` : undefined;
}

function isSynchronous({ config: { value } }: ClusterView): boolean {
  return value !== undefined && value.synchronousMode !== 'off';
}

/** The members' states as their keys show them, which is enough for a plan. */
export function publishedStates(view: ClusterView): readonly MemberState[] {
  return view.members.map((member) => ({
    ...memberStateOf({ ...member, status: undefined }, view),
    pending: member.data.pendingRestart && (member.data.pendingRestartReason ?? {}),
  }));
}

function memberStateOf({ name, data, status }: MemberWithStatus, view: ClusterView): MemberState {
  const leads = name === view.leader?.name;
  const leaderSite = leads ? undefined : siteOf(view.members, view.leader?.name);
  return {
    name,
    leads,
    mayLead:
      canTakeOver({ ...data, watchdogFailed: status?.watchdogFailed }, view.config.value, leaderSite) &&
      !isWorseThan(data, leaderMember(view)?.data),
    isVoter: view.sync.value.voters.includes(name),
    isDelayed: isDelayed(data),
    startedAt: status?.startedAt ?? '',
    pending: status?.pendingRestart,
  };
}
