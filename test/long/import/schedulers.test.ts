// An import beside what an application does by itself: scheduled jobs, and partitions that come and go.
import { existsSync } from 'node:fs';
import { assert, expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { sizeText } from '../../../src/core/model/units.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { stepPlan } from '../../../src/features/import/cli/texts.ts';
import { cleanUpImport } from '../../../src/features/import/end.ts';
import { compareImport } from '../../../src/features/import/follow/compare-live.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { TABLE } from '../../../src/features/import/record-table.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { readStatuses } from '../../../src/features/import/status.ts';
import { asSuperuser } from '../../../src/features/import/target.ts';
import { inCopy, inSource, withFault } from '../../support/import-faults.ts';
import { JOBS, UNUSUAL_DAYS } from '../../support/import-schemas.ts';
import { LEFTOVERS, prepareShop, refusedWith, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { until } from '../../support/kornak-cluster.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { binDirOf, describeVersions, useNextPostgres } from '../../support/postgres-versions.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

useNextPostgres();

const SHOP = { database: 'shop' };

const day = (number: number, name = `day_${number}`): string =>
  `create table ${name} partition of jobs for values from (${number}) to (${number + 1});
   insert into jobs values (${number}, 1, 1, 'new'); insert into results values (${number}, 1)`;

const ROWS = `select string_agg(tableoid::regclass || jobs::text, ' ' order by day, id) || (select count(*) from results) as value from jobs`;
const SHAPE = `select string_agg(line, E'\\n' order by line collate "C") as value from (
  select concat_ws(' ', relname, relkind, relforcerowsecurity, pg_get_expr(relpartbound, oid), (select inhparent::regclass from pg_inherits where inhrelid = oid))
    from pg_class where relnamespace = 'public'::regnamespace
  union all select concat_ws(' ', conrelid::regclass, pg_get_constraintdef(oid)) from pg_constraint
    where connamespace = 'public'::regnamespace and contype <> 'n'
  union all select tgrelid::regclass || tgname from pg_trigger where tgname = 'kept') lines(line)`;

/** Every object that a plain createdb lacks, and the replication origins. */
const OBJECTS = `select string_agg(name, ', ' order by name collate "C") as value from (
  select 'schema ' || nspname from pg_namespace where oid >= 16384 and nspname <> 'public' and nspname !~ '^pg_'
  union all select 'relation ' || relname from pg_class where oid >= 16384 and relname !~ '^pg_toast'
  union all select 'function ' || proname from pg_proc where oid >= 16384
  union all select 'trigger ' || tgname from pg_trigger where not tgisinternal
  union all select 'event trigger ' || evtname from pg_event_trigger
  union all select 'publication ' || pubname from pg_publication
  union all select 'subscription ' || subname from pg_subscription
  union all select 'origin ' || roname from pg_replication_origin) names(name)`;

async function servers(from: number, to: number, schema: string) {
  const [hosted, server] = await Promise.all([
    startHosted(from, schema),
    LoneServer.start(to, undefined, { wal_retrieve_retry_interval: '200ms' }),
  ]);
  return { hosted, server, target: targetOn(server) };
}

describeVersions([13, 18], 'from PostgreSQL %i', (from) => {
  const to = Math.max(from, 16);

  test.skipIf(binDirOf(to) === undefined)('the finish follows partitions that are added and dropped', async () => {
    const { hosted, server, target } = await servers(from, to, JOBS);
    await hosted.asProvider(`alter role ${HOSTED.user} bypassrls`);
    const as = await prepareShop(server);
    const request = requestFor(hosted, { follow: true });
    const trouble = async () => (await asSuperuser(target, (query) => readStatuses(query, target)))[0]?.trouble;
    const atSource = (statement: string): string => inSource(hosted, `set role ${HOSTED.user}; ${statement}`);
    expect((await planImport(target, request)).notes.join()).toContain('adds to public.jobs');
    await startImport(target, request);

    await hosted.sql(`${UNUSUAL_DAYS}; ${day(4)}; alter table day_4 add foreign key (id) references queues`);
    await until('the new partitions are no trouble', async () => (await trouble()) === undefined);
    expect((await compareImport(target, SHOP)).notes.join()).toContain('public.day_4');

    await hosted.sql('alter table day_1 rename to renamed');
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.schemaChanged, 'renamed'));
    await hosted.sql(`alter table renamed rename to day_1; update jobs set note = 'last' where day in (0, 2);
      delete from results; alter table jobs detach partition day_0; alter table jobs detach partition day_4`);
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.schemaChanged, 'day_0'));
    await hosted.sql('drop table day_0, day_4');

    const tooLate = withFault(target, 'stopping writes', () => atSource(day(5)));
    await expect(finishImport(tooLate, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.partitionsChanged, 'day_5'));
    await finishImport(
      withFault(target, 'comparing rows', () => atSource(day(6))),
      SHOP,
    );

    expect(await server.sql(ROWS, 'shop'), LOST_COMMIT).toBe(await hosted.sql(ROWS));
    expect(await server.sql(SHAPE, 'shop')).toBe(await hosted.sql(SHAPE));
    expect(await as('reader', 'select count(*) as value from day_6')).toBe('1');
    expect((await cleanUpImport(target, SHOP)).notes.join()).toContain('No imported table was written');
  });
});

