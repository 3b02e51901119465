// Fills the materialized views of superusers that need the application's search path, as a query inside a string does. A superuser's
// session must not get that path, so a temporary role owns them for that time. It can only read, and only in the loaded database.
import { identifier } from '../../core/model/sql-quote.ts';
import type { Query } from '../feature.ts';
import { chunksOf, ifAny } from '../import/lists.ts';
import { RESTRICTS_REFRESH_SINCE } from '../import/load/search-path.ts';
import { isUntrusted, NOT_POPULATED, refreshViews, type UnfilledView } from '../import/load/views.ts';
import { selectRows } from '../query.ts';

export interface Reader {
  /** The name of the scratch database, so that the role is dropped with that if the restore fails or is killed. */
  readonly role: string;
  /** The signatures of functions that need the session's path. */
  readonly inheriting: readonly string[];
}

interface LookingUp {
  readonly view: string;
  /** It may show a superuser more than the reader. */
  readonly readsCatalogs: boolean;
}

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
/**
 * The views in $1 that look up names while they run, or call a function in $2, themselves or through plain views. Without the path,
 * they may give other rows instead of an error: = on citext becomes that of text.
 */
const LOOKING_UP = String.raw`with recursive reads(view, relation) as (
    select view, to_regclass(view)::oid from unnest($1::text[]) view where current_setting('server_version_num')::int / 10000 < ${RESTRICTS_REFRESH_SINCE}
    union select view, c.oid from reads join pg_rewrite w on ev_class = relation join pg_depend on (classid, objid) = (w.tableoid, w.oid)
      join pg_class c on (c.tableoid, c.oid) = (refclassid, refobjid) where relkind = 'v')
  select view, bool_or(definition ~* '\m(pg_|information_schema|has_\w+_privilege|(current|session)_(user|role))') as "readsCatalogs"
  from reads, pg_get_viewdef(relation) definition group by view
  having bool_or(definition ~* '\m(ts_stat|ts_rewrite|query_to_xml\w*|crosstab\d?|connectby|to_reg\w+|current_schemas?)"?\(|\mcurrent_schema\M')
    or bool_or(exists (select from pg_rewrite w join pg_depend on (classid, objid) = (w.tableoid, w.oid)
      where ev_class = relation and refclassid = 'pg_proc'::regclass and refobjid = any($2::regprocedure[])))
  order by view`;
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

/** Names the filled views that may need the path: those that the reader has filled, and those that had to do without it. */
function notesOf(
  lookingUp: readonly LookingUp[],
  lent: ReadonlySet<string>,
  unfilled: readonly UnfilledView[],
): readonly string[] {
  const empty = new Set(unfilled.map(({ view }) => view));
  const subject = "these materialized views of a superuser may need the application's search_path";
  return [
    ...ifAny(
      [...lent].filter((view) => !empty.has(view)),
      (list) => `${subject}, so a role that can only read has filled them: ${list}`,
    ),
    ...ifAny(
      lookingUp.flatMap(({ view }) => (lent.has(view) || empty.has(view) ? [] : view)),
      (list) =>
        `${subject}, but were filled without it, because they may also need a superuser's rights: ${list}; ` +
        'if you trust the objects in that path, run REFRESH MATERIALIZED VIEW for each',
    ),
  ];
}

/**
 * The superuser tries a view first, because it may see more in the catalogs, unless the view looks up names. If one of the two fails,
 * the other tries.
 */
export async function refreshWithReader(
  here: Query,
  names: readonly string[],
  searchPath: string,
  { role: reader, inheriting }: Reader,
): Promise<Refreshed> {
  const owners = new Map((await selectRows<OwnedView>(here, OF_SUPERUSERS, [names])).map((it) => [it.view, it.owner]));
  const [lent, retried] = [new Set<string>(), new Set<string>()];
  let hasReader = false;
  const swapOwner = async (view: string): Promise<void> => {
    if (!hasReader) await createReader(here, reader);
    hasReader = true;
    if (lent.delete(view)) return void (await here(ownerStatement(view, owners.get(view) ?? '')));
    await here(ownerStatement(view, reader));
    lent.add(view);
  };
  const needsOther = ({ view, error: { code = '' } }: UnfilledView): boolean =>
    owners.has(view) && !retried.has(view) && (lent.has(view) ? code !== NOT_POPULATED : code.startsWith(NAME_ERRORS));

  const lacksPath = owners.size > 0 && (await isUntrusted(here, searchPath));
  const lookingUp = lacksPath ? await selectRows<LookingUp>(here, LOOKING_UP, [[...owners.keys()], inheriting]) : [];
  for (const { view, readsCatalogs } of lookingUp) if (!readsCatalogs) await swapOwner(view);
  let unfilled = await refreshViews(here, names, searchPath);
  // A view that reads one of these may turn out to need the other role too.
  for (let next = unfilled.filter(needsOther); next.length > 0; next = unfilled.filter(needsOther)) {
    const again = new Set(
      unfilled.filter((it) => needsOther(it) || it.error.code === NOT_POPULATED).map(({ view }) => view),
    );
    for (const { view } of next) {
      retried.add(view);
      await swapOwner(view);
    }
    unfilled = [
      ...unfilled.filter(({ view }) => !again.has(view)),
      ...(await refreshViews(here, [...again], searchPath)),
    ];
  }
  const notes = notesOf(lookingUp, lent, unfilled);
  for (const view of lent) await swapOwner(view);
  if (hasReader) await here(`DROP OWNED BY ${identifier(reader)}; DROP ROLE ${identifier(reader)}`);
  return { unfilled, notes };
}
