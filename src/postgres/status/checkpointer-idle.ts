import { type Deadline, poll } from '../../system/deadline.ts';
import { hasPendingSignal, readProcess } from '../../system/process-table.ts';
import type { ServerAccess } from './server-access.ts';
import { activityOf, type StatusAnswer } from './status-answer.ts';

/** The event in which the checkpointer waits for something to do; during a checkpoint it never waits in it. */
const IDLE = 'CheckpointerMain';
const SIGHUP = 1;

const PROOF_QUERY = `SELECT wait_event AS "waitsFor" FROM pg_stat_activity WHERE backend_type = 'checkpointer'`;
/**
 * Sessions that wait for the standbys of the previous setting are released when a standby of the new one next acknowledges WAL.
 * One that is caught up would stay silent for wal_receiver_status_interval. This commit itself waits for no standby.
 */
const WRITE_LITTLE = `SELECT set_config('synchronous_commit', 'off', true), txid_current()`;

/**
 * Knows whether the checkpointer has taken note of the last configuration load. It holds the switch that makes commits wait
 * at all, and during a forced checkpoint it reads nothing, while SHOW tells the new value to everybody.
 *
 * The proof for a load: (1) after it was seen, the postmaster has finished signalling its children;
 * (2) then the checkpointer has no SIGHUP left to take and sleeps; (3) then it waits in its main loop. A process
 * that took the signal left the wait it was in, so the wait seen in (3) began after it had read the configuration.
 */
export class CheckpointerIdle {
  /** The time of the last load that is proven. */
  #proven: string | undefined;

  /** A new server knows nothing of what was proven for the last one. */
  forget(): void {
    this.#proven = undefined;
  }

  /** Whether it is proven for the load that the answer was given under; tries to prove it where the checkpointer looks idle. */
  async isProven(answer: StatusAnswer, server: ServerAccess, deadline: Deadline): Promise<boolean> {
    if (this.wasProven(answer)) return true;
    const checkpointer = activityOf(answer, 'checkpointer');
    if (checkpointer?.waitsFor !== IDLE) return false;
    try {
      await this.#prove(checkpointer.pid, answer, server, deadline);
    } catch {
      return false; // Not proven, which is all that was asked.
    }
    return this.wasProven(answer);
  }

  /** Without trying to: where it is so, all that the answer tells is later than the proof. */
  wasProven(answer: StatusAnswer): boolean {
    return this.#proven === answer.loadedAt;
  }

  async #prove(
    pid: number,
    { loadedAt, standby }: StatusAnswer,
    server: ServerAccess,
    deadline: Deadline,
  ): Promise<void> {
    if (!(await server.hasSignalledChildren(deadline))) return;
    const hasSlept = await poll(() => (sleepsWithoutSignal(pid) ? true : undefined), 2, {
      ...deadline,
      atMs: deadline.clock.bootMs() + 20,
    });
    if (hasSlept !== true || (await server.sql.value(PROOF_QUERY, 'waitsFor', deadline)) !== IDLE) return;
    this.#proven = loadedAt;
    if (!standby) await server.sql.query(WRITE_LITTLE, deadline);
  }
}

function sleepsWithoutSignal(pid: number): boolean {
  return !hasPendingSignal(pid, SIGHUP) && readProcess(pid)?.state === 'S';
}
