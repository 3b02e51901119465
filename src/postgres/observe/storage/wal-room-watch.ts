import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { VolumeHealth } from '../../../core/model/health.ts';
import { volumeOf } from '../../../system/disk-space.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { bytesOn, temporaryFiles } from './temporary-files.ts';

const EVERY_MS = 2_000;

/** Measures the space that the WAL's disk would have without temporary files. They vanish by themselves, so they must not cost a slot. */
export class WalRoomWatch {
  bytes: number | undefined;
  readonly #options: Pick<PostgresOptions, 'clock' | 'dataDir'>;
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(options: Pick<PostgresOptions, 'clock' | 'dataDir'>) {
    this.#options = options;
  }

  /** `volume` is undefined while there is no need to measure. */
  note(volume: VolumeHealth | undefined): void {
    if (volume === undefined) this.bytes = undefined;
    else if (volume.state !== 'stalled' && this.#options.clock.bootMs() >= this.#nextMs) void this.#measure();
  }

  async #measure(): Promise<void> {
    this.#nextMs = Number.POSITIVE_INFINITY;
    // The storage probe reports a disk that fails.
    this.bytes = await roomForWal(this.#options.dataDir).catch(() => undefined);
    this.#nextMs = this.#options.clock.bootMs() + EVERY_MS;
  }
}

/** Files that grow or vanish during the count make the result larger, which spares the slot. */
export async function roomForWal(dataDir: string): Promise<number> {
  const before = await volumeOf(join(dataDir, 'pg_wal'));
  // Before PostgreSQL 14, the files of a crashed process stay until the next restart.
  const files = (await temporaryFiles(dataDir)).filter(({ pid }) => existsSync(`/proc/${pid}`));
  const after = await volumeOf(join(dataDir, 'pg_wal'));
  return Math.max(before.freeBytes, after.freeBytes) + bytesOn(before.device, files);
}
