import type { SyncMode } from '../../../../lab/cluster/member-config.ts';
import type { RoundResult } from '../round.ts';
import type { AsyncLoss } from '../checks/async-bound.ts';
import type { NetFaultKind } from './net-schedule.ts';
import type { RoleStory } from '../checks/role-changes.ts';
import type { RowFindings } from '../checks/row-check.ts';

export interface NetRoundResult extends RoundResult {
  readonly resurrected: RowFindings['resurrected'];
  /** Consistency violations in the lists. */
  readonly lists: readonly string[];
  /** The start of the longest outage, as a log timestamp. */
  readonly silentSince: string;
  /** How long two hosts both accepted writes. In synchronous mode the old primary cannot acknowledge them. */
  readonly bothAcceptMs: number;
  readonly roles: RoleStory;
  /** Whether one of the faults may cause a leader change. */
  readonly mayMove: boolean;
  /** Earlier rounds that have gained or lost rows. */
  readonly changedSince: readonly string[];
  /** The loss that synchronous replication would have prevented. */
  readonly loss: AsyncLoss;
}

export interface NetRoundOrder {
  readonly seed: number;
  readonly only: NetFaultKind | undefined;
  /** The number of this round within its cluster. */
  readonly round: number;
  readonly mode: SyncMode;
  /** Ids that no earlier round has used. */
  readonly ids: () => number;
  /** The result of each earlier round. */
  readonly settled: Map<number, string>;
}
