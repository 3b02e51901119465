// The state of each import, in a table that only superusers can read. Unlike a key in etcd, it changes in the same transaction as
// the database's name, and a failover or a restore cannot separate it from the data. The table exists only while it has rows.
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Query } from '../feature.ts';
import type { ImportRequest, ImportResult, ImportStatus } from './api.ts';
import type { RelationFinding } from './check/verdict.ts';
import { HAS_IMPORTS, RECORD_SCHEMA, TABLE } from './record-table.ts';
import type { Unfinished } from './load/unfinished.ts';
import type { Signature } from './source/signature.ts';
import type { Staging } from './staging/staging.ts';
import { asSuperuser, type Primary } from './target.ts';

/** `name` also names the subscription, and the slot and the publication at the source. */
export interface ImportRecord extends Staging {
  /** 3 for an import that follows its source, and 1 for a plain copy. See `currentForm` for the earlier meanings. */
  readonly version: 1 | 2 | 3;
  readonly phase: ImportStatus['phase'];
  /** It has the password only if the import follows the source. */
  readonly request: ImportRequest;
  readonly signature: Signature;
  /** The plain indexes that the first copy could not build. */
  readonly unfinished?: readonly Unfinished[];
  /** The timeline and the subscription's worker when the copy was last found equal to the source. */
  readonly comparedOn?: { readonly timeline: string; readonly workerStart: string } | undefined;
  /** The last comparison of the replicated tables after the first copy. */
  readonly comparison?:
    | { readonly endedAt: string; readonly durationMs: number; readonly findings: readonly RelationFinding[] }
    | undefined;
  /** A finish has applied the last change of the read-only source, and may have stopped that worker. */
  readonly hasLastChange?: boolean | undefined;
  /** Set while the source may be read-only because of us: the statements that revert that, and restore its grants. */
  readonly undoReadOnly?: string | undefined;
  /** The same statements, one by one. */
  readonly undoSteps?: readonly string[] | undefined;
  /** What the finish took from the source: its WAL up to `lsn`, and these checksums of the unpublished tables. */
  readonly taken?: {
    readonly lsn: string;
    readonly checksums: Readonly<Record<string, string>>;
    /** Whether the finish had time to verify that nothing was written after `lsn`. */
    readonly isChecked: boolean;
    /** The rows ever written to each table, by the source's statistics. */
    readonly counters?: Readonly<Record<string, number>>;
    readonly compared?: ImportResult['compared'];
    readonly logins?: ImportResult['source_logins'];
  };
}

/** The first key of the advisory locks, here and at the source. */
export const LOCK_CLASS = 0x6b_6e_69_6d;

export async function readRecords(query: Query): Promise<readonly ImportRecord[]> {
  if ((await query(`select where ${HAS_IMPORTS}`)).length === 0) return [];
  const records = (await query(`select record from ${TABLE} order by database`)).map(
    ({ record }) => record as ImportRecord,
  );
  const newer = records.find(({ version }) => version > 3);
  if (newer !== undefined) throw wrongPhase(newer.database, 'was started by a newer version of Kornak');
  return records.map(currentForm);
}

/**
 * What earlier releases stored:
 * - Kornak 0.6 followed with version 1, and had a marker table at the source. Its finish recorded no `taken.compared`, and could skip an
 *   unpublished table. Its URL has a plus sign for a space in `sslrootcert`.
 * - Version 2 follows without that table, and admits the database's users before the rename.
 * - The signature of Kornak 0.7 and older has neither `version` nor `partitions`.
 * - Kornak 0.9 and older stored no `formerGroups`.
 */
function currentForm(record: ImportRecord): ImportRecord {
  const stored: Partial<Signature> = record.signature;
  return { ...record, signature: { ...record.signature, partitions: stored.partitions ?? {} } };
}

export async function writeRecord(query: Query, record: ImportRecord): Promise<void> {
  // Row security without a policy also keeps out the members of pg_read_all_data.
  if ((await query(`select where ${HAS_IMPORTS}`)).length === 0)
    await query(`CREATE SCHEMA ${RECORD_SCHEMA}; CREATE TABLE ${TABLE} (database text PRIMARY KEY, record json NOT NULL);
      ALTER TABLE ${TABLE} ENABLE ROW LEVEL SECURITY`);
  await query(`insert into ${TABLE} values ($1, $2) on conflict (database) do update set record = excluded.record`, [
    record.database,
    JSON.stringify(record),
  ]);
}

export async function saveRecord(primary: Primary, record: ImportRecord): Promise<ImportRecord> {
  await asSuperuser(primary, (query) => writeRecord(query, record));
  return record;
}

export function deleteRecord(primary: Primary, { database }: ImportRecord): Promise<void> {
  return asSuperuser(primary, async (query) => {
    await query(`BEGIN; LOCK ${TABLE}`);
    await query(`delete from ${TABLE} where database = $1`, [database]);
    if ((await query(`select from ${TABLE}`)).length === 0)
      await query(`DROP TABLE ${TABLE}; DROP SCHEMA ${RECORD_SCHEMA}`);
    await query('COMMIT');
  });
}

/** Runs one command on a database's import, under a lock that also shows that a command is running. */
export function withRecord<T>(
  primary: Primary,
  database: string,
  work: (record: ImportRecord | undefined) => Promise<T>,
): Promise<T> {
  return asSuperuser(primary, async (query) => {
    if ((await query(`select where pg_try_advisory_lock(${LOCK_CLASS}, hashtext($1))`, [database])).length === 0)
      throw wrongPhase(database, 'is busy with another command');
    return work((await readRecords(query)).find((record) => record.database === database));
  });
}

export async function isCommandRunning(query: Query, database: string): Promise<boolean> {
  const held = `select from pg_locks where locktype = 'advisory' and classid = ${LOCK_CLASS} and objid = hashtext($1)::oid`;
  return (await query(held, [database])).length > 0;
}

export function wrongPhase(database: string, state: string): Refusal {
  return new Refusal(IMPORT_ERRORS.wrongPhase({ database, state }));
}

/** Throws Refusal unless the import is in one of the phases. */
export function inPhase(
  record: ImportRecord | undefined,
  database: string,
  ...phases: readonly ImportRecord['phase'][]
): ImportRecord {
  if (record !== undefined && phases.includes(record.phase)) return record;
  throw wrongPhase(database, record === undefined ? 'does not exist' : `is in the phase "${record.phase}"`);
}
