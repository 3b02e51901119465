// Loads the triggers and policies that compare values without naming an operator, as IS DISTINCT FROM does. pg_dump cannot write
// the operator's schema there, so a restore fails on ltree, and silently compares citext as text.
//
// The extension's schema must not be in a superuser's search path, because other roles may have created objects in it. Instead, the
// extensions' equality operators move to a schema of ours for a moment. What is created meanwhile refers to them by their OIDs.
import { identifier } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { extensionOf } from '../source/survey.ts';
import { asSuperuser } from '../target.ts';
import { type Entries, except } from './archive.ts';
import { type Load, restoreEntries } from './run.ts';
import { runEntries } from './statements.ts';

export interface BorrowedOperators {
  /** The statements that move the operators into `OPERATOR_SCHEMA`, and those that move them back. */
  readonly borrow: string;
  readonly giveBack: string;
  /** Adjusts the places where statements do name their schema. */
  readonly adjust: (sql: string) => string;
  /**
   * False if they may name an operator of the user's, which `adjust` could not tell from an extension's in the same schema.
   * Also false if reading them has replaced bytes that are not UTF-8, which an SQL_ASCII database can have.
   */
  readonly suits: (sql: string) => boolean;
}

export const OPERATOR_SCHEMA = 'kornak_restore_operators';

const HIDES_OPERATOR = / IS DISTINCT FROM |NULLIF\(|CASE [^\n]|JOIN .* USING \(/;
const OPERATORS = `select distinct on (oprleft, oprright) oprnamespace::regnamespace::text as schema,
    format('(%s, %s)', oprleft::regtype, oprright::regtype) as arguments,
    exists (select from pg_operator u where (u.oprname, u.oprnamespace) = (o.oprname, o.oprnamespace) and ${extensionOf('u')} is null) as "isShared"
  from pg_operator o where oprname = '=' and oprkind = 'b' and oprnamespace <> 'pg_catalog'::regnamespace and ${extensionOf('o')} is not null`;
const QUALIFIED_OR_QUOTED = /OPERATOR\(("(?:[^"]|"")+"|\w+)\.=\)|'[^']*'|"[^"]*"/g;

export function hiddenComparisons(entries: Entries, types = /^(TRIGGER|POLICY)$/): Entries {
  return entries.filter(({ type, sql }) => types.test(type) && HIDES_OPERATOR.test(sql));
}

/** Undefined if no extension of this database has such an operator. */
export async function readOperators(query: Query): Promise<BorrowedOperators | undefined> {
  const operators = await selectRows<{ schema: string; arguments: string; isShared: boolean }>(query, OPERATORS);
  if (operators.length === 0) return undefined;
  const own = identifier(OPERATOR_SCHEMA);
  return {
    borrow: [
      `CREATE SCHEMA ${own}; GRANT USAGE ON SCHEMA ${own} TO PUBLIC;`,
      ...operators.map((it) => `ALTER OPERATOR ${it.schema}.= ${it.arguments} SET SCHEMA ${own};`),
    ].join('\n'),
    giveBack: [
      ...operators.map((it) => `ALTER OPERATOR ${own}.= ${it.arguments} SET SCHEMA ${it.schema};`),
      `DROP SCHEMA ${own};`,
    ].join('\n'),
    suits: (sql) =>
      !sql.includes('\uFFFD') &&
      !operators.some(({ schema, isShared }) => isShared && sql.includes(`OPERATOR(${schema}.=)`)),
    adjust: (sql) =>
      sql.replaceAll(QUALIFIED_OR_QUOTED, (text, schema?: string) =>
        operators.some((it) => it.schema === schema) ? `OPERATOR(${own}.=)` : text,
      ),
  };
}

/** The database must not be in use. If this throws, it is left with the operators in the wrong schema, and must be dropped. */
export async function whileBorrowed(
  { target, database }: Pick<Load, 'target' | 'database'>,
  operators: BorrowedOperators,
  work: () => Promise<unknown>,
): Promise<void> {
  const settings = 'SET LOCAL synchronous_commit = local; SET LOCAL session_replication_role = replica';
  await asSuperuser(target, (query) => query(`${settings}; ${operators.borrow}`), database);
  await work();
  await asSuperuser(target, (query) => query(`${settings}; ${operators.giveBack}`), database);
}

export async function loadComparisons(load: Load, entries: Entries): Promise<void> {
  if (entries.length === 0) return;
  const operators = await asSuperuser(load.target, readOperators, load.database);
  const suited = entries.filter(({ sql }) => operators?.suits(sql));
  await restoreEntries(load, except(entries, suited));
  if (operators === undefined || suited.length === 0) return;
  const adjusted = suited.map((entry) => ({ ...entry, sql: operators.adjust(entry.sql) }));
  await whileBorrowed(load, operators, () => runEntries(load, adjusted, OPERATOR_SCHEMA));
}
