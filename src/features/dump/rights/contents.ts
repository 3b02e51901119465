// Reads the objects of a loaded copy whose privileges may have to be narrowed.
import type { Query } from '../../feature.ts';
import { readRowSecurity } from '../../import/source/row-security.ts';
import { SCHEMAS } from '../../import/source/signature.ts';
import { extensionOf, IS_REFERENCED } from '../../import/source/survey.ts';
import { jsonRows, selectRow } from '../../query.ts';
import type { Contents } from './narrow.ts';

const DEFINERS = `select p.oid::regprocedure::text as name, nspname as schema, proname as "bareName", ${IS_REFERENCED} as "isReferenced"
  from pg_proc p join pg_namespace n on n.oid = pronamespace where prosecdef and n.oid in ${SCHEMAS} and ${extensionOf('p')} is null order by 1`;
const OBJECTS = `select case relkind when 'S' then 'SEQUENCE' else 'TABLE' end as kind, c.oid::regclass::text as name, nspname as schema, relname as "bareName"
    from pg_class c join pg_namespace n on n.oid = relnamespace
    where relkind in ('r', 'p', 'v', 'm', 'S') and n.oid in ${SCHEMAS} and pg_has_role(relowner, 'usage') and ${extensionOf('c')} is null
  union all select 'SCHEMA', oid::regnamespace::text, nspname, nspname from pg_namespace n
    where oid in ${SCHEMAS} and nspname <> 'public' and pg_has_role(nspowner, 'usage') and ${extensionOf('n')} is null order by 2`;

/** `here` is a session of the copy's owner. */
export async function readContents(here: Query): Promise<Contents> {
  const select = `select ${jsonRows(DEFINERS)} as definers, ${jsonRows(OBJECTS)} as objects`;
  return {
    ...(await selectRow<Omit<Contents, 'security'>>(here, select, [[]])),
    security: await readRowSecurity(here),
  };
}
