// What the running primary says about its databases.
import type { Instance } from '../../copies/instance.ts';
import { librariesIn } from '../../copies/server-settings.ts';
import type { UpgradingMember } from '../journal.ts';
import { readReplication, type Replication } from '../data/replication.ts';
import type { Template } from '../protocol.ts';
import { type TextFacts, textFactsSql } from './text-support.ts';
import { JOBS } from '../data/pg-upgrade.ts';
import { DATABASES } from '../../../postgres/jobs/collations/reindex.ts';

export interface Subscription {
  readonly name: string;
  readonly database: string;
}

export interface Facts extends Replication {
  readonly template: Template;
  /** pg_upgrade logs in as the role that created the cluster. This statement allows that, if it is needed. */
  readonly installUserFix?: string | null;
  readonly text: readonly TextFacts[];
  readonly subscriptions: readonly Subscription[];
  readonly extensions: readonly string[];
  readonly libraries: readonly string[];
  /** Tables with OIDs in the range of the system's, whose files pg_upgrade does not carry over. */
  readonly earlyTables: readonly string[];
  readonly largeObjects: readonly { readonly database: string; readonly count: number }[];
  /** The size of the catalogs, which the new directory cannot share with the old one. */
  readonly catalogBytes: number;
  /** The most relations that a dump of one database locks, and how many locks the running server has room for. */
  readonly locksNeeded: number;
  readonly lockCapacity: number;
  /** Some sessions ignore the privileges of large objects. */
  readonly hasOpenLargeObjects: boolean;
  readonly activeOrigins: number;
  readonly maxSlots: number;
  readonly isArchiving: boolean;
  readonly isArchiverFailing: boolean;
  /** Standbys and other WAL receivers, by application name. */
  readonly standbys: readonly string[];
}

const SQL_MS = 120_000;

export const SUBSCRIPTIONS = `SELECT quote_ident(subname) AS name, datname AS database FROM pg_subscription JOIN pg_database d ON d.oid = subdbid`;

const SERVER = `SELECT
  json_build_object('superuser', (SELECT rolname FROM pg_roles WHERE oid = 10), 'encoding', pg_encoding_to_char(encoding),
    'collate', datcollate, 'ctype', datctype, 'has_checksums', current_setting('data_checksums') = 'on',
    'has_group_access', current_setting('data_directory_mode') = '0750',
    'segment_mb', pg_size_bytes(current_setting('wal_segment_size')) >> 20) AS template,
  (SELECT coalesce(json_agg(s), '[]') FROM (${SUBSCRIPTIONS}) s) AS subscriptions,
  (SELECT format('ALTER ROLE %I SUPERUSER LOGIN', rolname) FROM pg_roles WHERE oid = 10 AND NOT (rolsuper AND rolcanlogin)) AS "installUserFix",
  ARRAY(SELECT option_value FROM pg_db_role_setting, pg_options_to_table(setconfig) WHERE option_name = 'session_preload_libraries') AS libraries,
  (SELECT count(*)::int FROM pg_replication_origin) AS "activeOrigins",
  current_setting('lo_compat_privileges')::bool OR EXISTS (SELECT FROM pg_db_role_setting, pg_options_to_table(setconfig)
    WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
      AND CASE WHEN option_name = 'lo_compat_privileges' THEN option_value::bool END) AS "hasOpenLargeObjects",
  current_setting('max_locks_per_transaction')::float8 * current_setting('max_connections')::int AS "lockCapacity",
  current_setting('max_replication_slots')::int AS "maxSlots",
  current_setting('archive_mode') <> 'off' AS "isArchiving",
  (SELECT coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false) FROM pg_stat_archiver) AS "isArchiverFailing",
  ARRAY(SELECT application_name FROM pg_stat_activity WHERE backend_type = 'walsender' AND datid IS NULL) AS standbys
FROM pg_database WHERE datname = 'template0'`;

const DATABASE = `SELECT ARRAY(SELECT extname::text FROM pg_extension) AS extensions,
  ARRAY(SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL AND oid >= 16384) AS libraries,
  ARRAY(SELECT format('%I.%s', current_database(), oid::regclass) FROM pg_class WHERE oid < 16384 AND relkind IN ('r', 'm')
    AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema') LIMIT 20) AS "earlyTables",
  (SELECT count(*)::int FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'S', 'v', 'm', 'f')) AS relations,
  (SELECT count(*)::float8 FROM pg_largeobject_metadata) AS count,
  (SELECT sum(pg_total_relation_size(oid))::float8 FROM pg_class WHERE relkind = 'r' AND oid < 16384 AND relname <> 'pg_largeobject') AS bytes`;

interface DatabaseRow extends Pick<Facts, 'extensions' | 'libraries' | 'earlyTables'> {
  readonly count: number;
  readonly relations: number;
  readonly bytes: number;
}

export async function readFacts(local: Instance): Promise<Facts> {
  const server = await local.member.sql({ timeoutMs: SQL_MS, signal: local.signal }, async (query) => ({
    ...((await query(SERVER))[0] as unknown as Facts),
    ...(await readReplication(query)),
  }));
  const rows = await inEachDatabase<DatabaseRow>(local, DATABASE);
  const plugins = server.slots.flatMap(({ plugin }) => plugin ?? []);
  const largest = rows
    .map(({ relations }) => relations)
    .toSorted((a, b) => b - a)
    .slice(0, JOBS);
  return {
    ...server,
    template: { ...server.template, locked_relations: largest.reduce((sum, count) => sum + count, 0) },
    locksNeeded: largest[0] ?? 0,
    text: await inEachDatabase<TextFacts>(local, textFactsSql(local.binaries.majorVersion)),
    extensions: [...new Set(rows.flatMap(({ extensions }) => extensions))],
    libraries: [
      ...new Set([...rows.flatMap(({ libraries }) => libraries), ...plugins, ...server.libraries.flatMap(librariesIn)]),
    ],
    earlyTables: rows.flatMap(({ earlyTables }) => earlyTables),
    largeObjects: rows.filter(({ count }) => count > 0),
    catalogBytes: rows.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** The caller states the type of the rows. */
export async function inEachDatabase<Row>(
  { member, signal }: UpgradingMember,
  statement: string,
): Promise<readonly (Row & { readonly database: string })[]> {
  const options = { timeoutMs: SQL_MS, signal };
  const databases = await member.sql(options, (query) => query(DATABASES));
  const rows: (Row & { database: string })[] = [];
  for (const database of databases.map(({ datname }) => String(datname)))
    for (const row of await member.sql({ ...options, database }, (query) => query(statement)))
      rows.push({ ...(row as Row), database });
  return rows;
}
