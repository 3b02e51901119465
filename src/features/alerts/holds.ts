// Planned work holds back the alerts that it causes.
import { holdLimitMs } from '../../core/operations/holds.ts';
import type { OperationRecord } from '../../core/operations/record.ts';
import { CONDITIONS } from '../health/catalog.ts';
import type { Subject } from '../health/verdict.ts';
import type { Change } from './ledger/transitions.ts';
import type { HeldBy } from './status.ts';

/** The operation that holds back the alert of a problem that has lasted this long. */
export function holderOf(
  { alert, member }: Subject,
  operations: readonly OperationRecord[],
  lastedMs = 0,
): HeldBy | undefined {
  const { isNeverHeld = false, heldWith = alert, heldBySetupMs = 0 } = CONDITIONS[alert];
  if (isNeverHeld) return undefined;
  const holder = operations.find(
    (record) =>
      (record.kind === 'setup' && record.state === 'running' && lastedMs < heldBySetupMs) ||
      [alert, heldWith].some((name) => lastedMs < holdLimitMs(record, name, member)),
  );
  return holder && { operation: holder.id, kind: holder.kind };
}

/** An alert fires as soon as it exceeds its hold's limit. If the hold ends before that, the alert's usual delay starts then. */
export function withHold(change: Change, operations: readonly OperationRecord[], nowMs: number): Change {
  if (change.kind !== 'fire') return change;
  if (holderOf(change.subject, operations) === undefined) return { ...change, heldBy: undefined };
  const phaseOf = (holder: HeldBy | undefined) => operations.find(({ id }) => id === holder?.operation)?.hold?.phase;
  // A long phase does not use up the limit of the same operation's next one.
  const current = phaseOf(change.heldBy);
  const sinceMs = current !== undefined && current !== change.phase?.name ? nowMs : (change.phase ?? change).sinceMs;
  const heldBy = holderOf(change.subject, operations, nowMs - sinceMs);
  return { ...change, heldBy, heldAtMs: heldBy && nowMs, phase: { name: phaseOf(heldBy), sinceMs } };
}
