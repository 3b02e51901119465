import type { Problem } from '../../errors/problem.ts';

export interface TaskProgress {
  /** What is running now, such as `copying files`. */
  readonly phase: string;
  /** The completed part of the phase, from 0 to 1, if it is known. */
  readonly fraction?: number | undefined;
  /** Such as `3 GB of 12 GB`. */
  readonly detail?: string | undefined;
  /** Such as `pg2 to catch up`. */
  readonly waiting_for?: string | undefined;
}

/** The fields of an operation that the /tasks routes of every version return. See `OperationRecord` for the rest. */
export interface TaskRecord {
  readonly version: 1;
  readonly id: string;
  readonly kind: string;
  readonly member: string;
  /** interrupted: the process that was running it has stopped. */
  readonly state: 'running' | 'succeeded' | 'failed' | 'cancelled' | 'interrupted';
  readonly started_at: string;
  readonly ended_at?: string;
  readonly progress?: TaskProgress;
  readonly result?: unknown;
  readonly problem?: Problem;
}
