// Uses up most of the current WAL segment before a planned stop. With archiving, a shutdown pads the rest of it, and clients wait
// until first the primary and then its standbys have written that.
import { setTimeout as sleep } from 'node:timers/promises';
import { PROBE_NAME } from '../../config/features/probe.ts';
import type { LocalMember } from '../feature.ts';
import { selectRow } from '../query.ts';

const SQL_MS = 30_000;
/** Small and paced, so that no commit waits for much of it. */
const PIECE = { bytes: 2 ** 17, pauseMs: 5 };
const PIECES_MAX = 512;
const SAMPLE_MS = 200;
/** The room that is left for the application's own WAL until the stop. Without it, the shutdown would pad a whole new segment. */
const MARGIN = { bytes: 2 ** 20, ms: 5_000 };

const APPLIES = `select from pg_database where datname = '${PROBE_NAME}' and current_setting('archive_mode') <> 'off'`;
const POSITION = `select pg_current_wal_insert_lsn() - '0/0' as lsn, pg_size_bytes(current_setting('wal_segment_size')) as size`;
/** Logical decoding delivers a message only in its own database, so no change feed sees these. */
const FILL = `select pg_logical_emit_message(true, 'kornak', repeat(' ', ${PIECE.bytes}))`;

export async function fillSegment(member: Pick<LocalMember, 'sql'>, signal: AbortSignal): Promise<void> {
  const options = { timeoutMs: SQL_MS, signal };
  if ((await member.sql(options, (query) => query(APPLIES))).length === 0) return;
  await member.sql({ ...options, database: PROBE_NAME }, async (query) => {
    const position = () => selectRow<{ readonly lsn: number; readonly size: number }>(query, POSITION);
    await query('set synchronous_commit = local');
    const before = await position();
    await sleep(SAMPLE_MS);
    const { lsn, size } = await position();
    const target = lsn - (lsn % size) + size - MARGIN.bytes - ((lsn - before.lsn) * MARGIN.ms) / SAMPLE_MS;
    for (let pieces = 0; pieces < PIECES_MAX && (await position()).lsn < target; pieces += 1) {
      await query(FILL);
      await sleep(PIECE.pauseMs);
    }
  });
}
