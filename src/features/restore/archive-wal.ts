// Makes the newest WAL of a running primary available to a restore.
import { join } from 'node:path';
import { poll } from '../../system/deadline.ts';
import { exists } from '../../system/write-file.ts';
import { deadlineFor, type Instance } from '../copies/instance.ts';

const WAIT_MS = 20_000;
const POLL_MS = 50;
const FAILURES = 'SELECT failed_count FROM pg_stat_archiver';

/** Returns whether the current segment has been archived. Recovery finds a target time only by a later commit, so one is added. */
export function archiveCurrentWal(local: Instance): Promise<boolean> {
  return local.member.sql({ timeoutMs: WAIT_MS + 5_000, signal: local.signal }, async (query) => {
    const failures = async (): Promise<number> => Number((await query(FAILURES))[0]?.['failed_count']);
    const before = await failures();
    await query('SET synchronous_commit = local');
    await query('SELECT txid_current()');
    const [{ file, mode } = {}] = await query(
      "SELECT pg_walfile_name(pg_switch_wal() - 1) AS file, current_setting('archive_mode') AS mode",
    );
    if (mode === 'off') return false;
    const status = join(local.dataDir, 'pg_wal/archive_status', String(file));
    const look = async (): Promise<boolean | undefined> => {
      if (!(await exists(`${status}.ready`))) return true;
      // The first failure may be of an attempt that began earlier. The next one gives the segment to a repository that works.
      return (await failures()) < before + 2 ? undefined : false;
    };
    return (await poll(look, POLL_MS, deadlineFor(local, WAIT_MS))) === true;
  });
}
