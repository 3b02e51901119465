import { slotNameOf } from '../../basics/slot-name.ts';
import { isDemotedForSwitch } from '../../model/cluster-switch.ts';
import type { ClusterView, LeaderKey, Member, Tags, UnguardedMark } from '../../model/cluster.ts';
import { hasLostFiles } from '../../model/fitness.ts';
import type { FollowTarget } from '../../model/job.ts';
import type { ControlData, PrimaryStatus, StandbyStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import { isMigrating } from '../../model/migration.ts';
import type { LeaseState, Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { withPreviousPolicy } from '../../settings/cross-site-policy.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../settings/dynamic-config.ts';
import { effectiveConfig } from '../../settings/effective-config.ts';
import { isStandbyCluster } from '../../settings/is-standby-cluster.ts';
import { recoveryOf } from '../../settings/standby-recovery.ts';
import { followedRecord, withCarriedSlots } from '../../slots/carried-slots.ts';
import { needsFeedback } from '../../slots/needs-feedback.ts';
import { tagsInEffect } from '../../topology/detour.ts';
import { upstreamOf } from '../../topology/upstream.ts';
import type { Topology } from '../../topology/whom-to-follow.ts';

export type HeldLease = Extract<LeaseState, { kind: 'held' }>;

/** An observation, with the derived facts that most rules need. */
export interface Context {
  readonly obs: Observation;
  readonly mem: Memory;
  readonly me: string;
  readonly nowMs: number;
  readonly config: DynamicConfig;
  /** Undefined while etcd is unreachable. */
  readonly view: ClusterView | undefined;
  readonly leader: LeaderKey | undefined;
  /**
   * Maintenance mode. `config.paused` is only the setting. This is also true during a migration to another etcd, and an agent that
   * has not read the configuration yet takes it from the pause file in its state directory.
   */
  readonly paused: boolean;
  /** This member's maintenance marker in etcd: no guard fences its PostgreSQL. */
  readonly mark: UnguardedMark | undefined;
  /** The leader lease, until its deadline. */
  readonly held: HeldLease | undefined;
  readonly primary: PrimaryStatus | undefined;
  readonly standby: StandbyStatus | undefined;
  /** A running server may accept writes: it is a primary, or is not known to be a standby. */
  readonly mayWrite: boolean;
  /** The replication topology. This member's tags come from its own configuration, which may be newer than etcd. */
  readonly topology: Topology;
  /** The server must run with hot_standby_feedback, whatever its configuration says. */
  readonly wantsFeedback: boolean;
  /** The recovery settings from the `standby_cluster` section, if any. */
  readonly recovery: Readonly<Record<string, string>> | undefined;
}

/** With an unreadable data directory, use the last known role, or else whether the guard is armed. */
function mayWriteUnread({ guard, job }: Observation, { role }: Memory): boolean {
  return role === 'primary' || job?.job.kind === 'promote' || (role === 'none' && guard.kind === 'armed');
}

function mayWrite(obs: Observation, mem: Memory): boolean {
  const { postgres, job } = obs;
  if (postgres.postmaster === undefined) return false;
  if (job?.job.kind === 'bootstrap') return false;
  const sql = known(postgres.sql);
  if (sql !== undefined) return sql.kind === 'primary';
  if (postgres.data.kind === 'unreadable' || postgres.lostFiles !== undefined) return mayWriteUnread(obs, mem);
  if (postgres.data.kind !== 'cluster') return false;
  // The server does not answer. standby.signal shows how it was started, but a promotion removes that file only at its end.
  return !postgres.data.standbySignal || mem.role === 'primary' || job?.job.kind === 'promote';
}

function areUntagged(published: Tags | undefined, own: Tags): boolean {
  return published === undefined && Object.keys(own).length === 0;
}

function topologyOf(obs: Observation, mem: Memory, view: ClusterView | undefined): Topology {
  const { name } = obs.self;
  const tags = tagsInEffect(obs.self.tags, mem.detour);
  const members = (view?.members ?? []).map((member) =>
    member.name === name && !areUntagged(member.data.tags, tags)
      ? { ...member, data: { ...member.data, tags } }
      : member,
  );
  return { members, leader: view?.leader?.name };
}

function isPaused({ cluster, postgres }: Observation, mem: Memory, config: DynamicConfig): boolean {
  if (isMigrating(known(cluster))) return true;
  const stored = known(cluster)?.config;
  // An invalid /config does not show whether the cluster is paused.
  const isKnown = stored !== undefined && (stored.value !== undefined || stored.revision === 0);
  return isKnown || mem.lastConfig !== undefined ? config.paused : postgres.pauseNoted;
}

function ownMark({ cluster, self }: Observation): UnguardedMark | undefined {
  return known(cluster)?.unguarded.find((mark) => mark.name === self.name);
}

/** A cluster that is demoted for a switchover does not use the other's archive yet. */
function recoveryIn(
  view: ClusterView | undefined,
  config: DynamicConfig,
  held: HeldLease | undefined,
): Context['recovery'] {
  return isDemotedForSwitch(view) ? {} : recoveryOf(config.standbyCluster, held !== undefined);
}

function lastShared({ self }: Observation, { rejectedConfig, lastConfig }: Memory): DynamicConfig {
  return rejectedConfig?.inEffect ?? lastConfig ?? decodeDynamicConfig(self.initialConfig).config;
}

/**
 * A member without any valid configuration gets the tag `nofailover`. Every release, and Patroni, then knows not to hand over to it,
 * and prefers another synchronous standby. A running primary keeps its role.
 */
function withConfigBar(obs: Observation, mem: Memory): Observation {
  if (mem.rejectedConfig?.barsLock !== true || obs.lease.kind === 'held' || mayWrite(obs, mem)) return obs;
  return { ...obs, self: { ...obs.self, tags: { ...obs.self.tags, nofailover: true } } };
}

export function makeContext(observed: Observation, mem: Memory): Context {
  const obs = withConfigBar(observed, mem);
  const view = withLeaderSeen(known(obs.cluster), mem);
  const stated = view?.config.value;
  const shared = stated === undefined ? lastShared(obs, mem) : withPreviousPolicy(stated, mem.lastConfig);
  const sql = known(obs.postgres.sql);
  const topology = topologyOf(obs, mem, view);
  const config = effectiveConfig(shared, obs.self.overrides);
  const settings = withCarriedSlots(config, followedRecord(view));
  const scene = { me: obs.self.name, topology, settings, isStandbyCluster: isStandbyCluster(config.raw) };
  // I4: the lease counts only until its deadline. Otherwise the rules would keep or start a primary that another member
  // may replace.
  const held = obs.lease.kind === 'held' && obs.nowMs < obs.lease.deadlineMs ? obs.lease : undefined;
  return {
    obs,
    mem,
    me: obs.self.name,
    nowMs: obs.nowMs,
    config,
    paused: isPaused(obs, mem, config),
    mark: ownMark(obs),
    view,
    leader: view?.leader,
    held,
    primary: sql?.kind === 'primary' ? sql : undefined,
    standby: sql?.kind === 'standby' ? sql : undefined,
    mayWrite: mayWrite(obs, mem),
    topology,
    // While etcd is unreachable, it is not known which members stream from this one.
    wantsFeedback: view === undefined ? mem.appliedFeedback : needsFeedback(scene),
    recovery: recoveryIn(view, config, held),
  };
}

export function memberOf(ctx: Context, name: string): Member | undefined {
  return ctx.view?.members.find((member) => member.name === name);
}

export function tagsOf(ctx: Context, name: string): Tags | undefined {
  return name === ctx.me ? ctx.obs.self.tags : memberOf(ctx, name)?.data.tags;
}

export function isTagged(ctx: Context, name: string, tag: string): boolean {
  return tagsOf(ctx, name)?.[tag] === true;
}

/** The timeline reserved with the leader lock. Undefined until the view shows this member's term. */
export function claimedTimeline(ctx: Context): number | undefined {
  const record = ctx.view?.term;
  return ctx.held !== undefined && record?.revision === ctx.held.term ? record.value?.timeline : undefined;
}

/** Where and how to stream from a member; undefined if its address is not known. */
export function followTarget(ctx: Context, name: string): FollowTarget | undefined {
  const upstream = upstreamOf(memberOf(ctx, name)?.data.connUrl);
  if (upstream === undefined) return undefined;
  return { member: name, upstream, slot: ctx.config.useSlots ? slotNameOf(ctx.me) : undefined };
}

/** The leader's member key shows a server that can be followed: a primary, or the leader of a standby cluster. */
export function leaderServes(ctx: Context): boolean {
  const data = ctx.leader === undefined ? undefined : memberOf(ctx, ctx.leader.name)?.data;
  if (data?.state !== 'running') return false;
  return data.role === 'primary' || (data.role === 'standby_leader' && ctx.config.standbyCluster !== undefined);
}

/** The leader's server can be followed, and has its files, so a member may be cloned or rewound from it. */
export function isLeaderSource(ctx: Context): boolean {
  return ctx.leader !== undefined && leaderServes(ctx) && !hasLostFiles(memberOf(ctx, ctx.leader.name)?.data);
}

/** The contents of pg_control, only while the server is down. */
export function controlOf(ctx: Context): ControlData | undefined {
  const { data, postmaster } = ctx.obs.postgres;
  return postmaster === undefined && data.kind === 'cluster' ? data.control : undefined;
}

function withLeaderSeen(view: ClusterView | undefined, { leaderSeen }: Memory): ClusterView | undefined {
  if (leaderSeen === undefined || leaderSeen.term !== view?.leader?.term) return view;
  if (view.members.some(({ name }) => name === leaderSeen.member.name)) return view;
  return { ...view, members: [...view.members, leaderSeen.member] };
}
