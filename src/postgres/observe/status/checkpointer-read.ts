import { constants } from 'node:os';
import { atMost, type Deadline, poll } from '../../../system/deadline.ts';
import { hasPendingSignal, readProcess, title } from '../../../system/process-table.ts';
import { signal } from '../../access/processes/kill-server.ts';
import type { ServerAccess } from './server-access.ts';
import { activityOf, type StatusAnswer } from './status-answer.ts';
import { CHECKPOINTER_QUERY } from './status-query.ts';

/**
 * The wait of an idle checkpointer, and its sleep between two writes of a spread checkpoint, which has no wait event before
 * PostgreSQL 14. Between two waits of one kind, the checkpointer always checks for a reload.
 */
const WAITS = new Set(['CheckpointerMain', 'CheckpointWriteDelay']);
/** How long one observation waits for the checkpointer to fall asleep. Partial progress is kept. */
const ASLEEP_MS = 20;
const EVERY_MS = 2;

/**
 * Sessions that wait for the standbys of the previous setting are released when a standby of the new one next acknowledges WAL.
 * One that is caught up would stay silent for wal_receiver_status_interval. This commit itself waits for no standby.
 */
const SMALL_COMMIT = `SELECT set_config('synchronous_commit', 'off', true), txid_current()`;

/** What is known about one reload. */
interface Proof {
  /** The checkpointer, which is replaced when the postmaster recovers from a crash. */
  readonly pid: number;
  readonly loadedAt: string;
  /** See ConfigurationFiles.syncPeriod. undefined also if the server reports an empty value. */
  readonly period: number | undefined;
  /** A reload in the same period was proven, so commits already wait. */
  readonly isInherited: boolean;
  /** The wait from which the checkpointer was woken. */
  wokenFrom?: string;
  isComplete: boolean;
}

/**
 * Tracks whether the flag that makes commits wait for standbys agrees with synchronous_standby_names. The checkpointer sets
 * it when it reloads, which it does not do while it writes at full speed, although SHOW already returns the new value.
 *
 * The proof: (1) after the reload was seen, the postmaster has finished signalling its children; (2) then the checkpointer
 * has taken the signal and is in one of its two waits; (3) then it has taken a SIGUSR1, which only ends that wait; (4) then it
 * has slept, and is in a wait of the same kind. That is a later wait, so the reload check lies between the two.
 *
 * The flag says only whether the setting is empty. From one non-empty value to the next, step (1) is enough.
 */
export class CheckpointerRead {
  readonly #syncPeriod: () => number | undefined;
  /** Replaced at each reload, so that a check that began under the previous one cannot add to it. */
  #proof: Proof | undefined;

  constructor(syncPeriod: () => number | undefined) {
    this.#syncPeriod = syncPeriod;
  }

  /** Call this for a new postmaster, to which earlier proofs do not apply. */
  forget(): void {
    this.#proof = undefined;
  }

  /** Whether the reload in the status is proven. Attempts the proof if it could succeed. */
  async isProven(answer: StatusAnswer, server: ServerAccess, deadline: Deadline): Promise<boolean> {
    const proof = this.#proofFor(answer);
    if (proof === undefined) return false;
    if (proof.isComplete) return true;
    if (!proof.isInherited && !WAITS.has(activityOf(answer, 'checkpointer')?.waitsFor ?? '')) return false;
    try {
      if (!(await prove(proof, server, deadline))) return false;
      proof.isComplete = true;
      if (!answer.standby) await server.sql.query(SMALL_COMMIT, deadline);
    } catch {
      // The next observation continues the proof, and reports a broken connection.
    }
    return this.wasProven(answer);
  }

  /** Does not attempt the proof. If true, everything in the status was read after the proof. */
  wasProven(answer: StatusAnswer): boolean {
    return this.#proofFor(answer)?.isComplete === true;
  }

  #proofFor(answer: StatusAnswer): Proof | undefined {
    const { loadedAt, syncNames } = answer;
    const pid = activityOf(answer, 'checkpointer')?.pid;
    if (pid === undefined) return undefined;
    const period = syncNames === '' ? undefined : this.#syncPeriod();
    const last = this.#proof?.pid === pid && this.#proof.period === period ? this.#proof : undefined;
    if (last?.loadedAt === loadedAt) return last;
    const isInherited = last?.period !== undefined && (last.isComplete || last.isInherited);
    this.#proof = { pid, loadedAt, period, isInherited, isComplete: false };
    return this.#proof;
  }
}

async function prove(proof: Proof, server: ServerAccess, deadline: Deadline): Promise<boolean> {
  if (!(await server.hasSignalledChildren(deadline))) return false;
  if (proof.isInherited) return true;
  const { pid, wokenFrom } = proof;
  const wait = await currentWait(pid, server, deadline);
  if (wait === undefined || !WAITS.has(wait)) return false;
  if (wait === wokenFrom) return true;
  if (!title(pid).includes(': checkpointer') || !signal(pid, 'SIGUSR1')) return false;
  proof.wokenFrom = wait;
  return (await currentWait(pid, server, deadline)) === wait;
}

/** The order matters: the process has taken its signals, then it sleeps, and then its wait event is read. */
async function currentWait(pid: number, { sql }: ServerAccess, deadline: Deadline): Promise<string | undefined> {
  const { SIGHUP, SIGUSR1 } = constants.signals;
  const isAsleep = (): true | undefined =>
    (!hasPendingSignal(pid, SIGHUP) && !hasPendingSignal(pid, SIGUSR1) && readProcess(pid)?.state === 'S') || undefined;
  if ((await poll(isAsleep, EVERY_MS, atMost(deadline, ASLEEP_MS))) !== true) return undefined;
  return sql.value(CHECKPOINTER_QUERY, 'waitsFor', deadline);
}
