import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { abortImport, cleanUpImport } from '../../../src/features/import/end.ts';
import { compareImport } from '../../../src/features/import/follow/compare-live.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { startImport } from '../../../src/features/import/start.ts';
import { readStatuses } from '../../../src/features/import/status.ts';
import { alsoStoppedBy, asSuperuser } from '../../../src/features/import/target.ts';
import { DETACH_SUBSCRIPTIONS } from '../../../src/features/restore/side-effects.ts';
import { inSource, withFault } from '../../support/import-faults.ts';
import {
  LEFTOVERS,
  prepareShop,
  refusedWith,
  requestFor,
  startHosted,
  startOrders,
  targetOn,
} from '../../support/imports.ts';
import { until } from '../../support/kornak-cluster.ts';
import { LoneServer, withQuery } from '../../support/lone-server.ts';
import { binDirOf, describeVersions, useNextPostgres } from '../../support/postgres-versions.ts';
import { scratchDirectory } from '../../support/restores.ts';

useNextPostgres();

const SHOP = { database: 'shop' };
const INSERT = 'insert into orders default values';
/** Updates of these would fail or stall if they were published. */
const AWKWARD = `create table deferred (id int primary key deferrable);
  create table whole (id int, twice int generated always as (id * 2) stored); alter table whole replica identity full;
  create table documents (id int, body json); alter table documents replica identity full;
  insert into deferred values (1); insert into whole values (1); insert into documents values (1, '1')`;

async function following(from: number, to: number) {
  const [hosted, server] = await Promise.all([
    startHosted(from),
    LoneServer.start(to, undefined, { wal_retrieve_retry_interval: '200ms' }),
  ]);
  await hosted.sql(AWKWARD);
  await hosted.asProvider(`alter role ${HOSTED.user} bypassrls; alter table notes force row level security`);
  const as = await prepareShop(server);
  const target = targetOn(server);
  const orders = startOrders(hosted);
  expect(await startImport(target, requestFor(hosted, { follow: true }))).toMatchObject({ outcome: 'following' });
  const staging = await server.sql('select subname as value from pg_subscription');
  const status = async () => (await asSuperuser(target, (query) => readStatuses(query, target)))[0];
  const leftovers = async () => [await server.sql(LEFTOVERS), await hosted.sql(LEFTOVERS)];
  return { hosted, server, as, target, orders, staging, status, leftovers };
}

describeVersions([13, 14, 15, 16, 17, 18], 'from PostgreSQL %i', (from) => {
  const to = { 13: 16, 14: 18, 15: 17 }[from] ?? from;

  test.skipIf(binDirOf(to) === undefined)(`moves a busy shop to ${to}`, async () => {
    const { hosted, server, as, target, orders, status, leftovers } = await following(from, to);
    await hosted.sql(`update audit set order_id = order_id; update deferred set id = 2; update whole set id = 2; update documents set id = 2;
      update carts set id = 2; update notes set reader = 'clerk'; analyze; refresh materialized view totals`);
    expect(await as('shop', "select to_regclass('orders') as value")).toBe('null');
    expect(await server.sql('select rolsuper as value from pg_subscription join pg_roles r on r.oid = subowner')).toBe(
      'false',
    );
    expect(await compareImport(target, SHOP)).toMatchObject({ compared: { tables: 4 } });
    expect(await status()).toMatchObject({ phase: 'following', trouble: undefined, needs_comparison: false });

    expect(await finishImport(target, SHOP)).toMatchObject({
      outcome: 'finished',
      compared: { tables: 9, sequences: 3 },
    });

    await expect(hosted.sql(INSERT)).rejects.toMatchObject({ code: '25006' });
    await orders.expectAllIn((statement) => as('reader', statement));
    expect(
      await as(
        'clerk',
        'select twice as value from deferred natural join whole natural join documents natural join carts natural join notes',
      ),
    ).toBe('4');
    expect(await as('shop', 'select count(*) as value from notes')).toBe('0');
    expect(await as('reader', 'select count(*) = (table a_report) as value from orders')).toBe('true');
    await as('clerk', INSERT);
    await cleanUpImport(target, SHOP);
    expect([...(await leftovers()), await server.sql(LEFTOVERS, 'shop')]).toEqual(['0', '0', '0']);
  });
});

