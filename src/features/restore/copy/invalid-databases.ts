// Finds the databases that a recovered copy has only in name. DROP DATABASE marks a database invalid and deletes its files before
// its commit, and recovery to a time or a transaction stops only at a commit.
import { join } from 'node:path';
import { lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import { postgresProgram, runAsPostgres } from '../../copies/instance.ts';

interface InvalidDatabase {
  readonly name: string;
  /** The place of its row in pg_database, such as `(0,4)`. */
  readonly ctid: string;
}

const INVALID = `SELECT json_agg(json_build_object('name', datname, 'ctid', ctid) ORDER BY datname) AS databases,
  pg_relation_filenode('pg_database')::text AS filenode, pg_last_wal_replay_lsn()::text AS replayed
  FROM pg_database WHERE datconnlimit = -2`;
const GLOBAL_TABLESPACE = 1664;
/** The search for the mark reads at most this much WAL before the end of recovery. */
const SEARCH = { bytes: 2n ** 30n, ms: 60_000 };

/** One note for each invalid database. The server must still be in recovery. */
export async function invalidDatabaseNotes(server: CopyServer): Promise<readonly string[]> {
  const { databases, filenode, replayed } = await server.sql(INVALID);
  if (!Array.isArray(databases)) return [];
  const records = await latestCatalogRecords(server, String(filenode), String(replayed));
  return databases.map(({ name, ctid }: InvalidDatabase) => {
    const mark = lastMarkIn(records, ctid);
    const remedy =
      mark === undefined
        ? 'To get it back, restore to an earlier target, with at least one commit between that target and the DROP. If it was meant to be dropped, drop it again.'
        : `To get it back, restore with the target "--to-lsn ${mark} --exclusive".`;
    return `Database "${name}" is invalid in this data and cannot be used, because a DROP DATABASE had begun. ${remedy}`;
  });
}

/**
 * pg_waldump's lines about pg_database since the last restartpoint. They are missing if pg_waldump fails, as it does before
 * PostgreSQL 15 for lack of --relation. The note then names no target.
 */
async function latestCatalogRecords(server: CopyServer, filenode: string, replayed: string): Promise<string> {
  const { redoLsn, checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
  const earliest = (lsnFromText(replayed) ?? 0n) - SEARCH.bytes;
  const args = [
    `--path=${join(server.dir, 'pg_wal')}`,
    `--timeline=${Math.max(checkpointTimeline, minRecoveryEndTimeline)}`,
    `--start=${lsnToText(earliest > redoLsn ? lsn(earliest) : redoLsn)}`,
    `--end=${replayed}`,
    `--relation=${GLOBAL_TABLESPACE}/0/${filenode}`,
  ];
  const program = postgresProgram(server.local, 'pg_waldump');
  const result = await runAsPostgres(server.local, { program, args, env: { LC_ALL: 'C' } }, SEARCH.ms);
  return result.kind === 'exited' && result.code === 0 ? result.stdout : '';
}

/** The position of the last change in place of that row. Nothing changes the row in place after the mark. */
function lastMarkIn(records: string, ctid: string): string | undefined {
  const changes = [...records.matchAll(/lsn: (\S+), prev \S+, desc: INPLACE off:? (\d+)\b.* blk (\d+)/g)];
  return changes.findLast(([, , offset, block]) => `(${block},${offset})` === ctid)?.[1];
}
