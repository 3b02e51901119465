// A promotion ends at the first record that replay cannot read, however much WAL the standby has received and acknowledged.
import { join } from 'node:path';
import type { StandbyStatus } from '../../../core/model/local-postgres.ts';
import { hasReceivedRecord } from '../../access/formats/wal-segments.ts';

type Replay = Pick<StandbyStatus, 'timeline' | 'receivedLsn' | 'replayedLsn' | 'replayStall'>;

interface Startup {
  readonly pid: number;
  readonly waitsFor: string | undefined;
}

/** The startup process sleeps here after every source of WAL has failed. */
const RETRY_WAIT = 'RecoveryRetrieveRetryInterval';

/** Needs no upstream, so it also works during an election. */
export class UnreadableWal {
  readonly #walDir: string;
  /** Remembered, because the startup process leaves its wait for each retry, and restore_command can be slow. */
  #foundAt: string | undefined;

  constructor(dataDir: string) {
    this.#walDir = join(dataDir, 'pg_wal');
  }

  /** Replay can also sleep before it has tried the last WAL of a receiver that exited. `wake` ends that sleep, and so the finding. */
  async check(replay: Replay, startup: Startup | undefined, wake: () => void): Promise<boolean> {
    const { timeline, receivedLsn, replayedLsn, replayStall } = replay;
    const place = `${startup?.pid} ${timeline} ${replayedLsn}`;
    const hasReadRecord = replayStall === 'blocked' || replayStall === 'delayed';
    if (this.#foundAt === place && !hasReadRecord) return true;
    this.#foundAt = undefined;
    if (startup?.waitsFor !== RETRY_WAIT) return false;
    if ((await hasReceivedRecord(this.#walDir, replayedLsn, { timeline, lsn: receivedLsn })) !== true) return false;
    this.#foundAt = place;
    wake();
    return true;
  }
}
