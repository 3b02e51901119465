import type { ClusterView } from './cluster.ts';

/**
 * - preparing: the cluster runs normally while a copy is restored beside it.
 * - stopping: every member stops PostgreSQL.
 * - switching: the restoring member may be exchanging its data directory.
 * - starting: it has the restored data, and acquires the leader lock. The restore is complete once a term has begun.
 */
export const RESTORE_PHASES = ['preparing', 'stopping', 'switching', 'starting'] as const;
export type RestorePhase = (typeof RESTORE_PHASES)[number];

export interface RestoreRun {
  readonly id: string;
  readonly member: string;
  readonly phase: RestorePhase;
}

/** The outcome of the last restore that replaced the cluster's data. */
export interface Restored {
  /** The member that carried it out, and keeps the earlier data. */
  readonly member?: string | undefined;
  readonly systemId: string;
  /** The first timeline of the restored data. Older ones may have WAL that the restore discarded. */
  readonly timeline: number;
  /** The cluster's system identifier before it was restored from another cluster's backup. */
  readonly replacedSystemId?: string | undefined;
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

/** The last restore, unless the cluster has been replaced since, as by pg_upgrade. */
export function lastRestore({ restore, initialize }: ClusterView): Restored | undefined {
  const restored = restore?.value?.restored;
  return restored?.systemId === initialize.value ? restored : undefined;
}

/** Whether data on this timeline has not joined the restored history. It must never lead. */
export function predatesRestore(view: ClusterView, timeline: number): boolean {
  return timeline < (lastRestore(view)?.timeline ?? 0);
}
