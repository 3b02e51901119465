// A switchover between two clusters, as each of them stores it in `kornak/cluster-switch`.
import { CLUSTER_SWITCH_ERRORS } from '../../errors/cluster-switch.ts';
import type { Problem } from '../../errors/problem.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import type { WalPosition } from './lsn.ts';

/**
 * - prepared: the cluster keeps its role.
 * - demoted, only in the source: it accepts no writes, follows no other cluster and discards nothing.
 * - promoting, only in the target: a member that has reached `final` may become the primary.
 * - done, cancelled, abandoned: the record stays, because the other cluster may still need the outcome.
 */
export const SWITCH_PHASES = ['prepared', 'demoted', 'promoting', 'done', 'cancelled', 'abandoned'] as const;
export type SwitchPhase = (typeof SWITCH_PHASES)[number];

export interface ClusterSwitch {
  readonly id: string;
  /** The role of the cluster that stores this copy. */
  readonly role: 'source' | 'target';
  readonly phase: SwitchPhase;
  /** The names of the clusters, which may be equal. */
  readonly source: string;
  readonly target: string;
  readonly systemId: string;
  /** The source's primary and its timeline before the demotion. */
  readonly primary: string;
  readonly timeline: number;
  /** The `standby_cluster` section of the target before the switchover, and of the source after it. */
  readonly forward: JsonRecord;
  readonly reverse: JsonRecord;
  /** The operator's `host` and `port` for `reverse`. Those that are absent follow the target's members. */
  readonly address: JsonRecord;
  /** Replaces `forward` while the target fetches the last WAL directly from a member of the source. */
  readonly catchUp?: JsonRecord | undefined;
  /** The permanent slot that the switchover adds to the target. */
  readonly addedSlot?: string | undefined;
  /** The backup repository and stanza that the source archives into. */
  readonly archive?: string | undefined;
  readonly secondArchive?: string | undefined;
  /** The end of the source's WAL. */
  readonly final?: WalPosition | undefined;
  /** Why it was cancelled. */
  readonly reason?: string | undefined;
}

type View =
  | {
      readonly clusterSwitch?: { readonly value: ClusterSwitch | undefined };
      readonly initialize: { readonly value: string | undefined };
    }
  | undefined;

export function switchOf(view: View): ClusterSwitch | undefined {
  return view?.clusterSwitch?.value;
}

export function unfinishedSwitch(view: View): ClusterSwitch | undefined {
  const record = switchOf(view);
  return record && ['prepared', 'demoted', 'promoting'].includes(record.phase) ? record : undefined;
}

/** The cluster may have the only copy of its last commits, and may become the primary cluster again. */
export function isDemotedForSwitch(view: View): boolean {
  return switchOf(view)?.phase === 'demoted';
}

/** The `standby_cluster` section that belongs to the phase. Undefined for a primary cluster. */
export function standbySectionOf({ role, phase, forward, reverse, catchUp }: ClusterSwitch): JsonRecord | undefined {
  if (phase === 'prepared' || phase === 'cancelled') return role === 'target' ? (catchUp ?? forward) : undefined;
  return role === 'source' ? reverse : undefined;
}

export function withStandbySection(config: JsonRecord, record: ClusterSwitch): JsonRecord {
  const { standby_cluster: _, ...rest } = config;
  const section = standbySectionOf(record);
  return section === undefined ? rest : { ...config, standby_cluster: section };
}

/** Why an action that could change the cluster's role or discard its data is refused. */
export function refusalDuringSwitch(view: View, action: string): Problem | undefined {
  const record = unfinishedSwitch(view);
  return record && CLUSTER_SWITCH_ERRORS.inProgress({ action, source: record.source, target: record.target });
}

/** The newest timeline that `archive` may have if this cluster is to continue it. 0 unless a switchover has left it to this cluster. */
export function inheritedTimeline(view: View, archive: string): number {
  const record = switchOf(view);
  if (record === undefined || ![record.archive, record.secondArchive].includes(archive)) return 0;
  if (record.phase === 'abandoned' || standbySectionOf(record) !== undefined) return 0;
  // A major upgrade starts again at timeline 1.
  return record.systemId === view?.initialize.value ? (record.final?.timeline ?? record.timeline) : 0;
}
