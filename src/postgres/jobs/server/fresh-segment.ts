// Starts a new WAL segment before a switchover. The next synchronous standby streams the last segment from its beginning, once for
// each timeline, and the new primary's first commit waits for that.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import type { JobContext } from '../context/job-context.ts';

const WAIT_MS = 3_000;
const POLL_MS = 25;

/**
 * The standbys receive the unused rest of the segment too, so a switch does not pay if that rest is large. With archiving, the
 * shutdown switches by itself.
 */
const SWITCH = `SELECT pg_switch_wal() FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())
  WHERE current_setting('archive_mode') = 'off' AND file_offset > 2 * 2 ^ 20
    AND pg_size_bytes(current_setting('wal_segment_size')) - file_offset < 14 * 2 ^ 20`;

/** Waits briefly until the standbys have the old segment. A failure only makes the switchover slower. */
export async function startFreshSegment(context: JobContext, postmaster: PostmasterId): Promise<void> {
  const sql = context.reader.sql(postmaster);
  const query = (text: string) => sql.query(text, atMost(context.deadline, WAIT_MS));
  try {
    if ((await query(SWITCH)).length === 0) return;
    const end = await context.reader.flushLsn(postmaster, atMost(context.deadline, WAIT_MS));
    if (end === undefined) return;
    const behind = `SELECT pid FROM pg_stat_replication WHERE state = 'streaming' AND write_lsn < '${lsnToText(end)}'`;
    await poll(async () => (await query(behind)).length === 0 || undefined, POLL_MS, atMost(context.deadline, WAIT_MS));
  } catch (error) {
    context.options.note?.(`could not start a new WAL segment before the shutdown: ${reasonOf(error)}`);
  }
}
