// A node's turn in the maintenance window. Its record names the node in `detail`, and stays unfinished while that reboots.
import { isUnfinished, type OperationRecord } from './record.ts';

export const HOST_UPDATE = 'host update';

/** There is at most one, because turns exclude each other. */
export function unfinishedTurn(records: readonly OperationRecord[]): OperationRecord | undefined {
  return records.find((record) => record.kind === HOST_UPDATE && isUnfinished(record));
}

/** When a node that has begun to reboot is overdue. NaN in any other phase. */
export function rebootDeadlineMs({ kind, state, recovery, data }: OperationRecord): number {
  const isAway = kind === HOST_UPDATE && state === 'interrupted' && recovery !== undefined;
  return isAway && typeof data?.['back_by_ms'] === 'number' ? data['back_by_ms'] : Number.NaN;
}

/** Shows a turn as running while its node reboots and is not overdue. The time affects alerts, and never frees the turn. */
export function withReboots(records: readonly OperationRecord[], nowMs: number): readonly OperationRecord[] {
  return records.map((record) => {
    if (!(nowMs < rebootDeadlineMs(record))) return record;
    const { problem: _, ...rest } = record;
    return { ...rest, state: 'running' };
  });
}

/** The node whose turn is in progress. */
export function updatingNode(records: readonly OperationRecord[], nowMs: number): string | undefined {
  const turn = unfinishedTurn(withReboots(records, nowMs));
  return turn?.state === 'running' ? turn.detail : undefined;
}
