// Cuts a copy off from other servers before its mask runs. A mask could change live rows through a foreign table, and the copy's
// users could read unmasked ones. Some wrappers need no user mapping for that, so the servers go too, as in a copy with --owner.
import { namesText } from '../../../core/basics/first-few.ts';
import type { Query } from '../../feature.ts';
import { ifAny } from '../../import/lists.ts';
import { extensionOf } from '../../import/source/survey.ts';
import { dropSubscriptions } from '../../import/staging/staging.ts';
import { selectRows } from '../../query.ts';
import { SESSION } from '../replace-role.ts';

/** Each table has its own statement, so that their number cannot fill the lock table. */
const DROPS = `select text from (
    select 1, format('DROP USER MAPPING FOR %s SERVER %I', case umuser when 0 then 'PUBLIC' else umuser::regrole::text end, srvname) from pg_user_mappings
    union all select 2, format('DROP FOREIGN TABLE IF EXISTS %s CASCADE', c.oid::regclass) from pg_class c where relkind = 'f' and ${extensionOf('c')} is null
    union all select 3, format('DROP SERVER %I CASCADE', srvname) from pg_foreign_server s where ${extensionOf('s')} is null
  ) drops(step, text) order by step`;

const OBJECTS = `select pg_describe_object(tableoid, oid, 0) as name, restricts from (
    select tableoid, oid, false from pg_foreign_server
    union all select tableoid, oid, false from pg_class where oid >= 16384 and relkind in ('f', 'v', 'm')
    union all select tableoid, oid, false from pg_proc where oid >= 16384
    union all select tableoid, oid, not polpermissive from pg_policy) objects(tableoid, oid, restricts)`;

/** Runs in the copy as a superuser, and returns notes. */
export async function disconnectCopy(query: Query, scratch: string): Promise<readonly string[]> {
  await query(`${SESSION}; SET search_path = pg_catalog`);
  await dropSubscriptions(query, scratch);
  const drops = await query(DROPS);
  if (drops.length === 0) return [];
  const objects = (): Promise<{ name: string; restricts: boolean }[]> => selectRows(query, OBJECTS);
  const before = await objects();
  for (const { text } of drops) await query(String(text));
  const left = new Set((await objects()).map(({ name }) => name));
  const gone = before.filter(({ name }) => !left.has(name));
  const limits = gone.flatMap(({ name, restricts }) => (restricts ? name : []));
  if (limits.length > 0)
    throw new Error(
      `a masked copy has no foreign tables, and would show more rows without these policies, which need one: ${namesText(limits)}; ` +
        'leave out their tables with --exclude-object',
    );
  return ifAny(
    gone.map(({ name }) => name),
    (names) => `a masked copy reaches no other server, so it lacks ${names}`,
  );
}
