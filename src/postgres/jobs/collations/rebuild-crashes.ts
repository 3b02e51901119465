// Keeps a rebuild from crashing the server again and again. The feature host's breaker is out of reach of the agent.
import { readCrashes } from '../../observe/health/crash-record.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { isConnectionLost } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';

/** One lost session proves nothing, because the guard or another session's crash also ends it. */
const LOSSES_MAX = 2;
/** A crash from before the statement is that of an earlier process with the same ID. */
const CLOCK_SLACK_MS = 10_000;

interface Failure {
  readonly pid: number;
  readonly startedMs: number;
  /** The attempts in a row whose session has ended without an error. */
  readonly losses: number;
}

/** Remembers the rebuilds that crashed the server. The record is kept in memory, so restart the agent to retry them. */
export class RebuildCrashes {
  readonly #options: Pick<PostgresOptions, 'stateDir'>;
  readonly #failures = new Map<string, Failure>();

  constructor(options: Pick<PostgresOptions, 'stateDir'>) {
    this.#options = options;
  }

  /** Runs `action`, unless the server has died during the work on that object. */
  async run(object: string, action: () => Promise<void>): Promise<void> {
    const last = this.#failures.get(object);
    if (last !== undefined && (await this.#hasCrashed(last)))
      throw new Error('PostgreSQL died during the last attempt, so it is not tried again until the agent is restarted');
    const startedMs = Date.now();
    this.#failures.delete(object);
    try {
      await action();
    } catch (error) {
      const pid = error instanceof SqlFailure ? error.backend?.pid : undefined;
      const losses = isSessionLost(error) ? (last?.losses ?? 0) + 1 : 0;
      // A failed login says nothing about the object.
      const failure = pid === undefined ? last : { pid, startedMs, losses };
      if (failure !== undefined) this.#failures.set(object, failure);
      throw error;
    }
  }

  async #hasCrashed({ pid, startedMs, losses }: Failure): Promise<boolean> {
    if (losses >= LOSSES_MAX) return true;
    const crashes = await readCrashes(this.#options.stateDir);
    return crashes.some((crash) => crash.pid === pid && crash.at_ms >= startedMs - CLOCK_SLACK_MS);
  }
}

/** The session has ended without an error. That includes the crash of a parallel worker, after which the server only warns. */
export function isSessionLost(error: unknown): boolean {
  return error instanceof SqlFailure && error.backend?.pid !== undefined && isConnectionLost(error);
}
