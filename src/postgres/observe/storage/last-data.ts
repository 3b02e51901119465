import { jobHas } from '../../../core/model/job-kinds.ts';
import type { Job } from '../../../core/model/job.ts';
import type { DataDirectory } from '../../../core/model/local-postgres.ts';
import { isCrashedPrimary } from '../../../core/recovery/divergence.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';

const UNKNOWN: DataDirectory = { kind: 'unreadable', why: POSTGRES_ERRORS.fileSystemUnresponsive().message };

/** The last known state of the data directory, which stands in while the disk does not respond. */
export class LastData {
  #data = UNKNOWN;
  /** The state may be older than the server's promotion, or than its start as a primary. */
  #mayPredateWrites = false;

  get kind(): DataDirectory['kind'] | undefined {
    return this.#data === UNKNOWN ? undefined : this.#data.kind;
  }

  forget(): void {
    this.#data = UNKNOWN;
  }

  endJob(job: Job): void {
    this.#mayPredateWrites = jobHas(job, 'opensForWrites');
  }

  /** Returns what was just read, or else the last state if that can still be trusted. */
  consider(found: DataDirectory | undefined, isRunning: boolean): DataDirectory {
    if (found !== undefined) {
      this.#data = found;
      this.#mayPredateWrites &&= isRunning;
      return found;
    }
    // After an exit, a state from before the writes would make the restart skip the check of the WAL.
    const hidesCrash = !isRunning && this.#mayPredateWrites && !isCrashedPrimary(this.#data);
    return hidesCrash ? UNKNOWN : this.#data;
  }
}
