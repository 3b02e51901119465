// Asks PostgreSQL what a user can read and change, by logging in and trying everything.
import type { Query } from '../../../src/features/feature.ts';
import type { LoginServer } from '../logins/server.ts';
import { withQuery } from '../lone-server.ts';

/** Such as `read orders.note: own`, `delete orders: 1` or `call open(): open`. Empty if the user cannot log in. */
export type Abilities = readonly string[];

/** A change reports one ability for each row, so that fewer rows are fewer abilities. */
const ATTEMPTS = `with relations as (select oid, oid::regclass::text as name from pg_class
    where oid >= 16384 and relkind in ('r', 'p', 'v', 'm', 'f')),
  columns as (select name, quote_ident(attname) as col from relations join pg_attribute on attrelid = oid and attnum > 0)
  select format('read %s.%s', name, col) as label, format('select %s::text as value from %s', col, name) as text from columns
  union all select format('update %s.%s', name, col),
    format('with changed as (update %s set %s = ''1'' returning 1) select row_number() over () as value from changed', name, col) from columns
  union all select 'delete ' || name, format('with gone as (delete from %s returning 1) select row_number() over () as value from gone', name) from relations
  union all select format('insert %s %s', name, id), format('insert into %s (id) values (%s) returning 1 as value', name, id) from relations, generate_series(1, 2) id
  union all select 'call ' || oid::regprocedure, format('select %s.%I(%s)::text as value', pronamespace::regnamespace, proname, repeat('0', pronargs))
    from pg_proc where oid >= 16384 and prolang = (select oid from pg_language where lanname = 'sql') and pronamespace::regnamespace::text !~ '^kornak'
  union all select 'read large object ' || oid, format('select encode(lo_get(%s), ''escape'') as value', oid) from pg_largeobject_metadata
  union all select 'change large object ' || oid, format('select lo_put(%s, 0, ''x'') as value', oid) from pg_largeobject_metadata
  union all values ('create a table', 'create table public.created as select 1'), ('create a schema', 'create schema created')`;

/** What the next migration adds, which shows the default privileges. */
const MIGRATION = `create table later as select 1 as id;
  create function later() returns text language sql security definer as $$ select 'secret later' $$`;
const REFUSED = /^(28|42501|53300)/;

function refused(error: Error & { code?: string }): Abilities {
  if (REFUSED.test(error.code ?? '')) return [];
  throw error;
}

async function tryAll(query: Query, attempts: readonly Readonly<Record<string, unknown>>[]): Promise<Abilities> {
  const abilities = ['connect'];
  for (const { label, text } of attempts) {
    await query('begin');
    const rows = await query(String(text)).catch(() => undefined);
    await query('rollback');
    if (rows !== undefined && String(text).startsWith('create')) abilities.push(String(label));
    abilities.push(...(rows ?? []).map(({ value }) => `${String(label)}: ${String(value)}`));
  }
  return [...new Set(abilities)].toSorted();
}

/** A user's password is its name. `owner` runs a migration first, which is undone afterwards. */
export async function abilitiesIn<Kind extends string>(
  { server, as }: Pick<LoginServer, 'server' | 'as'>,
  database: string,
  users: Readonly<Record<Kind, string>>,
  owner?: string,
): Promise<Record<Kind, Abilities>> {
  if (owner !== undefined) await as(owner, database, MIGRATION);
  const attempts = await withQuery({ ...server.target, database }, (query) => query(ATTEMPTS));
  const found: [string, Abilities][] = [];
  for (const [kind, user] of Object.entries<string>(users)) {
    const session = withQuery({ ...server.target, database, user, password: user }, (query) => tryAll(query, attempts));
    found.push([kind, await session.catch(refused)]);
  }
  if (owner !== undefined) await as(owner, database, 'drop table later; drop function later');
  return Object.fromEntries(found) as Record<Kind, Abilities>;
}

/** What the first has, and the second lacks. */
export function beyond(abilities: Abilities, limit: Abilities): Abilities {
  return abilities.filter((ability) => !limit.includes(ability));
}
