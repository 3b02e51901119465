import { type Deadline, poll } from '../../system/deadline.ts';
import { hasPendingSignal, readProcess } from '../../system/process-table.ts';
import type { ServerAccess } from './server-access.ts';
import { activityOf, type StatusAnswer } from './status-answer.ts';

/** The wait event of an idle checkpointer. It never occurs during a checkpoint. */
const IDLE = 'CheckpointerMain';
const SIGHUP = 1;

const PROOF_QUERY = `SELECT wait_event AS "waitsFor" FROM pg_stat_activity WHERE backend_type = 'checkpointer'`;
/**
 * Sessions that wait for the standbys of the previous setting are released when a standby of the new one next acknowledges WAL.
 * One that is caught up would stay silent for wal_receiver_status_interval. This commit itself waits for no standby.
 */
const SMALL_COMMIT = `SELECT set_config('synchronous_commit', 'off', true), txid_current()`;

/**
 * Tracks whether the checkpointer has read the last reload. It sets the flag that makes commits wait for standbys, and
 * it does not reload during an immediate checkpoint, although SHOW already returns the new value.
 *
 * The proof: (1) after the reload was seen, the postmaster has finished signalling its children; (2) then the
 * checkpointer has no pending SIGHUP and is asleep; (3) then it is waiting in its main loop. Taking the signal ends any
 * wait, so the wait in (3) began after it read the configuration.
 */
export class CheckpointerIdle {
  /** The time of the last proven reload. */
  #proven: string | undefined;

  /** Call this for a new postmaster, to which earlier proofs do not apply. */
  forget(): void {
    this.#proven = undefined;
  }

  /** Whether the reload in the status is proven. Attempts the proof if the checkpointer looks idle. */
  async isProven(answer: StatusAnswer, server: ServerAccess, deadline: Deadline): Promise<boolean> {
    if (this.wasProven(answer)) return true;
    const checkpointer = activityOf(answer, 'checkpointer');
    if (checkpointer?.waitsFor !== IDLE) return false;
    try {
      await this.#prove(checkpointer.pid, answer, server, deadline);
    } catch {
      return false; // An error only means that it is not proven.
    }
    return this.wasProven(answer);
  }

  /** Does not attempt the proof. If true, everything in the status was read after the proof. */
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
    if (!standby) await server.sql.query(SMALL_COMMIT, deadline);
  }
}

function sleepsWithoutSignal(pid: number): boolean {
  return !hasPendingSignal(pid, SIGHUP) && readProcess(pid)?.state === 'S';
}
