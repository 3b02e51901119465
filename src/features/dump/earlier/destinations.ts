// Decides where each table arrives in the live database: under its own name if it is gone, and otherwise beside itself.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { usageError } from '../../restore/request.ts';
import { newTableName, restoredName } from '../names.ts';
import { NAME_BYTES_MAX } from '../request.ts';
import { qualified, type Relation } from '../table/parts.ts';

export type Named = Pick<Relation, 'schema' | 'name'>;

export interface Table extends Named {
  readonly oid: string;
  /** pg_class.relkind */
  readonly kind: string;
  readonly owner: string;
  readonly hasRowSecurity: boolean;
  readonly forcesRowSecurity: boolean;
}

export interface Destination<From extends Named = Table> {
  readonly table: From;
  /** What has the table's name in the live database. */
  readonly live: Table | undefined;
  /** The name of the copy. Undefined if the table returns under its own. */
  readonly as: string | undefined;
}

const TABLES = `SELECT c.oid::text, nspname AS schema, relname AS name, relkind AS kind, pg_get_userbyid(relowner) AS owner,
    relrowsecurity AS "hasRowSecurity", relforcerowsecurity AS "forcesRowSecurity"
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^(pg_|information_schema$)'`;

/** Includes views and foreign tables, whose names a table cannot take. */
export function readTables(query: Query): Promise<readonly Table[]> {
  return selectRows<Table>(query, TABLES);
}

export function isTable({ kind }: Table): boolean {
  return kind === 'r' || kind === 'p';
}

/** The table whose owner and row security a copy gets. A view that has taken the name says nothing about who may read the rows. */
export function originalOf({ table, live }: Destination): Table {
  return live !== undefined && isTable(live) ? live : table;
}

/** Throws Refusal if a name is taken. Pure. */
export function destinationsOf<From extends Named>(
  wanted: readonly { readonly table: From; readonly as?: string | undefined; readonly is_gone?: boolean | undefined }[],
  liveTables: readonly Table[],
  now: Date,
): readonly Destination<From>[] {
  const live = new Map(liveTables.map((table) => [qualified(table), table]));
  const sources = wanted.map(({ table }) => qualified(table));
  const twice = sources.find((name, at) => sources.indexOf(name) !== at);
  if (twice !== undefined) throw usageError(`--table names ${twice} twice`);
  const taken = new Set(live.keys());
  return wanted.map(({ table, as, is_gone: isGone }) => {
    const existing = live.get(qualified(table));
    const usual = existing === undefined || isGone === true ? table.name : restoredName(table.name, now);
    const name = as === undefined ? usual : newTableName(as, table.schema, usageError);
    if (Buffer.byteLength(name) > NAME_BYTES_MAX) throw usageError(`${name} is longer than ${NAME_BYTES_MAX} bytes`);
    const key = qualified({ schema: table.schema, name });
    if (taken.has(key) || (name !== table.name && sources.includes(key)))
      throw new Refusal(DUMP_ERRORS.nameTaken({ kind: 'table', name }));
    taken.add(key);
    return { table, live: existing, as: name === table.name ? undefined : name };
  });
}

/** The names as psql would show them. */
export async function shownNames(
  query: Query,
  { table, as }: Destination<Named>,
): Promise<{ readonly table: string; readonly as: string | null }> {
  const [row = {}] = await query(
    `SELECT format('%I.%I', $1::text, $2::text) AS table, quote_ident($1) || '.' || quote_ident($3) AS as`,
    [table.schema, table.name, as ?? null],
  );
  return { table: String(row['table']), as: as === undefined ? null : String(row['as']) };
}

/** Returns whether a publication includes every new table in a schema. PostgreSQL 15 has added the publications of schemas. */
export async function readPublished(query: Query): Promise<(table: Pick<Named, 'schema'>) => boolean> {
  if ((await query('SELECT FROM pg_publication WHERE puballtables')).length > 0) return () => true;
  if ((await query("SELECT WHERE to_regclass('pg_catalog.pg_publication_namespace') IS NULL")).length > 0)
    return () => false;
  const rows = await query('SELECT nspname FROM pg_publication_namespace JOIN pg_namespace n ON n.oid = pnnspid');
  return ({ schema }) => rows.some(({ nspname }) => nspname === schema);
}
