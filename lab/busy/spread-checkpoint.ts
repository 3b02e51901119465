// Starts the kind of checkpoint that checkpoint_timeout starts, without waiting for the timeout.
import { DatabaseError } from 'pg';
import { until } from '../../src/local/wait.ts';
import type { Row } from '../../src/local/writer/session.ts';

/** Runs SQL as a superuser, on a new connection to a primary. */
type RunSql = (text: string) => Promise<readonly Row[]>;

const QUERY_CANCELED = '57014';
/** One row fills a page. The checkpointer sleeps 100 ms after each, so these keep it busy for 100 s. */
const DIRTY_PAGES = `set synchronous_commit = local;
  create table if not exists checkpoint_ballast (filler char(500)) with (fillfactor = 10);
  insert into checkpoint_ballast select '' from generate_series(1, 1000)`;
/** PostgreSQL 13 has no wait event for the sleep. */
const IS_SPREADING = `select from pg_stat_activity where backend_type = 'checkpointer'
  and coalesce(wait_event = 'CheckpointWriteDelay', current_setting('server_version_num')::int < 140000)`;

/** If a spread checkpoint is already running, the new one follows it. */
export async function startSpreadCheckpoint(sql: RunSql): Promise<void> {
  const [row] = await sql("select to_regproc('pg_backup_start') is null as old");
  const start = row?.['old'] === true ? "pg_start_backup('spread', false, false)" : "pg_backup_start('spread', false)";
  await until('the primary is in a spread checkpoint', async () => {
    await sql(DIRTY_PAGES);
    // The timeout ends the backup. The checkpointer keeps the request.
    await sql(`set statement_timeout = 500; select ${start}`).catch((error: unknown) => {
      if (!(error instanceof DatabaseError) || error.code !== QUERY_CANCELED) throw error;
    });
    return isInSpreadCheckpoint(sql);
  });
}

export async function isInSpreadCheckpoint(sql: RunSql): Promise<boolean> {
  return (await sql(IS_SPREADING)).length > 0;
}
