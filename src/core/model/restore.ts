import { HA_ERRORS } from '../../errors/ha.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ClusterView, Member } from './cluster.ts';
import type { ControlData } from './local-postgres.ts';
import { lsnToText } from './lsn.ts';

/**
 * - preparing: the cluster runs normally while a copy is restored beside it.
 * - stopping: every member stops PostgreSQL.
 * - switching: the restoring member may be exchanging its data directory.
 * - starting: it has the restored data, and acquires the leader lock. The restore is complete once a term has begun.
 */
export const RESTORE_PHASES = ['preparing', 'stopping', 'switching', 'starting'] as const;
export type RestorePhase = (typeof RESTORE_PHASES)[number];

/** The kinds of the requests that a major upgrade makes. */
export const UPGRADE = 'upgrade';
export const DOWNGRADE = 'downgrade';

/** The kind of the request that the survivors of `setup recover` write into the old etcd of machines that return. */
export const DISASTER_RECOVERY = 'disaster recovery';

/** The tag that a member publishes while it keeps the data from before a major upgrade. */
export const KEPT_TAG = 'kept_for_undo';

export function isKeptForUndo({ data }: Member): boolean {
  return data.tags?.[KEPT_TAG] === true;
}

/** A request to stop the cluster. Restores were the first operation to make one, and gave the key its name. */
export interface RestoreRun {
  /** Absent for a restore. */
  readonly kind?: string;
  readonly id: string;
  readonly member: string;
  readonly phase: RestorePhase;
  /** While preparing: the member leaves /sync and stops, so that the restore can delete its data. */
  readonly overwrites?: true;
}

export function isUpgradeRun(run: RestoreRun | undefined): boolean {
  return run?.kind === UPGRADE || run?.kind === DOWNGRADE;
}

/** The outcome of the last restore that replaced the cluster's data. */
export interface Restored {
  /** The member that carried it out, and keeps the earlier data. */
  readonly member?: string | undefined;
  readonly systemId: string;
  /** The first timeline of the restored data. Older ones may have WAL that the restore discarded. */
  readonly timeline: number;
  /** The major version of PostgreSQL. Only a cluster that has been upgraded records it. */
  readonly major?: number | undefined;
  /** After a major upgrade: the shutdown checkpoint with which the data of every upgraded member begins. */
  readonly checkpoint?: string | undefined;
  /** The cluster's system identifier before it was upgraded, or restored from another cluster's backup. */
  readonly replacedSystemId?: string | undefined;
  /** Those before that one, newest first. A member may have been away for several restores. */
  readonly earlierSystemIds?: readonly string[] | undefined;
}

/** The system identifiers that the cluster had before its restores, newest first. */
export function formerSystemIds(restored: Restored | undefined): readonly string[] {
  return restored?.replacedSystemId === undefined
    ? []
    : [restored.replacedSystemId, ...(restored.earlierSystemIds ?? [])];
}

/** The key `kornak/restore`. */
export interface RestoreRecord {
  readonly run: RestoreRun | undefined;
  readonly restored: Restored | undefined;
}

/** The restore that has begun, and whose data has not had a leader yet. */
export function unfinishedRestore({ restore, term }: ClusterView): RestoreRun | undefined {
  const run = restore?.value?.run;
  return run?.phase === 'starting' && term.revision > (restore?.revision ?? 0) ? undefined : run;
}

/** The operation for which this member must keep PostgreSQL stopped. */
export function stoppingFor({ view, me }: { view: ClusterView | undefined; me: string }): RestoreRun | undefined {
  const run = view && unfinishedRestore(view);
  if (run === undefined || run.phase === 'preparing') return undefined;
  return run.phase === 'starting' && run.member === me ? undefined : run;
}

/** Whether a restore is replacing this member's data while the other members keep running. */
export function isOverwritten({ view, me }: { view: ClusterView | undefined; me: string }): boolean {
  const run = view?.restore?.value?.run;
  return run?.overwrites === true && run.phase === 'preparing' && run.member === me;
}

export function stoppedProblem({ kind, member }: RestoreRun): Problem {
  if (kind === DISASTER_RECOVERY) return HA_ERRORS.declaredLost();
  return kind === undefined ? HA_ERRORS.stoppedForRestore({ member }) : HA_ERRORS.stoppedForOperation({ kind, member });
}

/** The last restore, unless the cluster has been replaced since, as by pg_upgrade. */
export function lastRestore({ restore, initialize }: ClusterView): Restored | undefined {
  const restored = restore?.value?.restored;
  return restored?.systemId === initialize.value ? restored : undefined;
}

/** Whether data on this timeline has not joined the restored history. It must never lead. */
export function predatesRestore(view: ClusterView, timeline: number): boolean {
  return timeline < (lastRestore(view)?.timeline ?? 0);
}

/** A replica that was upgraded in place looks like a former primary, but every history of the cluster begins with its data. */
export function isFreshlyUpgraded(view: ClusterView | undefined, control: ControlData): boolean {
  const restored = view && lastRestore(view);
  if (restored?.systemId !== control.systemId || control.state !== 'shut down') return false;
  return restored.timeline === control.checkpointTimeline && restored.checkpoint === lsnToText(control.checkpointLsn);
}
