import type { DynamicConfig } from '../settings/dynamic-config.ts';
import type { ClusterView, MemberData } from './cluster.ts';
import type { ClusterEvent } from './event.ts';
import type { Healing } from './healing.ts';
import type { Observation } from './observation.ts';
import type { ReadLag } from './read-lag.ts';
import type { RuleId } from './rule.ts';
import type { Problem } from '../../errors/problem.ts';

/** When a cycle was due and when it began, by the boot clock. */
export interface CycleTiming {
  readonly dueMs: number;
  readonly beganMs: number;
}

/** The state that the loop publishes after each cycle. The REST API answers from it and reports its age. */
export interface Snapshot {
  readonly observation: Observation;
  readonly rule: RuleId;
  readonly why: string;
  readonly problem?: Problem | undefined;
  /** Boot clock at the end of the cycle. */
  readonly atMs: number;
  readonly timing?: CycleTiming;
  /** Count of cycles since the start. */
  readonly cycle: number;
  /** This member's own events, oldest first, at most 200. */
  readonly events: readonly ClusterEvent[];
  /** The events of all members as last seen in etcd, oldest first. They are parsed on each call. */
  readonly clusterEvents?: () => readonly unknown[];
  /** The dynamic configuration in effect. While etcd is unreachable or /config is invalid, this is the last valid one. */
  readonly config: DynamicConfig;
  /** The last known view of the cluster, and the boot-clock time at which etcd last answered while that view was current. */
  readonly lastCluster: { readonly view: ClusterView; readonly atMs: number } | undefined;
  readonly readLag?: ReadLag | undefined;
  /** The repair in progress, if this member is not replicating. */
  readonly healing?: Healing | undefined;
  /** Copied logical slots that are not known to be ready for a failover; undefined if this member has no copies. */
  readonly unreadySlots?: readonly string[] | undefined;
  /** This leader is cut off, and its synchronous standbys may have replaced it. */
  readonly mayBeReplaced?: boolean;
  /** An operator requested a reinitialization, and it has not finished. */
  readonly isReinitializing?: boolean;
  /** The time of the last successful answer from etcd, in seconds since the epoch; 0 before the first. */
  readonly storeSeenAtS: number;
  /** Until this time on the boot clock, a change of settings may still make a restart pending. Infinite during its test. */
  readonly testsSettingsUntilMs?: number | undefined;
  /** This member's published data; undefined before the first publication. */
  readonly member?: MemberData | undefined;
}
