import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { VolumeHealth } from '../../../core/model/health.ts';
import { fillReserve, registerReserve } from '../../../system/disk-reserve.ts';
import type { PostgresOptions } from '../../access/base/options.ts';

const CHECK_EVERY_MS = 60_000;
/** The reserve itself must not make a disk full. */
const FREE_BYTES_MIN = 32 * 1024 * 1024;

/** Keeps space on the data directory's disk, so that a full primary can still name a synchronous standby and hand over to it. */
export class ReserveKeeper {
  readonly close: () => void;
  readonly #options: PostgresOptions;
  readonly #path: string;
  #nextMs = Number.NEGATIVE_INFINITY;
  #isFilling = false;
  #failure: string | undefined;

  constructor(options: PostgresOptions) {
    this.#options = options;
    // Base backups, pg_rewind and pgBackRest leave out the contents of this directory.
    this.#path = join(options.dataDir, 'pg_stat_tmp', 'kornak-reserve');
    this.close = registerReserve(this.#path);
  }

  /** `volume` is undefined while PostgreSQL is down, when the data directory may be replaced. */
  note(volume: VolumeHealth | undefined): void {
    const nowMs = this.#options.clock.bootMs();
    if (volume?.state !== 'ok' || (volume.freeBytes ?? 0) < FREE_BYTES_MIN) this.#nextMs = nowMs;
    else if (nowMs >= this.#nextMs && !this.#isFilling) void this.#fill(nowMs);
  }

  async #fill(nowMs: number): Promise<void> {
    this.#isFilling = true;
    this.#nextMs = nowMs + CHECK_EVERY_MS;
    const failure = await fillReserve(this.#path, this.#options.runAs).then(() => undefined, reasonOf);
    if (failure !== undefined && failure !== this.#failure)
      this.#options.note?.(`could not reserve disk space for the agent's own writes: ${failure}`, 'WARNING');
    this.#failure = failure;
    this.#isFilling = false;
  }
}
