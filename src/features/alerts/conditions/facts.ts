// What conditions are detected from. The alerts, doctor and check each fill in what they have read, and leave out the rest.
import type { StoredEvent } from '../../../core/explain/failover-chain.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { BackupStatus } from '../../backup/status.ts';
import type { EtcdHealth } from '../../monitor/etcd/etcd-health.ts';
import type { MemberFacts } from '../../monitor/facts/member-facts.ts';
import type { Thresholds } from '../../monitor/thresholds.ts';
import type { RoutingStatus } from '../../routing/status.ts';
import type { Probe } from '../probe.ts';
import type { Topology } from '../topology.ts';

/** The facts that cost too much to read for every evaluation. */
export interface Readings {
  /** A member's alerts know only that member. Doctor knows all that answered. */
  readonly members?: readonly MemberFacts[] | undefined;
  readonly etcd?: EtcdHealth | undefined;
  readonly backup?: BackupStatus | 'off' | undefined;
  /** How long the reader has known that backups are turned on. */
  readonly backupsOnForMs?: number | undefined;
  readonly routing?: RoutingStatus | undefined;
  /** The members whose agent does not answer, but whose PostgreSQL is running as a primary. */
  readonly unmanagedPrimaries?: readonly { readonly member: string; readonly address: string }[] | undefined;
}

export interface Facts extends Readings {
  readonly nowMs: number;
  /** The thresholds of a member, or else those for the cluster. */
  readonly limits: (member?: string) => Thresholds;
  /** Undefined while etcd is unreachable. */
  readonly view?: ClusterView | undefined;
  readonly topology?: Topology | undefined;
  /** While the primary answers, the alerts ask no other member. */
  readonly probes?: readonly Probe[] | undefined;
  /** The probes may have missed the primary, so only etcd can show that there is none. */
  readonly mayMissPrimary?: boolean | undefined;
  /** How long the holder of the leader lock has not answered, while etcd was reachable. */
  readonly leaderSilentMs?: number | undefined;
  /** The members that report that they cannot reach etcd. */
  readonly withoutEtcd?: readonly string[] | undefined;
  /** An event counts for `windowMs`. Decoding the events is costly. */
  readonly recent?: { readonly events: () => readonly StoredEvent[]; readonly windowMs: number } | undefined;
}
