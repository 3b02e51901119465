// The old rows of a table, as a copy under another name. It has no triggers, foreign keys or grants, so only its owner can use it.
import { identifier } from '../../../core/model/sql-quote.ts';
import { namesAfter } from '../table/new-names.ts';
import { cutTies, qualified, type Relation } from '../table/parts.ts';
import { prepareTables } from '../table/prepare.ts';
import type { Step, Transfer } from '../table/transfer.ts';
import { type Destination, type Named, originalOf, type Table } from './destinations.ts';

export interface Beside extends Destination {
  readonly as: string;
  readonly parts: readonly Relation[];
}

export interface PreparedCopy {
  readonly steps: readonly Step[];
  readonly notes: readonly string[];
}

/** Drops the policies, and frees the new names $2, which other relations may have had at the target. */
const PREPARATIONS = `SELECT format('DROP POLICY %I ON %s', polname, polrelid::regclass) AS statement FROM pg_policy WHERE polrelid = ANY ($1)
  UNION ALL SELECT format('ALTER TABLE %s RENAME TO %I', taken, 'kornak_' || taken::oid)
    FROM unnest($2::text[]) name, to_regclass(name) taken WHERE taken <> ALL ($1)`;
const COLUMNS = `SELECT ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped) AS names`;

/**
 * $3 has the copy's columns. ON CONFLICT would run the BEFORE triggers for every row that the table still has.
 * The rows of inheriting children would end up in their parent, and a column that was renamed since would silently stay empty.
 */
const INSERT_MISSING = `SELECT format('INSERT INTO %1$s (%3$s) OVERRIDING SYSTEM VALUE SELECT %3$s FROM %2$s earlier WHERE NOT EXISTS (SELECT FROM %1$s live WHERE %4$s);',
    c.oid::regclass, $2::text, string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = ''),
    string_agg(format('live.%1$I = earlier.%1$I', attname), ' AND ' ORDER BY attnum) FILTER (WHERE attnum = ANY (conkey))) AS sql
  FROM pg_class c JOIN pg_constraint ON conrelid = c.oid AND contype = 'p' JOIN pg_attribute ON attrelid = c.oid AND attname = ANY ($3::name[])
  WHERE c.oid = $1 AND (relkind = 'p' OR NOT EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid))
  GROUP BY c.oid, conkey HAVING count(*) = cardinality($3::name[]) AND count(*) FILTER (WHERE attnum = ANY (conkey)) = cardinality(conkey)`;

/** The live database's event triggers do not fire, because they could grant access to the copy, or give it triggers. */
export async function prepareBeside(
  transfer: Transfer,
  beside: Beside,
  isPublished: (table: Named) => boolean,
): Promise<PreparedCopy> {
  const { table, as, parts } = beside;
  const names = namesAfter(as, parts, []);
  const oids = parts.map(({ oid }) => oid);
  const wanted = parts.map((part) => qualified({ ...part, name: names.get(qualified(part)) ?? '' }));
  await transfer.origin.sql(async (query) => {
    await cutTies(query, parts);
    for (const { statement } of await query(PREPARATIONS, [oids, wanted])) await query(String(statement));
  });
  const options = ['--no-owner', '--no-privileges'];
  const copy = await prepareTables(transfer, { key: `table-${table.oid}`, parts, names, compares: false, options });
  const original = originalOf(beside);
  const tables = copy.parts.filter(({ kind }) => 'rpf'.includes(kind));
  // A publication includes the partitions of its tables, in whichever schema they are.
  const unlogged = tables.some(isPublished) ? tables.filter(({ kind }) => kind === 'r') : [];
  const steps = [
    'SET session_replication_role = replica;',
    copy.definitions,
    ...tables.map((part) => `ALTER TABLE ${qualified(part)} OWNER TO ${identifier(original.owner)};`),
    ...unlogged.map((part) => `ALTER TABLE ${qualified(part)} SET UNLOGGED;`),
    copy.rows,
    copy.completion,
    ...tables.filter(({ kind }) => kind !== 'f').map((part) => rowSecurity(part, original)),
    'RESET session_replication_role;',
  ];
  const notes = [
    unlogged.length > 0 &&
      `${as} is unlogged, because a publication would include it; it is empty after a failover or a crash, and replicas cannot read it`,
    unlogged.length > 0 &&
      table.kind === 'p' &&
      `only the partitions of ${as} can be unlogged, so drop it before you refresh a subscription`,
    original.forcesRowSecurity &&
      original.hasRowSecurity &&
      `only superusers can read ${as}, because row security applies to the owner of ${table.name}`,
  ];
  return { steps, notes: notes.filter((note) => note !== false) };
}

/** Without policies, row security also keeps out the members of pg_read_all_data. An owner gets an error, instead of finding no rows. */
function rowSecurity(part: Relation, { owner, hasRowSecurity, forcesRowSecurity }: Table): string {
  const isForced = hasRowSecurity && forcesRowSecurity;
  const change = `${hasRowSecurity ? 'ENABLE' : 'DISABLE'} ROW LEVEL SECURITY, ${isForced ? '' : 'NO '}FORCE ROW LEVEL SECURITY`;
  const revoke = isForced ? ` REVOKE SELECT ON ${qualified(part)} FROM ${identifier(owner)};` : '';
  return `ALTER TABLE ${qualified(part)} ${change};${revoke}`;
}

/** The statement that repairs a DELETE, if the table has a primary key. `copy` is the name to use in it. */
export async function insertMissing(
  { tools, origin, database }: Transfer,
  { table, live }: Destination,
  copy: string,
): Promise<string | undefined> {
  if (live === undefined) return undefined;
  const [columns] = await origin.sql((query) => query(COLUMNS, [table.oid]));
  const [row] = await tools.sql(database, (query) => query(INSERT_MISSING, [live.oid, copy, columns?.['names']]));
  return row === undefined ? undefined : String(row['sql']);
}
