// Finds the values that a restore has computed again, and that may differ from the original's. A dump has nothing to compare them with.
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Query } from '../feature.ts';
import { pathLiterals } from '../import/adapt/settings-plan.ts';
import { ifAny } from '../import/lists.ts';
import type { Guess } from '../import/load/path-guesses.ts';
import { guessNotes } from '../import/load/path-notes.ts';
import { isStatementFailure } from '../import/target.ts';
import { selectRows } from '../query.ts';

const INSUFFICIENT_PRIVILEGE = '42501';

/** The generated columns, indexes and materialized views that call the functions $1 directly. */
const CALLERS = `select distinct pg_describe_object('pg_class'::regclass, c.oid, coalesce(adnum, objsubid)) as name
  from pg_depend left join pg_attrdef d on (d.tableoid, d.oid) = (classid, objid) left join pg_rewrite w on (w.tableoid, w.oid) = (classid, objid)
    join pg_class c on c.oid = coalesce(adrelid, ev_class, case classid when 'pg_class'::regclass then objid end)
    left join pg_attribute on (attrelid, attnum) = (adrelid, adnum)
  where refclassid = 'pg_proc'::regclass and refobjid::regprocedure::text = any($1) and relkind <> 'v' and attgenerated is distinct from ''
  order by 1`;

/** Whether the policies of the table `c` may hide rows from the role `r`. */
const HIDES = `c.relrowsecurity and not (r.rolsuper or r.rolbypassrls) and (c.relforcerowsecurity or not pg_has_role(r.oid, c.relowner, 'usage'))
  and (select bool_or(polpermissive and pg_get_expr(polqual, polrelid) = 'true') and bool_and(polpermissive) from pg_policy
    where polrelid = c.oid and polcmd in ('r', '*')
      and exists (select from unnest(polroles) role where case role when 0 then true else pg_has_role(r.oid, role, 'usage') end)) is not true`;

/** The filled materialized views that read such a table, or that call a function which could. */
const FILTERED_VIEWS = `with recursive reads(view, relation, reader) as (
    select oid, oid, relowner from pg_class where relkind = 'm' and relispopulated
    union select view, refobjid, relowner from reads join pg_class c on c.oid = relation join pg_rewrite w on ev_class = c.oid
      join pg_depend on classid = w.tableoid and objid = w.oid and refclassid = c.tableoid),
  hidden as materialized (select c.oid as relation, r.oid as reader from pg_class c, pg_roles r where r.oid in (select reader from reads) and ${HIDES})
  select view::regclass::text as name, bool_or((relation, reader) in (table hidden)) as "isDirect" from reads
  where (relation, reader) in (table hidden) or reader in (select reader from hidden) and exists (select from pg_rewrite w
    join pg_depend on classid = w.tableoid and objid = w.oid and refclassid = 'pg_proc'::regclass where ev_class = relation)
  group by 1 order by 1`;

/** Run it once the indexes exist. */
export async function guessDoubts(query: Query, guesses: readonly Guess[]): Promise<readonly string[]> {
  if (guesses.length === 0) return [];
  const callers = await selectRows<{ name: string }>(query, CALLERS, [guesses.map(({ name }) => name)]);
  const used = ifAny(
    callers.map(({ name }) => name),
    (names) => `, such as ${names}`,
  );
  return guessNotes(guesses).map((note) => note + used.join(''));
}

/** Run it in the session that has filled the views, with the path that they had. */
export async function filterDoubts(here: Query, searchPath: string): Promise<readonly string[]> {
  const filtered: string[] = [];
  for (const { name, isDirect } of await selectRows<{ name: string; isDirect: boolean }>(here, FILTERED_VIEWS))
    if (isDirect || (await meetsPolicy(here, name, searchPath))) filtered.push(name);
  return ifAny(
    filtered,
    (names) =>
      `these materialized views have only the rows that row security shows to their owners in a new session: ${names}; ` +
      "refresh them in a session with the application's settings",
  );
}

/** The catalog does not say what a function reads. Without row_security, a query fails instead of being filtered. */
async function meetsPolicy(here: Query, view: string, searchPath: string): Promise<boolean> {
  try {
    await here(`BEGIN; SET LOCAL row_security = off; SET LOCAL search_path TO ${pathLiterals(searchPath)};
      REFRESH MATERIALIZED VIEW ${view}; ROLLBACK`);
    return false;
  } catch (error) {
    if (!isStatementFailure(error)) throw error;
    await here('ROLLBACK');
    return error.code === INSUFFICIENT_PRIVILEGE;
  }
}

/** Throws Refusal if there is any doubt. The error takes the place of the result, so it repeats the `notes`. */
export function assertNoDoubts(outcome: string, doubts: readonly string[], notes: readonly string[]): void {
  if (doubts.length === 0) return;
  const lines = [...doubts, ...notes.map((note) => `Note: ${note}`)];
  throw new Refusal(DUMP_ERRORS.doubtful({ outcome, objects: lines.map((line) => `\n    ${line}`).join('') }));
}
