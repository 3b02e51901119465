import { expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { prepareShop, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const { user, database } = HOSTED;
const DENIED = { code: '42501' };

describeVersions([13, 18], 'PostgreSQL %i', (version) => {
  const follow = version >= 16;

  test('sessions get the settings that they had, and the others are named', async () => {
    const [hosted, server] = await Promise.all([startHosted(version, ''), LoneServer.start(version)]);
    for (const setting of ["timezone = 'Asia/Tokyo'", 'random_page_cost = 1.5', 'array_nulls = off'])
      await hosted.asProvider(`alter system set ${setting}`);
    await hosted.asProvider(`select pg_reload_conf(); create extension pg_trgm;
      alter role ${user} set statement_timeout = '1min'; alter role ${user} in database ${database} set statement_timeout = '90s';
      alter role ${user} set lock_timeout = '7s'; alter database ${database} set synchronous_commit = off;
      alter database ${database} set app.key = 'it''s=hidden'; alter database ${database} set pg_trgm.similarity_threshold = 0.5;
      alter database ${database} set plpgsql.variable_conflict = use_column;
      create role clerk login; alter role clerk set timezone = 'Europe/Oslo'; create role batch login; alter role batch set datestyle = German`);
    await expect.poll(() => hosted.sql("select current_setting('timezone') as value")).toBe('Asia/Tokyo');
    await hosted.sql(`create schema ${user}; create table orders (id int primary key, tags text[]); insert into orders values (1, array[null]);
      create text search configuration own (copy = simple); alter database ${database} set default_text_search_config = '${user}.own';
      create materialized view opening as select to_timestamp(0)::text as at`);
    const as = await prepareShop(server);
    await server.sql("alter database shop set lock_timeout = '20s'");
    const names =
      'timezone,statement_timeout,array_nulls,app.key,pg_trgm.similarity_threshold,default_text_search_config';
    const seen = `select concat(at, tags, array(select current_setting(unnest('{${names}}'::text[])))) as value from orders, opening`;
    const before = await hosted.sql(seen);

    // The source listens only at the second address.
    const url =
      `host=localhost,localhost hostaddr=127.0.0.2,127.0.0.1 port=${hosted.port} user=${user} dbname=${database}
      sslmode=verify-full sslrootcert=${hosted.dir}/data/server.crt options='-c bytea_output=escape'`.replace('\n', '');
    const notes = (await startImport(targetOn(server), requestFor(hosted, { url, follow }))).notes.join('\n');
    if (follow) await finishImport(targetOn(server), { database: 'shop' });

    expect(await as('shop', seen)).toBe(before);
    const others =
      "select array(select current_setting(unnest('{timezone,lock_timeout,synchronous_commit,bytea_output}'::text[]))) as value";
    expect(await as('clerk', others)).toBe('Europe/Oslo,20s,on,escape');
    for (const name of ['random_page_cost', 'synchronous_commit', 'for batch'])
      expect(notes).toMatch(new RegExp(`not carried over: .*${name}`));
    expect(notes).toMatch(/plpgsql.variable_conflict was not carried over/);
    expect(notes).toMatch(/override .*lock_timeout = 20s/);
    expect(notes).not.toContain('hidden');
  });

  test('roles that exist here keep their grants on request', async () => {
    const [hosted, server] = await Promise.all([startHosted(version), LoneServer.start(version)]);
    await hosted.asProvider('create role "web user"; create role guest');
    await hosted.sql(`grant usage on schema "Odd.schema" to "web user"; grant select on all tables in schema "Odd.schema" to "web user", guest;
      grant select (id) on customers to "web user"; grant usage on tickets to "web user"; grant execute on function wipe to "web user";
      grant select on carts to "web user"; alter default privileges in schema public grant select on tables to "web user";
      create function closed() returns int language sql as 'select 1'; revoke all on function closed from public`);
    const as = await prepareShop(server);
    await server.sql('create role "web user" login');
    expect((await planImport(targetOn(server), requestFor(hosted))).notes).toContainEqual(
      expect.stringContaining('guest, web user are lost'),
    );

    const { notes } = await startImport(
      targetOn(server),
      requestFor(hosted, { keep_grants: true, exclude_objects: ['table public.carts'] }),
    );

    expect(notes).toContainEqual(expect.stringContaining('to guest are lost'));
    await as('shop', 'create table added ()');
    await as(
      'web user',
      `select id, nextval('tickets'), wipe() from customers; table "Odd.schema"."it's ""a*$"; table added`,
    );
    for (const statement of ['select name from customers', 'table orders', 'select closed()', 'create table mine ()'])
      await expect(as('web user', statement), statement).rejects.toMatchObject(DENIED);
    expect(await as('reader', 'select count(*) as value from orders')).toBe('100');
  });
});
