// Finds the libraries that new sessions cannot load after an update has replaced the files of a running PostgreSQL.
import { escapeLiteral } from 'pg';
import { orAfter } from '../../../client/time-limits.ts';
import { DATABASE_NAMES, LIBRARIES } from '../../../postgres/observe/fitness/compatibility-queries.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { LocalMember, Query } from '../../feature.ts';

type Server = Pick<LocalMember, 'sql'>;

/** PostgreSQL's error for each library. Undefined if that is not known. */
type LibraryErrors = readonly string[] | undefined;

/** Selects the libraries that belong to no extension: for text search, JIT, replication and logical decoding. */
const SERVER_LIBRARIES = `
  select 'dict_snowball' as file
  union select current_setting('jit_provider') where current_setting('jit')::bool
  union select 'libpqwalreceiver' where pg_is_in_recovery() or exists (select from pg_subscription where subenabled)
  union select plugin::text from pg_replication_slots where plugin is not null`;

const SQL_MS = 5_000;
const SCAN_MS = 60_000;
const ANSWER_MS = 2_000;
/** A scan takes a connection to each database, and each failure adds a line to the server's log. */
const REST_MS = 60_000;
const REST_FACTOR = 50;

const scans = new WeakMap<Server, { result: Promise<LibraryErrors>; last: LibraryErrors; dueMs: number }>();

/** Costs nothing unless the server is outdated. Never rejects. */
export async function libraryErrors(server: Server, isOutdated: boolean): Promise<LibraryErrors> {
  if (!isOutdated) {
    scans.delete(server);
    return [];
  }
  const startMs = performance.now();
  const scan = scans.get(server) ?? { result: Promise.resolve(undefined), last: undefined, dueMs: 0 };
  scans.set(server, scan);
  if (startMs >= scan.dueMs) {
    scan.dueMs = Infinity;
    scan.result = loadLibraries(server).then((errors) => {
      scan.dueMs = startMs + Math.max(REST_MS, REST_FACTOR * (performance.now() - startMs));
      scan.last = errors;
      return errors;
    });
  }
  return orAfter(scan.result, ANSWER_MS, scan.last);
}

/** Loads only what the applications' sessions would, and stops after the first database with a failure. */
async function loadLibraries(server: Server): Promise<LibraryErrors> {
  const tried = new Set<string>();
  const errors = new Set<string>();
  const endMs = performance.now() + SCAN_MS;
  const state = { isComplete: true };
  const load = async (query: Query, select: string): Promise<void> => {
    for (const file of (await query(select)).map((row) => String(row['file']))) {
      if (tried.has(file)) continue;
      tried.add(file);
      await query(`load ${escapeLiteral(file)}`).catch((error: unknown) => {
        if (isLoadFailure(error)) errors.add(error.message);
        // Other refusals have nothing to do with the update: a library may be absent, or may need to be preloaded.
        else if (!(error instanceof SqlFailure) || error.code === undefined) throw error;
      });
    }
  };
  // With session_preload_libraries, the login itself fails.
  const failed = (error: unknown): undefined => {
    if (isLoadFailure(error)) errors.add(error.message);
    else state.isComplete = false;
  };
  const databases = await server
    .sql({ timeoutMs: SQL_MS }, async (query) => {
      for (const select of [LIBRARIES, SERVER_LIBRARIES]) await load(query, select);
      return query(DATABASE_NAMES);
    })
    .catch(failed);
  for (const { datname } of databases ?? []) {
    if (errors.size > 0) break;
    if (performance.now() > endMs) return undefined;
    await server.sql({ timeoutMs: SQL_MS, database: String(datname) }, (query) => load(query, LIBRARIES)).catch(failed);
  }
  return errors.size > 0 || state.isComplete ? [...errors] : undefined;
}

/** The loader's errors have no SQLSTATE of their own. In every language, they name the file with its suffix. */
function isLoadFailure(error: unknown): error is SqlFailure {
  return error instanceof SqlFailure && /\/[^/\s]+\.so\b/.test(error.message);
}