describeVersions([17], 'faults on PostgreSQL %i', (version) => {
  test('a schema change or a difference blocks the finish, and an abort restores the source', async () => {
    const { hosted, server, target, staging, status, leftovers } = await following(15, version);
    await hosted.sql('create table added (id int)');
    expect((await status())?.trouble).toContain('public.added');
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.schemaChanged, 'public.added'));
    await hosted.sql('drop table added');

    const session = await hosted.connect();
    const migrated = withFault(target, 'comparing rows', () => inSource(hosted, 'create schema added'));
    await expect(finishImport(migrated, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.schemaChanged, 'added'));
    await session.query('select');
    await hosted.asProvider('drop schema added');

    await server.sql('delete from orders where id = 7', staging);
    for (const step of [compareImport, finishImport])
      await expect(step(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.differs, 'public.orders'));
    await server.sql('alter table orders add check (false) not valid', staging);
    await until('the stall is reported', async () => (await status())?.trouble !== undefined);
    expect((await status())?.retained_bytes).toBeGreaterThan(0);

    await abortImport(target, SHOP);
    expect(await leftovers()).toEqual(['0', '0']);
    await hosted.sql(INSERT);
  });

  test('changes that another reader took from the slot block the finish', async () => {
    const { hosted, server, target, staging, status } = await following(15, version);
    await server.sql(`alter subscription ${staging} disable`, staging);
    const isActive = 'select active as value from pg_replication_slots';
    await until('the slot is free', async () => (await hosted.sql(isActive)) === 'false');
    await hosted.sql(INSERT);
    await hosted.sql(`select pg_replication_slot_advance('${staging}', pg_current_wal_lsn())`);
    await server.sql(`alter subscription ${staging} enable`, staging);
    await until('the subscription runs', async () => (await hosted.sql(isActive)) === 'true');

    expect(await status()).toMatchObject({ needs_comparison: true });
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.differs, 'public.orders'));
    await hosted.sql(INSERT);
  });

  test('a subscription that is ahead of its source does not count as caught up', async () => {
    const { server, target, staging } = await following(15, version);
    await server.sql(`alter subscription ${staging} disable`, staging);
    await until('its position has moved', () =>
      server.sql("select pg_replication_origin_advance(roname, 'F/0') from pg_replication_origin"),
    );
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.notCaughtUp, 'lost WAL'));
  });

  test('a failed finish returns the source to service, and the cleanup reports late writes', async () => {
    const { hosted, server, as, target, orders, staging, leftovers } = await following(15, version);
    await hosted.asProvider('create role stranger login');
    const stranger = await hosted.connect('stranger');
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.stillWriting, 'stranger'));
    await stranger.end();

    await (await hosted.connect('rdsadmin')).query("set application_name = 'Kornak monitor'");
    await withQuery({ ...server.target, database: staging }, async (inspector) => {
      await inspector('begin; select from carts for update');
      await expect(finishImport(target, SHOP)).rejects.toMatchObject(
        refusedWith(ERRORS.failed, 'lock timeout; the source accepts writes again'),
      );
    });

    const reconnect = () => server.sql('select pg_terminate_backend(pid) from pg_stat_subscription');
    await expect(
      finishImport({ ...target, progress: ({ phase }) => void (phase.startsWith('stopping') && reconnect()) }, SHOP),
    ).rejects.toMatchObject(refusedWith(ERRORS.notCaughtUp, 'reconnected'));

    const cancel = new AbortController();
    const cancelled = {
      ...alsoStoppedBy(target, cancel.signal),
      passPointOfNoReturn: () => Promise.resolve(cancel.abort()),
    };
    await expect(finishImport(cancelled, SHOP)).rejects.toMatchObject(
      refusedWith(ERRORS.failed, 'accepts writes again'),
    );
    await hosted.sql(`${INSERT}; update notes set reader = 'clerk'`);

    const override = () => hosted.sql(`begin read write; ${INSERT}; commit`);
    const overridden = finishImport(
      { ...target, progress: ({ phase }) => void (phase.startsWith('copying') && override()) },
      SHOP,
    );
    await expect(overridden).rejects.toMatchObject(refusedWith(ERRORS.stillWriting, 'public.orders'));

    await finishImport(target, SHOP);
    await orders.expectAllIn((statement) => as('reader', statement));
    await expect(abortImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.wrongPhase));
    await override();
    await expect(cleanUpImport(target, SHOP)).rejects.toMatchObject(
      refusedWith(ERRORS.lateWrites, 'public.orders (changes: 1), public.audit'),
    );
    await cleanUpImport(target, { ...SHOP, discard_late_writes: true });
    expect(await leftovers()).toEqual(['0', '0']);
  });

  test('a restored copy leaves the slot alone, and an import can end without its source', async () => {
    const { hosted, server, target } = await following(15, version);
    await server.sql(DETACH_SUBSCRIPTIONS);
    await expect(finishImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.wrongPhase, 'restored'));
    expect((await abortImport(target, SHOP)).notes[1]).toContain('pg_drop_replication_slot');
    expect(await hosted.sql('select count(*) as value from pg_replication_slots')).toBe('1');

    await startImport(target, requestFor(hosted, { follow: true }));
    await hosted.stop();
    await expect(abortImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.unreachable));
    expect((await abortImport(target, { ...SHOP, without_source: true })).notes[0]).toContain(
      'pg_drop_replication_slot',
    );
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });
});

describeVersions([18], 'extensions on PostgreSQL %i', (version) => {
  test("brings over the user's rows in an extension's table, such as PostGIS has", async () => {
    const dir = scratchDirectory('extension');
    writeFileSync(`${dir}/extension/units.control`, "default_version = '1'\n");
    writeFileSync(
      `${dir}/extension/units--1.sql`,
      `create table units (id serial primary key); insert into units default values; grant all on units, units_id_seq to public;
      select pg_extension_config_dump('units', 'where id > 1'); select pg_extension_config_dump('units_id_seq', '')`,
    );
    const path = `$system:${dir}`;
    const [hosted, server] = await Promise.all([
      startHosted(version, ''),
      LoneServer.start(version, undefined, { extension_control_path: path }),
    ]);
    await hosted.asProvider(
      `set extension_control_path = '${path}'; create extension units; insert into units default values`,
    );
    await startImport(targetOn(server), requestFor(hosted, { follow: true }));
    await hosted.sql('insert into units default values');
    await finishImport(targetOn(server), SHOP);
    await server.sql('insert into units default values', 'shop');
    expect(await server.sql('select array_agg(id order by id) as value from units', 'shop')).toBe('1,2,3,4');
  });
});
