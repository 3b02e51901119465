import type { Job, JobOutcome } from '../../src/core/model/job.ts';
import type { PgHost, PgServer, PgWorld } from './world.ts';

export const DONE: JobOutcome = { kind: 'done', facts: {} };

/** The environment in which one member's jobs run. */
export interface JobPlace {
  readonly host: PgHost;
  readonly world: PgWorld;
  /** Called when a server was started. */
  started(server: PgServer): void;
  /** Returns an unused system identifier. */
  newSystemId(): string;
}

export type JobOf<K extends Job['kind']> = Extract<Job, { kind: K }>;
