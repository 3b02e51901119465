import type { DivergenceRecord } from '../../../core/model/divergence-record.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { MEASURE_MS } from './clone-space.ts';
import { assertCanSetAside } from './set-aside.ts';
import type { VolumeWatch } from '../../observe/fitness/volume-watch.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { postgresProblem, withHint } from '../../access/base/problems.ts';
import { discardRecord, readRecords } from './divergence-archive.ts';

const OBSTACLE_MS = MEASURE_MS + 3_000;
/** Shorter than the timeout of the REST listener. */
const RECORDS_MS = 5_000;
const DISCARD_MS = 600_000;

/** Answers operators' requests about data that is, or would be, set aside. They are queued, so that they cannot use up the thread pool. */
export class SavedData {
  readonly #options: PostgresOptions;
  readonly #records = new OneAtATime();
  readonly #discards = new OneAtATime();

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /** Rejects on timeout. */
  async records(budgetMs = RECORDS_MS): Promise<readonly DivergenceRecord[]> {
    const read = await this.#records.run(() => readRecords(this.#options), deadlineIn(this.#options.clock, budgetMs));
    if (read === undefined) throw new JobFailure(POSTGRES_ERRORS.fileSystemUnresponsive());
    return read.value;
  }

  /** Why the data directory could not be replaced. */
  async obstacle(volumes: VolumeWatch, removesData: boolean): Promise<string | undefined> {
    const check = async (): Promise<string | undefined> => {
      try {
        await volumes.assertMounted(deadlineIn(this.#options.clock, RECORDS_MS));
        await assertCanSetAside(this.#options, removesData, deadlineIn(this.#options.clock, MEASURE_MS));
        return undefined;
      } catch (error) {
        return withHint(postgresProblem(error));
      }
    };
    return (await this.#records.run(check, deadlineIn(this.#options.clock, OBSTACLE_MS)))?.value;
  }

  /** Deleting an old data directory can be slow. Rejects if it has not finished in time. */
  async discard(id: string): Promise<DivergenceRecord | undefined> {
    const deadline = deadlineIn(this.#options.clock, DISCARD_MS);
    const discarded = await this.#discards.run(() => discardRecord(this.#options, id), deadline);
    if (discarded === undefined)
      throw new JobFailure(POSTGRES_ERRORS.discardTimedOut({ minutes: DISCARD_MS / 60_000 }));
    return discarded.value;
  }
}
