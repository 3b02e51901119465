// Why the server does not replicate or start: what its log says, or else what its replay shows.
import type { ServerTrouble } from '../../../core/model/healing.ts';
import type { LocalPostgres } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import { TroubleReader } from './server-trouble.ts';
import { StallWatch } from './stall-watch.ts';

export class TroubleWatch {
  readonly #log: TroubleReader;
  readonly #stalls: StallWatch;

  constructor(options: PostgresOptions, binaries: () => Binaries | undefined) {
    this.#log = new TroubleReader(options, binaries);
    this.#stalls = new StallWatch(options);
  }

  /** Reads on only after a problem was found. */
  async lookAgain(deadline: Deadline): Promise<ServerTrouble | undefined> {
    return this.#stalls.orLogged(await this.#log.lookAgain(deadline));
  }

  /** Earlier log messages do not count against a primary or a streaming standby. */
  async consider(
    observed: Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>,
    waitsForWal: boolean,
    logs: Pick<DirectoryFacts, 'hasLogList' | 'logBytes'>,
    deadline: Deadline,
  ): Promise<ServerTrouble | undefined> {
    const { sql } = observed;
    const isHealthy =
      sql.kind === 'seen' && (sql.value.kind === 'primary' || sql.value.receiver?.status === 'streaming');
    if (!isHealthy) {
      this.#stalls.consider(observed, waitsForWal);
      return this.#stalls.orLogged(await this.#log.lookAt(observed.postmaster?.pid, deadline));
    }
    this.#stalls.forget();
    await this.#log.forget(deadline, logs);
    return undefined;
  }

  /** The data has been replaced. */
  forgetLog(deadline: Deadline): Promise<void> {
    return this.#log.forget(deadline);
  }
}
