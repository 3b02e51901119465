// Uses up most of the current WAL segment before a planned stop. With archiving, a shutdown pads the rest of it, and clients wait
// until first the primary and then its standbys have written that. Each piece waits until the standbys have the previous one, so
// that the filler neither counts as their lag nor keeps commits waiting on a slow link.
import { setTimeout as sleep } from 'node:timers/promises';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { durationText } from '../../core/model/units.ts';
import type { LocalMember, Query } from '../feature.ts';
import { selectRow, selectRows } from '../query.ts';

/** A link of 2 Mbit/s carries a segment of the default size in this time. */
const FILL_MS = 90_000;
/** How long the standbys may confirm nothing. */
const SILENCE_MS = 3_000;
const SQL_MS = FILL_MS + 30_000;
/** `delayMs` is how long a piece should occupy the slowest link or disk, because a commit may have to wait behind it. */
const PIECE = { minBytes: 2 ** 13, maxBytes: 2 ** 18, delayMs: 50 };
const FILL_BYTES_MAX = 2 ** 26;
const POLL_MS = 5;
const SAMPLE_MS = 200;
/** The room that is left for the application's own WAL until the stop. Without it, the shutdown would pad a whole new segment. */
const MARGIN = { bytes: 2 ** 19, ms: 5_000 };
/** An asynchronous standby that lacks more than this is not about to take over, so it does not set the pace. */
const FAR_BYTES = 2 ** 25;

const APPLIES = `select from pg_database where datname = '${PROBE_NAME}' and current_setting('archive_mode') <> 'off'`;
const POSITION = `select pg_current_wal_insert_lsn() - '0/0' as lsn, pg_current_wal_flush_lsn() - '0/0' as flushed,
  pg_size_bytes(current_setting('wal_segment_size')) as size`;
/** Other receivers, such as pg_receivewal or a subscriber, may confirm only every few seconds. */
const STANDBYS = `select pid from pg_stat_replication where sync_state in ('sync', 'quorum')
  or application_name = any($1) and replay_lsn is not null and pg_current_wal_flush_lsn() - flush_lsn < ${FAR_BYTES}`;
const CONFIRMED = `select application_name as name, flush_lsn - '0/0' as lsn from pg_stat_replication where pid = any($1) order by 2`;
/** Logical decoding delivers a message only in its own database, so no change feed sees these. */
const FILL = `select pg_logical_emit_message(true, 'kornak', repeat(' ', $1))`;

type Position = Readonly<Record<'lsn' | 'flushed' | 'size', number>>;

/** `members` are those that the change of leader may need. Returns when the standbys have the filler, and throws if it has to stop early. */
export async function fillSegment(
  member: Pick<LocalMember, 'sql'>,
  members: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const options = { timeoutMs: SQL_MS, signal };
  if ((await member.sql(options, (query) => query(APPLIES))).length === 0) return;
  await member.sql({ ...options, database: PROBE_NAME }, async (query) => {
    await query('set synchronous_commit = local');
    const before = await selectRow<Position>(query, POSITION);
    await sleep(SAMPLE_MS);
    const { lsn, size } = await selectRow<Position>(query, POSITION);
    const target = lsn - (lsn % size) + size - MARGIN.bytes - ((lsn - before.lsn) * MARGIN.ms) / SAMPLE_MS;
    if (lsn >= target) return;
    const senders = (await selectRows<{ readonly pid: number }>(query, STANDBYS, [members])).map(({ pid }) => pid);
    await fillTo(Math.min(target, lsn + FILL_BYTES_MAX), senders, query);
  });
}

async function fillTo(target: number, senders: readonly number[], query: Query): Promise<void> {
  const endMs = performance.now() + FILL_MS;
  let bytes = PIECE.minBytes;
  let roundTripMs = Infinity;
  for (let position = await selectRow<Position>(query, POSITION); position.lsn < target;) {
    const startMs = performance.now();
    if (startMs > endMs)
      throw new Error(`the slowest standby did not receive the filler within ${durationText(FILL_MS)}`);
    await query(FILL, [Math.min(bytes, Math.ceil(target - position.lsn))]);
    position = await selectRow<Position>(query, POSITION);
    await awaitStandbys(position.flushed, senders, query);
    const tookMs = performance.now() - startMs;
    // A distant standby's round trip delays no commit, so only the time beyond the quickest piece counts.
    roundTripMs = Math.min(roundTripMs, tookMs);
    const scaled = Math.round(bytes * Math.min(2, PIECE.delayMs / (tookMs - roundTripMs)));
    bytes = Math.max(PIECE.minBytes, Math.min(scaled, PIECE.maxBytes));
  }
}

/** Waits for as long as the slowest standby makes progress, within the session's time limit. */
async function awaitStandbys(lsn: number, senders: readonly number[], query: Query): Promise<void> {
  const startMs = performance.now();
  for (let last = { lsn: 0, atMs: startMs }; ;) {
    await sleep(POLL_MS + (performance.now() - startMs) / 20);
    const rows = await selectRows<{ readonly name: string; readonly lsn: number }>(query, CONFIRMED, [senders]);
    if (rows.length < senders.length) throw new Error('a standby has disconnected');
    const [slowest] = rows;
    if (slowest === undefined || slowest.lsn >= lsn) return;
    if (slowest.lsn > last.lsn) last = { lsn: slowest.lsn, atMs: performance.now() };
    else if (performance.now() - last.atMs > SILENCE_MS)
      throw new Error(`${slowest.name} has confirmed no WAL for ${durationText(SILENCE_MS)}`);
  }
}
