// The ways in which queries on a standby can block replay, and whether replay is stalled now.
import type { ReplayStall } from '../../../core/model/readiness.ts';
import { activityOf, type StatusAnswer } from './status-answer.ts';

export interface Conflict {
  readonly what: string;
  /** The sessions that can cause it, as a condition on pg_stat_activity. */
  readonly suspects: string;
  /** The likeliest cause first. Absent if every suspect is a cause. */
  readonly order?: string;
}

const IN_TRANSACTION = `pid IN (SELECT pid FROM pg_locks WHERE locktype = 'virtualxid')`;
/** pg_blocking_pids() does not work for the startup process. */
const HOLDS_LOCK = `pid IN (SELECT held.pid FROM pg_locks held JOIN pg_locks wanted USING (locktype, database, relation)
  WHERE held.granted AND NOT wanted.granted
    AND wanted.pid IN (SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'))`;

const BUFFER_PIN: Conflict = { what: 'buffer pin', suspects: IN_TRANSACTION, order: 'xact_start' };

/** By the wait event of the startup process. */
export const CONFLICTS: ReadonlyMap<string, Conflict> = new Map([
  ['relation', { what: 'lock', suspects: HOLDS_LOCK }],
  [
    'RecoveryConflictSnapshot',
    { what: 'snapshot', suspects: 'backend_xmin IS NOT NULL', order: 'age(backend_xmin) DESC, xact_start' },
  ],
  ['BufferPin', BUFFER_PIN],
  // Its name from PostgreSQL 19 on.
  ['BufferCleanup', BUFFER_PIN],
  ['RecoveryConflictTablespace', { what: 'tablespace', suspects: IN_TRANSACTION, order: 'xact_start' }],
]);

export function replayStallOf(answer: StatusAnswer): ReplayStall | undefined {
  const waitsFor = activityOf(answer, 'startup')?.waitsFor ?? '';
  if (CONFLICTS.has(waitsFor)) return 'blocked';
  if (answer.isPaused === true) return 'paused';
  return waitsFor === 'RecoveryApplyDelay' ? 'delayed' : undefined;
}
