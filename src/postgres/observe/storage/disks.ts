import { isAbsolute, join } from 'node:path';
import type { VolumeHealth } from '../../../core/model/health.ts';
import type { DataDirectory, SqlStatus } from '../../../core/model/local-postgres.ts';
import { known, type Seen, unknown } from '../../../core/model/seen.ts';
import { StorageWatch, type Watched } from './storage-watch.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { DiskHelper } from '../../disk/disk-helper.ts';
import { look } from '../../disk/look.ts';
import type { DirectoryFacts, WriteProbe } from '../../disk/protocol.ts';
import { ReserveKeeper } from './reserve-keeper.ts';
import { WalRoomWatch } from './wal-room-watch.ts';

/** Determines which directories are monitored. */
export interface DisksState {
  readonly runs: boolean;
  readonly data: DataDirectory['kind'] | undefined;
  /** The running server's `log_directory`. */
  readonly logs: string | undefined;
}

/**
 * Reads and probes the disks of PostgreSQL and the agent through a helper process, so that a hung disk cannot block the
 * agent.
 */
export class Disks {
  readonly walRoom: WalRoomWatch;
  readonly #options: PostgresOptions;
  readonly #state: () => DisksState;
  readonly #helper: DiskHelper | undefined;
  readonly #watch: StorageWatch | undefined;
  readonly #reserve: ReserveKeeper;
  #noted: DisksState | undefined;

  constructor(options: PostgresOptions, state: () => DisksState, onChange: (what: string) => void) {
    const { diskProgram, clock } = options;
    this.#options = options;
    this.#state = state;
    this.#reserve = new ReserveKeeper(options);
    this.walRoom = new WalRoomWatch(options);
    this.#helper = diskProgram === undefined ? undefined : new DiskHelper(diskProgram, clock);
    this.#watch = this.#helper && new StorageWatch(this.#helper, clock, () => this.#watched(), onChange);
  }

  /** Returns undefined if the helper is not running. Waits for as long as the disk does. */
  look(): Promise<DirectoryFacts | undefined> {
    const { dataDir, stateDir } = this.#options;
    return this.#helper?.look(dataDir, stateDir) ?? look(dataDir, stateDir);
  }

  /** Makes one small write. Returns undefined if the helper is not running. */
  write(dir: string): Promise<WriteProbe | undefined> {
    return this.#helper?.write(dir) ?? Promise.resolve(undefined);
  }

  /** Call it with each observation, so that a new directory is probed at once. */
  note(state: DisksState, sql: Seen<SqlStatus>): void {
    const before = this.#noted;
    this.#noted = state;
    if (before?.runs !== state.runs || before.data !== state.data || before.logs !== state.logs) this.#watch?.tick();
    const volumes = state.runs ? known(this.health()) : undefined;
    this.#reserve.note(volumes?.find(({ use }) => use === 'data'));
    // The last measurement stays while a busy server does not answer.
    if (sql.kind !== 'seen' || volumes === undefined) return;
    const hasFeeds = sql.value.slots.some(({ confirmedFlushLsn }) => confirmedFlushLsn !== undefined);
    this.walRoom.note(hasFeeds ? volumes.find(({ use }) => use === 'wal') : undefined);
  }

  health(): Seen<readonly VolumeHealth[]> {
    return this.#watch?.health() ?? unknown('disk monitoring is disabled');
  }

  close(): void {
    this.#reserve.close();
    this.#watch?.close();
    this.#helper?.close();
  }

  #watched(): readonly Watched[] {
    const { dataDir, stateDir } = this.#options;
    const { runs, data, logs } = this.#state();
    const state: Watched = { use: 'state', path: stateDir, isOptional: true };
    // A directory without a cluster must stay empty, so it is not probed. One that vanishes under a running server is a
    // fault.
    if (!runs && data !== 'cluster') return [state];
    const own: readonly Watched[] = [
      { use: 'data', path: dataDir, isOptional: !runs },
      { use: 'wal', path: join(dataDir, 'pg_wal'), isOptional: !runs },
      state,
    ];
    if (logs === undefined) return own;
    return [...own, { use: 'log', path: isAbsolute(logs) ? logs : join(dataDir, logs), isOptional: true }];
  }
}
