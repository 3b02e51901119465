// Finds a standby whose primary went backwards on the same timeline, as after a crash recovery that the agent did not check.
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { LocalPostgres, StandbyStatus } from '../../../core/model/local-postgres.ts';
import type { ServerTrouble } from '../../../core/model/healing.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import { known } from '../../../core/model/seen.ts';
import { lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { exists, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { replicationPlace } from '../../access/sql/sql-places.ts';
import { leaderLineOf } from '../../access/wal/upstream-line.ts';
import { isInsideRecord } from '../../access/wal/readable-wal.ts';
import { roundDown, segmentSize } from '../../access/formats/wal-segments.ts';
import { waldumpOf } from '../../access/wal/waldump.ts';
import type { Installation } from '../../access/programs/installation.ts';
import type { Binaries } from '../../access/programs/binaries.ts';

/** In the data directory, so that it is set aside with the data that it describes. */
const MARKER = 'kornak.ahead';
const FORMAT = 'ahead-v1';
const CHECK_MS = 5_000;
const PAUSE_MS = 1_000;

type Observed = Pick<LocalPostgres, 'data' | 'sql'>;

export class AheadWatch {
  readonly #options: PostgresOptions;
  readonly #marker: string;
  readonly #installation: Installation;
  readonly #onFound: (what: string) => void;
  #isAhead: boolean | undefined;
  #dueMs = 0;
  /** The status for which the local WAL was last examined. */
  #examined: StandbyStatus | undefined;
  #waiting: { readonly lsn: bigint; readonly sinceMs: number } | undefined;

  constructor(options: PostgresOptions, installation: Installation, onFound: (what: string) => void) {
    this.#options = options;
    this.#marker = join(options.dataDir, MARKER);
    this.#installation = installation;
    this.#onFound = onFound;
  }

  get isAhead(): boolean {
    return this.#isAhead === true;
  }

  /** Reads the marker when the agent starts, and while the data directory can be replaced. */
  async load(isRunning: boolean): Promise<void> {
    if (this.#isAhead === undefined || (this.#isAhead && !isRunning)) this.#isAhead = await exists(this.#marker);
  }

  /** The data was replaced, or an operator has made it the cluster's history. */
  async clear(): Promise<void> {
    await removeFile(this.#marker);
    this.#isAhead = false;
  }

  /** Checks in the background. Returns `trouble`, but withholds damage until it is examined, because its repair is a restart. */
  consider({ data, sql }: Observed, trouble: ServerTrouble | undefined): ServerTrouble | undefined {
    const status = known(sql);
    if (status === undefined || data.kind !== 'cluster') return trouble;
    if (status.kind === 'primary') {
      if (this.isAhead) void this.#run(() => this.clear());
      return trouble;
    }
    return this.#considerStandby(status, data.control.systemId, trouble);
  }

  #considerStandby(
    status: StandbyStatus,
    systemId: string,
    trouble: ServerTrouble | undefined,
  ): ServerTrouble | undefined {
    const isDamaged = trouble?.kind === 'walDamaged';
    const isUnexamined = (this.#isStuck(status) || isDamaged) && !isSamePlace(this.#examined, status);
    if (!this.isAhead && (isUnexamined || seemsAhead(status, trouble)))
      void this.#run(() => this.#check(status, systemId, isUnexamined));
    return isDamaged && this.#examined?.replayedLsn !== status.replayedLsn ? undefined : trouble;
  }

  /** Replay has stayed before received WAL without a known reason. Whatever it reads there may look like a partly received record. */
  #isStuck({ replayedLsn, receivedLsn, replayStall, upstream }: StandbyStatus): boolean {
    const nowMs = this.#options.clock.bootMs();
    if (replayedLsn >= receivedLsn || replayStall !== undefined || upstream === undefined) this.#waiting = undefined;
    else if (this.#waiting?.lsn !== replayedLsn) this.#waiting = { lsn: replayedLsn, sinceMs: nowMs };
    return nowMs - (this.#waiting?.sinceMs ?? nowMs) >= PAUSE_MS;
  }

  async #run(work: () => Promise<void>): Promise<void> {
    const { clock } = this.#options;
    if (clock.bootMs() < this.#dueMs) return;
    this.#dueMs = Infinity;
    await work().catch((error: unknown) => this.#warn(error));
    this.#dueMs = clock.bootMs() + PAUSE_MS;
  }

  #warn(error: unknown): void {
    this.#options.note?.(`could not compare the WAL with the primary's: ${reasonOf(error)}`, 'WARNING');
  }

  async #check(standby: StandbyStatus, systemId: string, readsWal: boolean): Promise<void> {
    const options = this.#options;
    const deadline = deadlineIn(options.clock, CHECK_MS);
    try {
      const isOverwritten =
        readsWal &&
        (await wasOverwritten(options, this.#installation.known, standby, deadline).catch((error: unknown) =>
          this.#warn(error),
        ));
      this.#isAhead = isOverwritten === true || (await isPrimaryBehind(options, standby, systemId, deadline));
    } finally {
      if (readsWal) this.#examined = standby;
    }
    if (!this.#isAhead) return;
    this.#onFound('the primary is behind this standby');
    const text = `${FORMAT} ${standby.timeline} ${lsnToText(standby.replayedLsn)}\n`;
    await writeFileIfChanged({ path: this.#marker, mode: 0o600, owner: options.runAs }, text);
  }
}

function isSamePlace(before: StandbyStatus | undefined, now: StandbyStatus): boolean {
  return before?.replayedLsn === now.replayedLsn && before.receivedLsn === now.receivedLsn;
}

/** Not a proof: a sender that has just started also reports a low position. */
function seemsAhead({ receiver, replayedLsn }: StandbyStatus, trouble: ServerTrouble | undefined): boolean {
  return trouble?.kind === 'ahead' || (receiver?.latestEndLsn ?? replayedLsn) < replayedLsn;
}

/** The primary is asked after the standby was, so it can be behind only if it went backwards. An unreachable one proves nothing. */
async function isPrimaryBehind(
  options: PostgresOptions,
  standby: StandbyStatus,
  systemId: string,
  deadline: Deadline,
): Promise<boolean> {
  const { upstream, timeline, replayedLsn } = standby;
  const segmentBytes = await segmentSize(join(options.dataDir, 'pg_wal'));
  if (upstream === undefined || segmentBytes === undefined) return false;
  // Replaying a WAL switch skips to the end of the segment, possibly before the primary has flushed the padding.
  const flushed = replayedLsn % segmentBytes === 0n ? replayedLsn - segmentBytes : replayedLsn;
  const line = await withConnection(replicationPlace(options, upstream), 'diagnosis', deadline, async (connection) =>
    (await connection.isStandby(deadline)) ? undefined : leaderLineOf(connection, deadline),
  ).catch(() => undefined);
  return line?.systemId === systemId && line.timeline === timeline && (lsnFromText(line.position) ?? flushed) < flushed;
}

/**
 * A standby that reconnects receives its current segment again from the start. If a valid record now spans the position at which
 * replay ended a record, the primary has written different WAL there. Damage cannot produce a valid record.
 */
async function wasOverwritten(
  options: PostgresOptions,
  binaries: Binaries | undefined,
  { timeline, replayedLsn }: StandbyStatus,
  deadline: Deadline,
): Promise<boolean> {
  const { dataDir } = options;
  const segmentBytes = await segmentSize(join(dataDir, 'pg_wal'));
  if (segmentBytes === undefined || binaries === undefined) return false;
  const from = roundDown(replayedLsn, segmentBytes);
  const scan = { dataDir, segmentBytes, timeline, from, until: lsn(from + 2n * segmentBytes) };
  return isInsideRecord(waldumpOf({ options, binaries, deadline }), scan, replayedLsn);
}
