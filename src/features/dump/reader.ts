// Fills the materialized views of superusers that need the application's search path, as a query inside a string does. A superuser's
// session must not get that path, so a temporary role owns them for that time. It can only read, and only in the loaded database.
import { identifier } from '../../core/model/sql-quote.ts';
import type { Query } from '../feature.ts';
import { chunksOf, ifAny } from '../import/lists.ts';
import { NOT_POPULATED, refreshViews, type UnfilledView } from '../import/load/views.ts';
import { selectRows } from '../query.ts';

interface OwnedView {
  readonly view: string;
  readonly owner: string;
}

interface Refreshed {
  readonly unfilled: readonly UnfilledView[];
  readonly notes: readonly string[];
}

/** The class of the errors about a name that is missing or ambiguous. */
const NAME_ERRORS = '42';
const GRANTS_PER_COMMIT = 200;
const OF_SUPERUSERS = `select view, rolname as owner from unnest($1::text[]) view
  join pg_class c on c.oid = to_regclass(view) join pg_roles r on r.oid = relowner where rolsuper`;
/** It gets no function that could do more than the role itself. */
const GRANTS = `with own as (select oid from pg_namespace where nspname !~ '^(pg_|information_schema$)')
  select format('GRANT %s TO %I', privilege, $1::name) as statement from (
    select 'USAGE ON SCHEMA ' || oid::regnamespace from own where not has_schema_privilege($1::name, oid, 'usage')
    union all select 'SELECT ON ' || oid::regclass from pg_class
      where relnamespace in (table own) and relkind in ('r', 'p', 'v', 'm', 'f', 'S')
    union all select 'EXECUTE ON ROUTINE ' || p.oid::regprocedure from pg_proc p join pg_language l on l.oid = prolang
      where pronamespace in (table own) and lanpltrusted and not prosecdef and not has_function_privilege($1::name, p.oid, 'execute')
  ) lacking(privilege)`;

async function createReader(here: Query, reader: string): Promise<void> {
  await here(`CREATE ROLE ${identifier(reader)} BYPASSRLS`);
  for (const some of chunksOf(await here(GRANTS, [reader]), GRANTS_PER_COMMIT))
    await here(some.map(({ statement }) => String(statement)).join('; '));
}

function ownerStatement(view: string, owner: string): string {
  return `ALTER MATERIALIZED VIEW ${view} OWNER TO ${identifier(owner)}`;
}

/**
 * `first` has the views that `refreshViews` has left empty. The superuser has tried first, because it may see more in the catalogs.
 * `reader` is the name of the scratch database, so that the role is dropped with that database if the restore fails or is killed.
 */
export async function refreshAsReader(
  here: Query,
  first: readonly UnfilledView[],
  searchPath: string,
  reader: string,
): Promise<Refreshed> {
  const lacksPath = (views: readonly UnfilledView[]): Promise<readonly OwnedView[]> =>
    selectRows<OwnedView>(here, OF_SUPERUSERS, [
      views.flatMap(({ view, error }) => (error.code?.startsWith(NAME_ERRORS) === true ? view : [])),
    ]);
  let [unfilled, next] = [first, await lacksPath(first)];
  if (next.length === 0) return { unfilled, notes: [] };
  await createReader(here, reader);
  const lent: OwnedView[] = [];
  // A view that reads one of these may turn out to need the path too.
  for (; next.length > 0; next = await lacksPath(unfilled)) {
    lent.push(...next);
    for (const { view } of next) await here(ownerStatement(view, reader));
    const names = new Set(next.map(({ view }) => view));
    const isRetried = ({ view, error }: UnfilledView): boolean => names.has(view) || error.code === NOT_POPULATED;
    const retried = unfilled.filter(isRetried).map(({ view }) => view);
    unfilled = [...unfilled.filter((it) => !isRetried(it)), ...(await refreshViews(here, retried, searchPath))];
  }
  for (const { view, owner } of lent) await here(ownerStatement(view, owner));
  await here(`DROP OWNED BY ${identifier(reader)}; DROP ROLE ${identifier(reader)}`);
  const empty = new Set(unfilled.map(({ view }) => view));
  const notes = ifAny(
    lent.flatMap(({ view }) => (empty.has(view) ? [] : view)),
    (names) =>
      `these materialized views of a superuser need the application's search_path, so a role that can only read has filled them: ${names}`,
  );
  return { unfilled, notes };
}
