// The question that a leader asks before it steps down for a fault that its standbys may share (docs/troubleshoot/fitness.md).

/**
 * What a successor must have, besides volumes that accept writes. space: nothing else.
 * sessions: new sessions work, and replayed locks take less than half of its lock table.
 */
export const CHECK_KINDS = ['space', 'sessions'] as const;

export type CheckKind = (typeof CHECK_KINDS)[number];

export interface SuccessorCheck {
  /** The etcd revision at which the leader asked, so that an answer to an earlier check does not count. */
  readonly id: number;
  readonly kind: CheckKind;
}
