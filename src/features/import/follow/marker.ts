// Tells when the subscription has applied all that the source has committed. The marker is an empty commit: a table for it would
// become part of the source's publications FOR ALL TABLES, and stop their subscribers.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import type { Copy } from '../copy/tables.ts';
import { asSuperuser } from '../target.ts';

export const CATCH_UP_MS = 60_000;
const PROMPT_MS = 1_000;

/** A function call that makes its transaction write WAL. Only such a transaction waits for a flush when it commits. */
export const WRITE_WAL = "pg_logical_emit_message(true, 'kornak_import', '')";

/** The worker handles one message at a time, in commit order. So once it has received a later position, it has applied this one. */
const HAS_PASSED =
  'select from pg_stat_subscription where subname = $1 and relid is null and received_lsn > $2::pg_lsn';

/**
 * Returns a position after every earlier commit, and flushes the WAL beyond it, because only flushed WAL is decoded. The message is
 * rolled back, so no change feed receives it.
 */
export async function writeMarker(source: Query): Promise<string> {
  const { lsn } = await selectRow<{ lsn: string }>(source, 'select pg_current_wal_insert_lsn() as lsn');
  await source(`BEGIN; SAVEPOINT marker; select ${WRITE_WAL}; ROLLBACK TO marker; COMMIT`);
  return lsn;
}

/** Writes a marker at the source, and returns whether it arrived within a second. */
export async function passMarker({ loader, deadline }: Copy, source: Query, here: Query): Promise<boolean> {
  const lsn = await writeMarker(source);
  const hasArrived = async (): Promise<true | undefined> =>
    (await here(HAS_PASSED, [loader.name, lsn])).length > 0 || undefined;
  return (await poll(hasArrived, 5, atMost(deadline, PROMPT_MS))) === true;
}

/** Waits until a new marker arrives within a second. Throws Refusal if none does. */
export function catchUp(copy: Copy, source: Query, limitMs = CATCH_UP_MS): Promise<void> {
  const { loader, deadline } = copy;
  copy.progress({ phase: 'catching up with the source' });
  return asSuperuser(copy, async (here) => {
    const refusal = (reason: string) => new Refusal(IMPORT_ERRORS.notCaughtUp({ database: loader.database, reason }));
    if (!(await poll(async () => (await passMarker(copy, source, here)) || undefined, 0, atMost(deadline, limitMs))))
      throw refusal(`it was still more than a second behind after ${limitMs / 1000} s`);
    // A subscription that is ahead of its source passes every marker, and skips every change.
    const [worker] = await here('select max(received_lsn) as lsn from pg_stat_subscription where subname = $1', [
      loader.name,
    ]);
    if ((await source('select where $1::pg_lsn > pg_current_wal_insert_lsn()', [worker?.['lsn']])).length > 0)
      throw refusal('the source has lost WAL that was imported, so the import must be aborted');
  });
}
