// What a restore does more often, or keeps in memory, when a database has more of something.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readArchive } from '../../../src/features/import/load/archive.ts';
import { readFixedPaths } from '../../../src/features/import/load/search-path.ts';
import { targetOn } from '../../support/imports.ts';
import { withQuery } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { startWithDatabase } from '../../support/round-trip.ts';

/** Its functions come both before and after its tables, and one needs a search path when a table is created. */
function tenant(name: string): string {
  return `create schema ${name}; set search_path = ${name}; create type size as enum ('s');
    create function label(int) returns text immutable language sql set search_path from current as $$select case when 's'::size is null then '' end$$;
    create table customers (id int primary key, label text generated always as (label(id)) stored); insert into customers values (1);
    create index on customers (label); comment on index customers_label_idx is 'plain';
    create function known(customers) returns bool language sql as 'select exists (table ${name}.customers)';
    create table orders (customer customers check (known(customer))); insert into orders select customers from customers;
    alter function label reset all;`;
}

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  test('more tenants need no more runs of pg_restore', async () => {
    const { server, as, dump, restore } = await startWithDatabase(version, { parameters: { log_connections: 'on' } });
    const runs = () => readFileSync(`${server.dir}/log`, 'utf8').split('application_name=pg_restore').length;
    const runsWith = async (name: string, count: number) => {
      await as('app', 'shop', Array.from({ length: count }, (_, at) => tenant(`${name}${at}`)).join(''));
      const id = await dump('shop');
      const before = runs();
      await restore({ dump: id, database: 'shop', as: name, owner: 'stage' });
      return runs() - before;
    };
    const few = await runsWith('few', 12);
    expect(await runsWith('many', 24)).toBe(few);
    expect(few).toBeGreaterThan(0);
    const comments = "select count(*) as value from pg_description where description = 'plain'";
    expect(await server.sql(comments, 'many')).toBe('36');
  });

  test('before a new database is analyzed, its functions do not each cause a scan of the catalog', async () => {
    const { server, as } = await startWithDatabase(version, { parameters: { autovacuum: 'off' } });
    for (let from = 0; from < 3_000; from += 500) {
      const tenants = Array.from({ length: 500 }, (_, at) => `t${from + at}`).map(
        (name) => `create schema ${name}; create table ${name}.items (id int);
          create function ${name}.one() returns int immutable language sql as 'select 1';
          create function ${name}.every() returns setof ${name}.items language sql as 'table ${name}.items';`,
      );
      await as('app', 'shop', tenants.join(''));
    }
    await as('app', 'shop', 'create index on t0.items ((id + t0.one()))');
    const [scans] = await withQuery({ ...server.target, database: 'shop' }, async (query) => {
      await query("begin; set local statement_timeout = '60s'");
      await readFixedPaths(query, ['public'], {});
      return query('select max(seq_scan)::int as most from pg_stat_xact_sys_tables');
    });
    expect(scans?.['most']).toBeLessThan(100);
  });

  test('large objects return with their rights and comments, and take one entry in memory', async () => {
    const { server, as, dump, restore } = await startWithDatabase(version);
    await as(
      'app',
      'shop',
      `select lo_from_bytea(n, n::text::bytea) from generate_series(20001, 21500) n;
      grant select on large object 20007 to reader; comment on large object 20008 is 'a scan'`,
    );
    const file = `${server.dir}/shop.dump`;
    await server.run('pg_dump', '-Fc', '-f', file, 'shop');
    expect((await readArchive(targetOn(server), file)).entries.length).toBeLessThan(30);

    const source = { dump: await dump('shop'), database: 'shop' };
    await restore({ ...source, as: 'copy' });
    await restore({ ...source, as: 'staging', owner: 'stage' });

    const state = (
      rights: string,
    ) => `select md5(string_agg(concat(oid, lo_get(oid), obj_description(oid, 'pg_largeobject'), ${rights}),
      '' order by oid)) as value from pg_largeobject_metadata`;
    expect(await server.sql(state('lomowner, lomacl'), 'copy')).toBe(
      await server.sql(state('lomowner, lomacl'), 'shop'),
    );
    expect(await server.sql(state("''"), 'staging')).toBe(await server.sql(state("''"), 'shop'));
  });
});
