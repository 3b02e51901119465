// The facts for API responses, derived from the last snapshot. An unknown value is undefined, and is never guessed.
import type { ClusterView, MemberData } from '../../core/model/cluster.ts';
import type { Healing } from '../../core/model/healing.ts';
import { stateOfJob } from '../../core/model/state-of-job.ts';
import type { SqlStatus } from '../../core/model/local-postgres.ts';
import type { Observation } from '../../core/model/observation.ts';
import { readLagMs } from '../../core/model/read-lag.ts';
import { replicationStateOf } from '../../core/model/replication-state.ts';
import { known } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { isStandbyCluster as followsAnother } from '../../core/settings/is-standby-cluster.ts';

export interface Situation {
  readonly observation: Observation;
  /** Undefined if etcd is unreachable, or if the last read is older than `ttl`. */
  readonly view: ClusterView | undefined;
  /** The cluster as last read from etcd, however long ago. A fallback for roles and names. */
  readonly lastView: ClusterView | undefined;
  /** The events of all members as last seen in etcd, oldest first. */
  readonly clusterEvents: () => readonly unknown[];
  /** The configuration in effect, even while etcd is unreachable. */
  readonly config: DynamicConfig;
  /** Undefined if PostgreSQL does not answer queries. */
  readonly sql: SqlStatus | undefined;
  /** This member holds the leader lease now. */
  readonly leads: boolean;
  readonly state: string;
  readonly role: string;
  readonly replicationState: string | undefined;
  /** The age of a replica's data. Infinite if it is unknown. */
  readonly readLagMs: number;
  readonly syncStandby: 'sync_standby' | 'quorum_standby' | undefined;
  readonly isStandbyCluster: boolean;
  readonly isPaused: boolean;
  /** Failsafe mode is active: this member is the leader through failsafe grants, or has given one. */
  readonly isFailsafe: boolean;
  /** Age of the observation. */
  readonly ageMs: number;
  readonly lastCycleMs: number;
  readonly storeSeenAtS: number;
  /** The repair in progress, if this member is not replicating. */
  readonly healing: Healing | undefined;
  /** Copied logical slots that are not known to be ready for a failover. Undefined if this member has no copies. */
  readonly unreadySlots: readonly string[] | undefined;
  /** Changed settings are being tested or loaded, so it is not known yet whether they need a restart. */
  readonly isTestingSettings: boolean;
  /** The data that this member publishes in etcd. */
  readonly member: MemberData | undefined;
}

export const TTL_DEFAULT_MS = 30_000;
/** Only the part of an observation's age beyond this counts as lag. */
const USUAL_AGE_MS = 2_000;

export function situationOf(snapshot: Snapshot, nowMs: number): Situation {
  const { observation, config } = snapshot;
  const { postgres } = observation;
  const view = currentView(snapshot, nowMs);
  const lastView = snapshot.lastCluster?.view;
  const sql = known(postgres.sql);
  const isStandbyCluster = followsAnother(config.raw);
  const leads = leadsNow(snapshot, nowMs) || (view === undefined && ledWhenPaused(snapshot, isStandbyCluster));
  return {
    observation,
    view,
    lastView,
    clusterEvents: snapshot.clusterEvents ?? (() => []),
    config,
    sql,
    leads,
    state: stateOf(snapshot),
    isTestingSettings: nowMs < (snapshot.testsSettingsUntilMs ?? -Infinity),
    role: roleOf(observation, lastView, leads && isStandbyCluster),
    replicationState: replicationStateOf(sql),
    readLagMs: readLagMs(snapshot.readLag, Math.max(observation.nowMs, nowMs - USUAL_AGE_MS)),
    syncStandby: syncStandbyOf(observation, view, config),
    isStandbyCluster,
    isPaused: config.paused,
    isFailsafe: isFailsafe(observation, nowMs),
    ageMs: nowMs - observation.nowMs,
    lastCycleMs: snapshot.atMs,
    storeSeenAtS: snapshot.storeSeenAtS,
    healing: snapshot.healing,
    unreadySlots: snapshot.unreadySlots,
    member: snapshot.member,
  };
}

function leadsNow({ observation: { lease }, mayBeReplaced }: Snapshot, nowMs: number): boolean {
  return lease.kind === 'held' && lease.deadlineMs > nowMs && mayBeReplaced !== true;
}