describeVersions([17], 'on PostgreSQL %i', (version) => {
  test('a new partition takes rows from a default partition that does not replicate', async () => {
    const { hosted, server, target } = await servers(
      version,
      version,
      `create table events (day int) partition by list (day); create table rest partition of events default;
      insert into events values (1), (2)`,
    );
    await startImport(target, requestFor(hosted, { follow: true }));
    await hosted.sql(
      'delete from rest where day = 1; create table first partition of events for values in (1); insert into events values (1)',
    );
    await finishImport(target, SHOP);
    const rows = "select string_agg(tableoid::regclass::text || day, ' ' order by day) as value from events";
    expect(await server.sql(rows, 'shop'), LOST_COMMIT).toBe('first1 rest2');
  });

  test("a new partition does not make the finish check a large table's foreign key again", async () => {
    const { hosted, server, target } = await servers(
      version,
      version,
      `create table tags (id int primary key); insert into tags values (1);
      create table events (id int primary key, tag int references tags, note text) partition by range (id);
      create table old partition of events for values from (0) to (20000) with (fillfactor = 10);
      insert into events select id, 1, repeat('x', 800) from generate_series(1, 17000) id`,
    );
    await startImport(target, requestFor(hosted, { follow: true }));
    const key = "select oid as value from pg_constraint where conrelid = 'public.events'::regclass and contype = 'f'";
    const before = inCopy(server, key);
    await hosted.sql(
      'create table new partition of events for values from (20000) to (maxvalue); insert into events values (20000, 1)',
    );
    const [status] = await asSuperuser(target, (query) => readStatuses(query, target));
    assert(status);
    expect(stepPlan('finish', status).join(), 'the size of the new partition').toContain(sizeText(8192));
    await finishImport(target, SHOP);
    expect([await server.sql(key, 'shop'), await server.sql('select id as value from new', 'shop')]).toEqual([
      before,
      '20000',
    ]);
  });

  test('a partition is created again under its name, and a late row of a dropped one goes to the default', async () => {
    const { hosted, server, target } = await servers(version, version, JOBS);
    await startImport(target, requestFor(hosted, { follow: true }));
    await hosted.sql(`alter table jobs detach partition day_0; alter table jobs detach partition day_1; drop table day_0, day_1;
      ${day(7, 'day_0')}; insert into jobs values (1, 2, 1, 'late')`);
    await finishImport(target, SHOP);
    expect(await server.sql(ROWS, 'shop'), LOST_COMMIT).toBe(await hosted.sql(ROWS));
    expect(await server.sql(SHAPE, 'shop')).toBe(await hosted.sql(SHAPE));
  });

  test('partitions are dropped although rows and keys of the copy still refer to them', async () => {
    const { hosted, server, target } = await servers(
      version,
      version,
      `create table events (id int unique) partition by list (id); create table notes (id int references events (id));
      create table a partition of events for values in (1); insert into events values (1); insert into notes values (1);
      create table keyed (id int primary key) partition by list (id); create table b partition of keyed for values in (1);
      create table c partition of keyed for values in (2); alter table c add foreign key (id) references b not valid`,
    );
    await startImport(target, requestFor(hosted, { follow: true }));
    await hosted.sql('delete from notes; alter table events detach partition a; drop table a, b, c');
    await finishImport(target, SHOP);
    expect(await server.sql(SHAPE, 'shop')).toBe(await hosted.sql(SHAPE));
  });

  test('a partition that is dropped during the comparison does not cost the comparison', async () => {
    const { hosted, server, target } = await servers(version, version, JOBS);
    await startImport(target, requestFor(hosted, { follow: true, jobs: 1 }));
    const drop = 'alter table jobs detach partition day_1; drop table day_1';
    await finishImport(
      withFault(target, 'comparing rows', () => inSource(hosted, drop)),
      SHOP,
    );
    expect(await server.sql(ROWS, 'shop'), LOST_COMMIT).toBe(await hosted.sql(ROWS));
  });

  test('an import that Kornak 0.7 began follows new partitions, and refuses to attach a known table', async () => {
    const { hosted, server, target } = await servers(
      version,
      version,
      `create table events (id int primary key) partition by list (id); create table loose (id int primary key);
      insert into loose values (2)`,
    );
    await startImport(target, requestFor(hosted, { follow: true }));
    await server.sql(`update ${TABLE} set record = record::jsonb #- '{signature,version}' #- '{signature,partitions}'`);
    await hosted.sql(`create table first partition of events for values in (1); insert into events values (1);
      alter table events attach partition loose for values in (2)`);
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.schemaChanged, 'loose'));
    await hosted.sql('alter table events detach partition loose');
    await finishImport(target, SHOP);
    const rows = 'select array(table events union all table loose order by 1) as value';
    expect(await server.sql(rows, 'shop'), LOST_COMMIT).toBe('1,2');
  });

  test.each([false, true])('nothing of the import remains on either side, with follow: %s', async (follow) => {
    const { hosted, server, target } = await servers(version, version, JOBS);
    await hosted.asProvider('drop schema _heroku, heroku_ext cascade; drop extension pg_buffercache');
    const theirs = await hosted.asProvider(OBJECTS);
    const agents = await server.sql(OBJECTS);
    await startImport(target, requestFor(hosted, { follow }));
    if (follow) for (const step of [finishImport, cleanUpImport]) await step(target, SHOP);
    expect([await hosted.asProvider(OBJECTS), await server.sql(OBJECTS, 'shop')]).toEqual([theirs, theirs]);
    expect(await server.sql(OBJECTS)).toBe(agents);
    expect([await server.sql(LEFTOVERS), await hosted.sql(LEFTOVERS)]).toEqual(['0', '0']);
  });

  const hasCron = existsSync('/usr/lib/postgresql/15/lib/pg_cron.so');

  test.skipIf(!hasCron)("pg_cron's launcher is no client, but its jobs are", async () => {
    const ticks = `create table ticks (id serial primary key);
      create procedure tick() language plpgsql as 'begin loop insert into public.ticks default values; commit; perform pg_sleep(0.05); end loop; end'`;
    const { hosted, server, target } = await servers(15, version, ticks);
    const settings = { 'cron.database_name': HOSTED.database, 'cron.host': hosted.dir };
    await hosted.asProvider("alter system set shared_preload_libraries = 'pg_cron'");
    await hosted.restart();
    for (const [name, value] of Object.entries(settings))
      await hosted.asProvider(`alter system set ${name} = '${value}'`);
    await hosted.restart();
    await hosted.asProvider(`create role admin superuser login; create extension pg_cron;
      select cron.schedule_in_database(login, '@reboot', 'call tick()', '${HOSTED.database}', login) from unnest(array['admin', '${HOSTED.user}']) login`);
    await hosted.restart();
    const running = "select count(*) as value from pg_stat_activity where query = 'call tick()'";
    await until('both jobs run', async () => (await hosted.asProvider(running)) === '2');

    const asAdmin = (statement: string) => hosted.sql(statement, 'admin', 'postgres');
    // The launcher's user must not pass for one of the provider's.
    await asAdmin('alter role rdsadmin rename to boss');
    const request = requestFor(hosted, { follow: true, accept_missing: ['cron'] });
    const warnings = async () => (await planImport(target, request)).notes.filter((it) => it.includes('will refuse'));
    expect(await warnings()).toEqual([
      expect.stringMatching(/only a superuser can end the sessions of admin \(pg_cron\)\.$/),
    ]);
    await startImport(target, request);
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.stillWriting, 'admin (pg_cron)'));

    await asAdmin(
      "select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = 'admin' and query = 'call tick()'",
    );
    await finishImport(target, SHOP);
    const count = 'select count(*) as value from ticks';
    expect(await server.sql(count, 'shop'), LOST_COMMIT).toBe(await hosted.sql(count));
    expect(
      await hosted.sql("select count(*) as value from pg_stat_activity where application_name = 'pg_cron scheduler'"),
    ).toBe('1');
  });
});
