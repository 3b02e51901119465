// Decides whether an operation may start, and what its start does to the other records.
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { Problem } from '../../errors/problem.ts';
import { HOST_UPDATE, withReboots } from './host-update.ts';
import { AFTER_HOST_UPDATE, excludedBy, type OperationKind, resumedBy } from './kinds.ts';
import { currentRecord, isUnfinished, type OperationRecord, operationText, type StoredOperation } from './record.ts';

/** Every reader of the cluster's keys also receives the history. */
export const HISTORY_MAX = 30;
/** etcd limits the size of a transaction. */
const DELETIONS_MAX = 20;

export interface Candidate {
  readonly kind: OperationKind;
  readonly parent?: string | undefined;
  /** Take over the unfinished work of an earlier operation, if there is any and its owner is gone. An id allows only that one. */
  readonly resumes?: boolean | string | undefined;
}

/** A conditional write to a record. An undefined record is deleted. */
export interface RecordChange {
  readonly id: string;
  readonly revision: number;
  readonly record: OperationRecord | undefined;
}

export interface Admission {
  /** The operation may start only if this is empty. */
  readonly blockers: readonly OperationRecord[];
  readonly previous: OperationRecord | undefined;
  /** To be written together with the new record. */
  readonly changes: readonly RecordChange[];
}

/** `others` is sorted newest first. `nowMs` is wall-clock time. */
export function admit(candidate: Candidate, others: readonly StoredOperation[], nowMs: number): Admission {
  const conflicts = conflictsOf(candidate, others);
  const resumable = others.filter(({ record }) => candidate.resumes === true || candidate.resumes === record.id);
  const previous = predecessorOf(candidate.kind, resumable);
  const blockers = conflicts
    .filter((other) => other !== previous)
    .map(currentRecord)
    .filter(isUnfinished)
    .concat(awaitedUpdates(candidate, others, nowMs));
  if (blockers.length > 0) return { blockers, previous: undefined, changes: expiredHistory(others) };
  // An owner that has only lost contact with etcd finds its record closed, and stops.
  const closed = others.filter(
    (other) => other === previous || (other.record.state === 'running' && conflicts.includes(other)),
  );
  const changes = closed.map((other) => changeOf(other, { ...currentRecord(other), recovery: undefined }));
  return {
    blockers,
    previous: previous && currentRecord(previous),
    changes: [...changes, ...expiredHistory(others.filter((other) => !closed.includes(other)))],
  };
}

function conflictsOf({ kind, parent }: Candidate, others: readonly StoredOperation[]): readonly StoredOperation[] {
  const ancestors = new Set<string>();
  const parents = new Map(others.map(({ record }) => [record.id, record.parent]));
  for (let id = parent; id !== undefined && !ancestors.has(id); id = parents.get(id)) ancestors.add(id);
  const excluded: readonly string[] = excludedBy(kind);
  return others.filter(({ record }) => {
    if (record.is_queued === true || ancestors.has(record.id)) return false;
    return excluded.includes(record.kind) || record.excludes.includes(kind);
  });
}

/** The host updates that must end first. One whose node is rebooting has no owner, and counts until it is overdue. */
function awaitedUpdates(
  { kind, parent }: Candidate,
  others: readonly StoredOperation[],
  nowMs: number,
): readonly OperationRecord[] {
  if (parent !== undefined || !AFTER_HOST_UPDATE.includes(kind)) return [];
  const updates = others.filter(({ record }) => record.kind === HOST_UPDATE).map(currentRecord);
  return withReboots(updates, nowMs).filter(({ state }) => state === 'running');
}

function predecessorOf(kind: OperationKind, others: readonly StoredOperation[]): StoredOperation | undefined {
  const resumed = new Set(others.map(({ record }) => record.resumes));
  const related = others.filter(
    ({ record }) => record.is_queued !== true && resumedBy(kind).includes(record.kind) && !resumed.has(record.id),
  );
  const last = related.find(({ record }) => record.recovery !== undefined) ?? related[0];
  const state = last && currentRecord(last).state;
  return state === 'running' || state === 'succeeded' ? undefined : last;
}

/** By revision, because the clocks of the machines that wrote the records may differ. */
function expiredHistory(others: readonly StoredOperation[]): readonly RecordChange[] {
  return others
    .filter((other) => !isUnfinished(currentRecord(other)))
    .toSorted((a, b) => b.revision - a.revision)
    .slice(HISTORY_MAX - 1)
    .slice(-DELETIONS_MAX)
    .map((other) => changeOf(other, undefined));
}

export function changeOf(stored: StoredOperation, record: OperationRecord | undefined): RecordChange {
  return { id: stored.record.id, revision: stored.revision, record };
}

export function conflictProblem(kind: string, blocker: OperationRecord): Problem {
  const { id, state, recovery = '' } = blocker;
  const other = operationText(blocker);
  if (state !== 'running') return OPERATION_ERRORS.unfinished({ kind, other, recovery });
  const problem = OPERATION_ERRORS.excluded({ kind, other, id });
  // It can be neither followed nor cancelled while its node is down.
  const isRebooting = blocker.kind === HOST_UPDATE && typeof blocker.data?.['back_by_ms'] === 'number';
  return isRebooting
    ? { ...problem, hint: `try again when ${blocker.detail} has rebooted and finished its update` }
    : problem;
}

export function whyNotCancellable(record: OperationRecord): Problem | undefined {
  const { kind, id, state, recovery = 'nothing needs to be done' } = record;
  if (state !== 'running') return OPERATION_ERRORS.notRunning({ kind, id, state, recovery });
  return record.is_irreversible === true ? OPERATION_ERRORS.irreversible({ kind, id }) : undefined;
}