function isFailsafe({ lease, grant }: Observation, nowMs: number): boolean {
  if (lease.kind === 'held') return lease.failsafeSinceMs !== undefined && lease.deadlineMs > nowMs;
  return grant.kind === 'given' && grant.untilMs > nowMs;
}

/** In maintenance mode a primary keeps running while etcd is unreachable, so the role of PostgreSQL decides. */
function ledWhenPaused({ observation, config, lastCluster }: Snapshot, isStandbyCluster: boolean): boolean {
  const { lease, postgres, self } = observation;
  if (!config.paused || lastCluster === undefined || lease.kind === 'lost') return false;
  const sql = known(postgres.sql);
  return (
    sql?.kind === 'primary' || (sql !== undefined && isStandbyCluster && lastCluster.view.leader?.name === self.name)
  );
}

/** Whether writes may be routed here. They are not possible until promotion has finished: docs/adr/0006. */
export function isServingPrimary({ leads, isStandbyCluster, sql, state, role, observation }: Situation): boolean {
  if (!leads || isStandbyCluster) return false;
  if (sql !== undefined) return sql.kind === 'primary';
  // A primary that is too busy to answer is still the primary.
  return state === 'unknown' && role === 'primary' && observation.job?.job.kind !== 'promote';
}

/** The current view of the cluster. An invalid /config is replaced by the configuration in effect. */
function currentView({ observation, lastCluster, config }: Snapshot, nowMs: number): ClusterView | undefined {
  if (observation.cluster.kind === 'unknown' || lastCluster === undefined) return undefined;
  if (nowMs - lastCluster.atMs >= config.ttlMs) return undefined;
  const { view } = lastCluster;
  return view.config.value === undefined ? { ...view, config: { ...view.config, value: config } } : view;
}

/** The leader's WAL position, as published in etcd or reported to this standby. 0 if neither is known. */
export function leaderPosition({ view, sql }: Pick<Situation, 'view' | 'sql'>): bigint {
  const published = view?.status.optime ?? 0n;
  const received = (sql?.kind === 'standby' ? sql.receiver?.latestEndLsn : undefined) ?? 0n;
  return received > published ? received : published;
}

/** These states cannot be observed on the server; the core remembers them. */
const REMEMBERED: ReadonlySet<MemberData['state']> = new Set([
  'crashed',
  'stop failed',
  'restart failed',
  'initdb failed',
  'custom bootstrap failed',
]);

function stateOf({ observation, isReinitializing, member }: Snapshot): string {
  const { postgres } = observation;
  const byJob = stateOfJob(observation);
  if (isReinitializing === true) return 'creating replica';
  if (byJob !== undefined) return byJob;
  if (postgres.sql.kind === 'seen') return 'running';
  if (member !== undefined && REMEMBERED.has(member.state)) return member.state;
  if (postgres.postmaster !== undefined) return postgres.starting ? 'starting' : 'unknown';
  return postgres.lastError === undefined ? 'stopped' : 'start failed';
}

/** Without SQL, uses the role that this member last published. If there is none, uses the data directory. */
function roleOf({ postgres, self }: Observation, view: ClusterView | undefined, isStandbyLeader: boolean): string {
  const sql = known(postgres.sql);
  if (sql?.kind === 'primary') return 'primary';
  if (sql !== undefined) return isStandbyLeader ? 'standby_leader' : 'replica';
  if (postgres.data.kind !== 'cluster') return 'uninitialized';
  const published = view?.members.find(({ name }) => name === self.name)?.data.role;
  if (published !== undefined && published !== 'unknown' && published !== 'uninitialized') return published;
  return postgres.data.standbySignal ? 'replica' : 'demoted';
}

function syncStandbyOf(
  { postgres, self }: Observation,
  view: ClusterView | undefined,
  config: DynamicConfig,
): Situation['syncStandby'] {
  if (known(postgres.sql)?.kind !== 'standby' || config.synchronousMode === 'off') return undefined;
  const isVoter = view?.sync.value.voters.some((voter) => voter.toLowerCase() === self.name.toLowerCase());
  if (isVoter !== true) return undefined;
  return config.synchronousMode === 'quorum' ? 'quorum_standby' : 'sync_standby';
}
