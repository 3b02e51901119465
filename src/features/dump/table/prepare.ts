// Turns tables of the origin into the steps that create them in the live database.
import { identifier } from '../../../core/model/sql-quote.ts';
import { ifAny } from '../../import/lists.ts';
import { withDependents } from '../../import/load/archive.ts';
import { hiddenComparisons, readOperators } from '../../import/load/comparisons.ts';
import { runPipeline } from '../../import/target.ts';
import { NAME } from '../roles.ts';
import { freeNames, type NewNames, STATISTICS_NAMES } from './new-names.ts';
import { isIndex, qualified, type Relation, renameParts } from './parts.ts';
import { dumpCommand, originDefinitions, type Step, type Transfer, withOperators } from './transfer.ts';

export interface PreparedTables {
  /** With their final names. */
  readonly parts: readonly Relation[];
  /** The new names of the parts and of their statistics objects. */
  readonly names: NewNames;
  readonly definitions: Step;
  readonly rows: Step;
  /** Indexes, constraints, triggers and policies. */
  readonly completion: Step;
  /** What pg_dump cannot copy. It follows all indexes. */
  readonly rest: readonly Step[];
}

interface Wanted {
  /** Keeps the files of several preparations apart. */
  readonly key: string;
  readonly parts: readonly Relation[];
  readonly names: NewNames;
  /** Whether a trigger or a policy may need the operator of an extension. */
  readonly compares: boolean;
  /** For pg_dump. */
  readonly options?: readonly string[];
}

const DEFINED = new RegExp(`^CREATE (?:CONSTRAINT )?(TRIGGER|POLICY) ${NAME} (?:.*? )?ON ${NAME}\\.${NAME}`);
const STATISTICS = `SELECT s.oid, nspname AS schema, stxname AS name FROM pg_statistic_ext s
  JOIN pg_namespace n ON n.oid = stxnamespace WHERE stxrelid = ANY ($1)`;
/** PostgreSQL 12 has no stxstattarget. */
const STATISTICS_SQL = `SELECT format('%s; ALTER STATISTICS %2$s OWNER TO %3$s; %4$s COMMENT ON STATISTICS %2$s IS %5$L;',
    pg_get_statisticsobjdef(s.oid), name, stxowner::regrole, 'ALTER STATISTICS ' || name || ' SET STATISTICS ' || (to_jsonb(s) ->> 'stxstattarget') || ';',
    obj_description(s.oid, 'pg_statistic_ext')) AS create, 'DROP STATISTICS ' || name AS drop
  FROM pg_statistic_ext s, format('%s.%I', stxnamespace::regnamespace, stxname) name WHERE stxrelid = ANY ($1)`;

/** The definitions are written down at once, so they keep the names of other tables that are renamed later. */
export async function prepareTables(transfer: Transfer, wanted: Wanted): Promise<PreparedTables> {
  const { tools, target, origin } = transfer;
  const { key, names, compares, options = [] } = wanted;
  const parts = await origin.sql((query) => renameParts(query, wanted.parts, names));
  const tables = parts.filter((part) => !isIndex(part)).map((part) => `--table=${qualified(part)}`);
  // pg_dump reads the names in the encoding in which it writes.
  const encoding = /\P{ASCII}/u.test(tables.join('')) ? ['--encoding=UTF8'] : [];
  const selection = ['--no-publications', '--strict-names', ...options, ...encoding, ...tables];
  const statistics = await takeStatistics(transfer, parts);
  const comparisons = compares ? await takeComparisons(transfer, selection) : [];
  const { words, client } = await dumpCommand(transfer, key, selection);
  const written = async (section: string): Promise<Step> => {
    const path = await tools.write(`${key}-${section}`, '');
    const args = [`--section=${section}`, '--no-sync', `--file=${path}`];
    await runPipeline(target, 'pg_dump', { words: [...words, ...args], client });
    return { words: ['cat', path] };
  };
  return {
    parts,
    names: new Map([...names, ...statistics.names]),
    definitions: await written('pre-data'),
    rows: { words: [...words, '--section=data'] },
    completion: await written('post-data'),
    rest: [...statistics.statements, ...comparisons],
  };
}

/** For a table that returns under its own name. */
export function renamedNotes({ names }: PreparedTables): readonly string[] {
  return ifAny(
    [...names].map(([before, after]) => `${before} as ${identifier(after)}`),
    (list) => `other objects have their names, so these were restored under new ones: ${list}`,
  );
}

/** Drops the tables' extended statistics in the origin, and returns their SQL. Only newer versions of pg_dump would copy them. */
function takeStatistics(
  { tools, origin, database, dump }: Transfer,
  parts: readonly Relation[],
): Promise<{ statements: readonly string[]; names: NewNames }> {
  const oids = parts.map(({ oid }) => oid);
  return origin.sql(async (query) => {
    const objects = (await query(STATISTICS, [oids])) as unknown as readonly Relation[];
    if (objects.length === 0) return { statements: [], names: new Map() };
    const names = await tools.sql(database, (live) => freeNames(live, STATISTICS_NAMES, objects, dump.entries));
    await query('SET session_replication_role = replica; SET datestyle = ISO; SET extra_float_digits = 3');
    for (const [before, after] of names) await query(`ALTER STATISTICS ${before} RENAME TO ${identifier(after)}`);
    const rows = await query(STATISTICS_SQL, [oids]);
    for (const { drop } of rows) await query(String(drop));
    return { statements: rows.map(({ create }) => String(create)), names };
  });
}

/** Does the same for the triggers and policies that need the operators of extensions, which move only inside the transaction. */
async function takeComparisons(transfer: Transfer, selection: readonly string[]): Promise<readonly string[]> {
  const { tools, origin, database } = transfer;
  const operators = await tools.sql(database, readOperators);
  if (operators === undefined) return [];
  const entries = await originDefinitions(transfer, selection);
  const taken = hiddenComparisons(entries).filter(({ sql }) => operators.suits(sql));
  await origin.sql(async (query) => {
    await query('SET session_replication_role = replica');
    for (const [, kind, name, schema, table] of taken.map(({ sql }) => DEFINED.exec(sql) ?? []))
      await query(`DROP ${kind} ${name} ON ${schema}.${table}`);
  });
  return [withOperators(operators, withDependents(entries, taken))];
}
