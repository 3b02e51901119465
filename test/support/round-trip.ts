// Takes a database through a dump and each kind of restore, and compares rows, definitions and rights with the original's.
import { expect } from 'vitest';
import { type LoginServer, startLoginServer } from './logins/server.ts';
import { type LoneServer, withQuery } from './lone-server.ts';

const RELATIONS = `select format('%I.%I', nspname, relname) as name, relkind from pg_class c join pg_namespace n on n.oid = relnamespace
  where c.oid >= 16384 and strpos($1, relkind::text) > 0 and relispopulated order by 1`;
/** The table with the most indexes, constraints and triggers. It has no children, because pg_dump --table would not show them. */
const BUSIEST = `select format('%I.%I', nspname, relname) as value from pg_class c join pg_namespace n on n.oid = relnamespace
  where c.oid >= 16384 and relkind = 'r' and not relhassubclass and not exists (select from pg_depend where objid = c.oid and deptype = 'e')
  order by relispartition, pg_relation_size(c.oid) = 0, (select count(*) from pg_depend where refobjid = c.oid and deptype = 'a') desc, 1 limit 1`;
const SETTINGS = `select array(select unnest(setconfig) from pg_db_role_setting join pg_database d on d.oid = setdatabase
  where datname = current_database()
  union all select unnest(datacl)::text from pg_database where datname = current_database() order by 1) as value`;
const WRONG_RIGHTS = `select count(*) as value from pg_class c where oid >= 16384 and relkind in ('r', 'p', 'v', 'm')
  and not exists (select from pg_depend where objid = c.oid and deptype = 'e')
  and (relowner <> 'stage'::regrole or has_table_privilege('reader', oid, 'select') or not has_table_privilege('staging_ro', oid, 'select')
    or has_table_privilege('staging_ro', oid, 'insert') or not has_table_privilege('staging_rw', oid, 'insert'))`;

/** A server with an empty database, its owner, the read-only user `reader`, and `stage`, who has no access. */
export async function startWithDatabase(
  version: number,
  { database = 'shop', owner = 'app', parameters = {} } = {},
): Promise<LoginServer> {
  const lab = await startLoginServer(version, { parameters: { archive_mode: 'off', ...parameters } });
  await lab.change({ kind: 'create-database', name: database });
  await lab.createUser(owner, { database, access: 'owner' });
  await lab.createUser('reader', { database, access: 'read-only' });
  await lab.createUser('stage');
  return lab;
}

/** The entries of pg_dump, without the names that PostgreSQL chooses for NOT NULL. */
export async function definitionsOf(
  server: Pick<LoneServer, 'run'>,
  database: string,
  ...options: readonly string[]
): Promise<readonly string[]> {
  const script = await server.run('pg_dump', '--schema-only', ...options, database);
  return script
    .replaceAll(/^(\\(un)?restrict .*|SET .*|--( PostgreSQL .*)?|)\n/gm, '')
    .replaceAll(/ CONSTRAINT \S+_not_null\d*"?(?= NOT NULL)/g, '')
    .split(/^(?=-- Name: )/m)
    .slice(1)
    .map((entry) => entry.replace(/\\unrestrict .*/, '').trim())
    .toSorted();
}

/** Removes the search path of the functions that a restore says it has repaired. */
function withoutRepairs(definitions: readonly string[], notes: readonly string[] = []): readonly string[] {
  const isRepaired = (entry: string): boolean =>
    notes.some(
      (note) =>
        note.includes('fixed search_path') && note.includes(/^CREATE FUNCTION (.*?\()/m.exec(entry)?.[1] ?? entry),
    );
  return definitions.map((entry) => (isRepaired(entry) ? entry.replace(/ +SET search_path TO .*\n/, '') : entry));
}

/** A checksum of each table and materialized view, and the state of each sequence. `kinds` has their letters in pg_class. */
export function rowsOf(
  { target }: Pick<LoneServer, 'target'>,
  database: string,
  kinds = 'rmS',
): Promise<Readonly<Record<string, unknown>>> {
  return withQuery({ ...target, database }, async (query) => {
    await query('set timezone = UTC; set datestyle = ISO');
    const rows: Record<string, unknown> = {
      large: await query('select oid, md5(lo_get(oid)) from pg_largeobject_metadata order by 1'),
    };
    for (const { name, relkind } of await query(RELATIONS, [kinds])) {
      const columns =
        relkind === 'S'
          ? 'last_value, is_called'
          : "count(*), md5(string_agg(md5(whole::text), '' order by md5(whole::text)))";
      rows[String(name)] = await query(`select ${columns} from only ${String(name)} whole`);
    }
    return rows;
  });
}

/** It drops a table of the original, and restores that too. */
export async function expectRestorable(lab: LoginServer, database: string): Promise<void> {
  const { server, restore } = lab;
  const source = { dump: await lab.dump(database), database };
  const rows = await rowsOf(server, database);

  const copy = await restore({ ...source, as: 'copy' });
  expect(await rowsOf(server, 'copy')).toEqual(rows);
  expect(withoutRepairs(await definitionsOf(server, 'copy'), copy.notes)).toEqual(
    await definitionsOf(server, database),
  );
  expect(await server.sql(SETTINGS, 'copy')).toBe(await server.sql(SETTINGS, database));
  await lab.as('reader', 'copy');

  const staging = await restore({ ...source, as: 'staging', owner: 'stage' });
  const ownerless = async (name: string) =>
    (await definitionsOf(server, name, '--no-owner', '--no-acl')).filter(
      (entry) => !/Type: EVENT TRIGGER;|Name: public; Type: SCHEMA/.test(entry),
    );
  expect(await rowsOf(server, 'staging')).toEqual(rows);
  expect(withoutRepairs(await ownerless('staging'), staging.notes)).toEqual(await ownerless(database));
  expect(await server.sql(WRONG_RIGHTS, 'staging')).toBe('0');

  const table = await server.sql(BUSIEST, database);
  const before = await definitionsOf(server, database, `--table=${table}`);
  const beside = await restore({ ...source, table });
  await server.sql(
    `drop table ${table} cascade; alter table ${beside.table} rename to ${table.split('.').at(-1)}`,
    database,
  );
  expect((await rowsOf(server, database))[table]).toEqual(rows[table]);
  await server.sql(`drop table ${table}`, database);
  await restore({ ...source, table, as: table });
  expect(rows).toMatchObject(await rowsOf(server, database));
  expect(await definitionsOf(server, database, `--table=${table}`)).toEqual(before);
}
