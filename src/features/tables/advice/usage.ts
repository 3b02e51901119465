// Reads how this member's tables and indexes are used. Each member counts only its own queries.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { exists } from '../../../system/write-file.ts';
import type { LocalMember } from '../../feature.ts';
import { fromDisk } from '../../health/facts/from-disk.ts';
import { DATABASES_AT_ONCE, inDatabase, userDatabases } from '../../health/facts/user-databases.ts';
import { selectRow } from '../../query.ts';
import type { DatabaseUsage, MemberUsage, SpareIndex } from '../api.ts';
import { usageSql } from './usage-sql.ts';

type Server = Pick<LocalMember, 'sql' | 'dataDir' | 'status'>;

interface Row extends Omit<DatabaseUsage, 'indexes'> {
  readonly indexes: readonly (Omit<SpareIndex, 'unused_seconds'> & { readonly unused_file: string | null })[];
}

export const USAGE_MS = 9_000;

/** Reads every database, or only `wanted`. Throws KornakError. */
export async function readUsage(server: Server, member: string, wanted?: string): Promise<MemberUsage> {
  const endMs = performance.now() + USAGE_MS;
  const names = await userDatabases(server).catch((error: unknown) => {
    throw new KornakError(MONITOR_ERRORS.queryFailed({ member, detail: reasonOf(error) }), { cause: error });
  });
  if (wanted !== undefined && !names.includes(wanted))
    throw new KornakError(MONITOR_ERRORS.noSuchDatabase({ database: wanted, databases: names.join(', ') }));
  const results = await pLimit(DATABASES_AT_ONCE).map(wanted === undefined ? names : [wanted], (database) =>
    readDatabase(server, database, endMs).catch((error: unknown) => ({ database, reason: reasonOf(error) })),
  );
  const databases = results.filter((result) => 'indexes' in result);
  const skipped = results.filter((result) => 'reason' in result);
  return { member, is_primary: server.status()?.isPrimary === true, databases, skipped };
}

async function readDatabase(server: Server, database: string, endMs: number): Promise<DatabaseUsage> {
  const timeoutMs = endMs - performance.now();
  if (timeoutMs <= 0) throw new Error('the time ran out; ask for one database');
  const row = await inDatabase(server, { database, timeoutMs }, async (query) => {
    const [setting] = await query('show server_version_num');
    return selectRow<Row>(query, usageSql(Number(setting?.['server_version_num'])));
  });
  const indexes: SpareIndex[] = [];
  for (const { unused_file: file, ...index } of row.indexes) {
    const age = file === null ? null : await fileSeconds(join(server.dataDir, file));
    indexes.push({ ...index, unused_seconds: age === null ? null : Math.min(age, row.observed_seconds) });
  }
  return { ...row, indexes };
}

/**
 * The age of a file, or less if the file system does not record it. Null if it has just been removed. PostgreSQL does not know when
 * an index was created.
 */
async function fileSeconds(path: string): Promise<number | null> {
  const file = await fromDisk(`age ${path}`, async () => ((await exists(path)) ? stat(path) : null));
  if (file === null) return null;
  if (file === undefined) throw new Error(`could not read the age of ${path}`);
  return Math.max(0, Math.floor((Date.now() - (file.birthtimeMs || file.ctimeMs)) / 1000));
}
