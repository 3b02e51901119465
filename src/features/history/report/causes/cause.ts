import type { LoadFinding } from '../../model.ts';

/** Slowness spreads: more work exhausts a resource, transactions then hold their locks longer, and clients queue and time out. */
export const STAGES = { outage: 0, origin: 1, resource: 2, failure: 3, queue: 4, effect: 5 } as const;

export interface Cause {
  readonly finding: LoadFinding;
  /** An earlier stage is reported first. */
  readonly stage: (typeof STAGES)[keyof typeof STAGES];
  /** How much of the sessions' added time it accounts for. */
  readonly ms: number;
  /** The kinds of wait that it explains, also for the queries that spent their time in them. */
  readonly explains?: readonly string[];
  /** The time of its own sessions in waits for the disk. */
  readonly diskMs?: number | undefined;
  /** The cause adds work, so it also explains why other queries became slower. */
  readonly addsWork?: boolean;
}
