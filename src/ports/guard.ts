import type { PostmasterId } from '../core/model/local-postgres.ts';

/** An order to the guard: after `deadlineMs` (boot clock), no process may use the data directory. */
export interface GuardOrder {
  /** If undefined, the order applies to any postmaster in the data directory. */
  readonly postmaster: PostmasterId | undefined;
  readonly term: number;
  readonly leaseId: string;
  readonly deadlineMs: number;
}

export type GuardState =
  | { readonly kind: 'armed'; readonly order: GuardOrder }
  | { readonly kind: 'disarmed' }
  /** The deadline passed and the guard killed PostgreSQL. `left` processes are still alive, because state D cannot be killed. */
  | { readonly kind: 'fired'; readonly term: number; readonly left: number };

export type GuardAnswer =
  | { readonly kind: 'ok'; readonly state: GuardState }
  | { readonly kind: 'unanswered'; readonly why: string };

/** The small process that fences PostgreSQL unless its deadline is extended. Renewals and promotions require an answer from it. */
export interface Guard {
  /** Replaces the current order. It has succeeded only if the answer is `armed` with the same deadline. */
  arm(order: GuardOrder, budgetMs: number): Promise<GuardAnswer>;
  /** Only when PostgreSQL is down or runs as a standby. */
  disarm(budgetMs: number): Promise<GuardAnswer>;
  state(budgetMs: number): Promise<GuardAnswer>;
}
