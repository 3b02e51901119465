// The source's application, subscribers and poolers keep working during an import.
import { spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { abortImport, cleanUpImport } from '../../../src/features/import/end.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { readStatuses } from '../../../src/features/import/status.ts';
import { asSuperuser } from '../../../src/features/import/target.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { findServerOwner } from '../../../src/local/process/postgres-account.ts';
import { END_IMPORT, inCopy, inSource, withFault } from '../../support/import-faults.ts';
import { FOREIGN_KEYS } from '../../support/import-schemas.ts';
import { LEFTOVERS, refusedWith, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { until } from '../../support/kornak-cluster.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { describeVersions, useNextPostgres } from '../../support/postgres-versions.ts';

useNextPostgres();

const SHOP = { database: 'shop' };
const PGBOUNCER = '/usr/sbin/pgbouncer';
const ORDERS = 'create table orders (id serial primary key); grant all on orders, orders_id_seq to public';
const ORDER = 'begin read write; insert into orders default values; commit';
const ACCESS = `select array_agg(datname || entry::text order by datname, entry::text) || array(select setconfig::text from pg_db_role_setting) as value
  from pg_database, unnest(coalesce(datacl, acldefault('d', datdba))) entry`;
const KEYS = `select array_agg(concat_ws(' ', conrelid::regclass, conname, pg_get_constraintdef(oid), obj_description(oid)) order by conname) as value
  from pg_constraint where contype = 'f' and conparentid = 0`;

async function servers(version: number, schema: string) {
  const [hosted, server] = await Promise.all([
    startHosted(15, schema),
    LoneServer.start(version, undefined, { wal_retrieve_retry_interval: '200ms', archive_mode: 'off' }),
  ]);
  const target = targetOn(server);
  return { hosted, server, target, follow: () => startImport(target, requestFor(hosted, { follow: true })) };
}

describeVersions([17], 'PostgreSQL %i', (version) => {
  test("another feed gets only the application's changes, and can still connect after the finish", async () => {
    const { hosted, target, follow } = await servers(version, ORDERS);
    await hosted.asProvider('create role feed login replication; create publication everything for all tables');
    await hosted.sql("select pg_create_logical_replication_slot('feed', 'pgoutput')", 'feed');
    await follow();
    await hosted.sql(ORDER);
    await finishImport(target, SHOP);
    await cleanUpImport(target, SHOP);

    const types = `select string_agg(chr(get_byte(data, 0)), '') as value from pg_logical_slot_get_binary_changes('feed', null, null,
      'proto_version', '1', 'publication_names', 'everything', 'messages', 'true')`;
    // Begin, relation, insert and commit.
    expect(await hosted.sql(types, 'feed')).toBe('BRIC');
  });

  test('the finish keeps other logins out, names the rest, and restores the grants if it fails', async () => {
    const { hosted, target, follow } = await servers(version, ORDERS);
    const connect = `grant connect on database ${HOSTED.database} to`;
    await hosted.asProvider(`create role web login; create role "odd; ""one" login; create role staff; create role clerk login in role staff;
      create role rdstopmgr login; create role deputy login in role ${HOSTED.user}; create role granter; create role guest login;
      ${connect} staff; ${connect} "odd; ""one", granter with grant option; set role granter; ${connect} guest`);
    const before = await hosted.sql(ACCESS);
    await follow();

    await expect(
      finishImport(
        withFault(target, 'copying', () => inSource(hosted, END_IMPORT)),
        SHOP,
      ),
    ).rejects.toMatchObject(refusedWith(ERRORS.failed, 'accepts writes again'));
    expect(await hosted.sql(ACCESS)).toBe(before);

    await hosted.asProvider(`create role leaver; ${connect} leaver`);
    const cutOff = () => inSource(hosted, `begin read write; alter role ${HOSTED.user} nologin; commit; ${END_IMPORT}`);
    for (const _ of ['first', 'repeated']) {
      await expect(finishImport(withFault(target, 'copying', cutOff), SHOP)).rejects.toMatchObject(
        refusedWith(ERRORS.leftReadOnly),
      );
      await hosted.asProvider(`alter role ${HOSTED.user} login; drop role if exists leaver`, 'postgres');
    }
    await abortImport(target, SHOP);
    expect(await hosted.sql(ACCESS)).toBe(before);
    await hosted.sql(ORDER, 'web');

    await follow();
    const { source_logins: logins, notes } = await finishImport(target, SHOP);
    for (const user of ['web', 'clerk', 'odd; "one'])
      await expect(hosted.sql(ORDER, user)).rejects.toMatchObject({ code: '42501' });
    expect(logins?.map(({ name }) => name)).toEqual(['deputy', 'guest', 'rdsadmin', 'rdstopmgr', HOSTED.user]);
    await hosted.sql('select', 'web', 'postgres');

    const trouble = async () => (await asSuperuser(target, (query) => readStatuses(query, target)))[0]?.trouble;
    expect(await trouble()).toBeUndefined();
    await hosted.sql(ORDER);
    await until('the write is reported', async () => (await trouble())?.includes('public.orders') === true);
    await hosted.sql(`begin read write; ${notes.at(-1)?.split('clients: ')[1]} commit`);
    expect(await hosted.sql(ACCESS)).toBe(before);
  }, 600_000);

  test('TRUNCATE CASCADE replicates whatever refers to the table, and the foreign keys arrive', async () => {
    const { hosted, server, target, follow } = await servers(version, FOREIGN_KEYS);
    const reload = async (id: number): Promise<void> => {
      const inserts = ['tags', 'keyless', 'unlogged', 'parted', 'below'].map(
        (name) => `insert into ${name} values (${id})`,
      );
      await hosted.sql(`truncate tags cascade; ${inserts.join('; ')}`);
      await until('the reload arrives', () => inCopy(server, 'table part') === String(id));
    };
    await follow();
    await reload(1);
    const failing = { ...target, passPointOfNoReturn: () => Promise.reject(new Error('cancelled')) };
    await expect(finishImport(failing, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.failed, 'cancelled'));
    await reload(2);

    expect(await finishImport(target, SHOP)).toMatchObject({ compared: { rows: 5, unequal: [] } });
    expect(await server.sql(KEYS, 'shop')).toBe(await hosted.sql(KEYS));
    await expect(server.sql('insert into part values (3)', 'shop')).rejects.toMatchObject({ code: '23503' });
    expect(await server.sql(LEFTOVERS, 'shop')).toBe('0');
  });

  test('the finish gets past a TRUNCATE that reached a large partitioned table', async () => {
    const { hosted, server, target, follow } = await servers(
      version,
      `create table tags (id int primary key); create table parted (id int primary key, tag int references tags, note text) partition by range (id);
      create table part partition of parted default with (fillfactor = 10);
      insert into parted select id, null, repeat('x', 500) from generate_series(1, 17000) id`,
    );
    await follow();
    expect(inCopy(server, KEYS)).toContain('parted_tag_fkey');
    await hosted.sql('truncate tags cascade; insert into tags values (1)');
    expect(await finishImport(target, SHOP)).toMatchObject({ compared: { rows: 1, unequal: [] } });
    expect(await server.sql(KEYS, 'shop')).toBe(await hosted.sql(KEYS));
  });

  test.skipIf(!existsSync(PGBOUNCER))("a plan sets nothing in a pooler's sessions", async () => {
    const { hosted, target } = await servers(version, ORDERS);
    const [port = 0] = await freePorts(1);
    const file = `${hosted.dir}/pgbouncer.ini`;
    const lines = [
      `[databases]\n${HOSTED.database} = host=${hosted.dir} port=${hosted.port} user=${HOSTED.user} pool_size=1`,
      `[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir = ${hosted.dir}`,
      'auth_type = any\npool_mode = transaction\nignore_startup_parameters = options\n',
    ];
    writeFileSync(file, lines.join('\n'));
    const pooler = spawn(PGBOUNCER, [file], { ...findServerOwner(), stdio: 'ignore' });
    onTestFinished(() => void pooler.kill('SIGKILL'));
    const settings = () =>
      valueAt(
        { host: hosted.dir, port, database: HOSTED.database },
        "select concat(pg_backend_pid(), array_agg(name)) as value from pg_settings where source = 'session' and name <> 'application_name'",
      );
    const before = await until('the pooler answers', settings);

    const url = `postgres://${HOSTED.user}@127.0.0.1:${port}/${HOSTED.database}?sslmode=disable`;
    await expect(planImport(target, requestFor(hosted, { url }))).rejects.toMatchObject(refusedWith(ERRORS.pooled));
    expect(await settings()).toBe(before);
  });
});
