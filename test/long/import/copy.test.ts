import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import type { ImportRequest } from '../../../src/features/import/api.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { LEFTOVERS, prepareShop, refusedWith, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { LoneServer, smallDisk, TASK, valueAt } from '../../support/lone-server.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { extensionsOf } from '../../support/realistic-database.ts';

const NAMES = 'select array_agg(name::text order by name::text) as value from customers';

async function expectUsable(as: (user: string, statement: string) => Promise<string>): Promise<void> {
  expect(await as('reader', NAMES)).toBe('Ann,anna,bob,Zoë');
  expect(await as('reader', 'select count as value from a_report')).toBe('100');
  expect(await as('reader', 'select count(*) as value from "Odd.schema"."part ""1*$", carts')).toBe('1');
  await expect(as('reader', 'delete from audit')).rejects.toMatchObject({ code: '42501' });
  expect(await as('clerk', 'insert into orders default values returning id as value')).toBe('101');
  expect(await as('clerk', 'select count(*) as value from audit')).toBe('101');
  expect(await as('clerk', "select nextval('tickets') as value")).toBe('9007199254740993');
  expect(await as('clerk', 'select array_agg(id) as value from notes')).toBe('1');
  expect(await as('shop', "select count(*) > 0 as value from pg_stats where tablename = 'customers'")).toBe('true');
  await as('shop', "alter table orders add note text; alter type mood add value 'sent'; create table added ()");
  expect(await as('reader', 'select count(*) as value from added')).toBe('0');
}

describeVersions([13, 18], 'PostgreSQL %i', (version) => {
  test("the application's users can use an imported database", async () => {
    const [hosted, server] = await Promise.all([startHosted(version), LoneServer.start(version)]);
    await hosted.sql("select lo_from_bytea(4711, 'picture')");
    await hosted.asProvider(`alter role ${HOSTED.user} bypassrls; alter table notes force row level security`);
    for (const name of ['idle_in_transaction_session', ...(version >= 17 ? ['idle_session', 'transaction'] : [])])
      await hosted.asProvider(`alter role ${HOSTED.user} set ${name}_timeout = '2s'`);
    const as = await prepareShop(server);
    await server.sql("create extension hstore; alter database shop set work_mem = '7MB'", 'shop');
    const target = targetOn(server);
    const request = requestFor(hosted);

    expect(await planImport(target, request)).toMatchObject({
      problems: [],
      left_out: expect.arrayContaining(['schema _heroku', 'event trigger watch']),
      cluster_file: ['databases:', '  shop:', '    locale: en_US.UTF-8', '    extensions: [citext, pg_buffercache]'],
    });
    expect(await startImport(target, request)).toMatchObject({ outcome: 'imported', compared: { rows: 209 } });

    await expectUsable(as);
    const values =
      "current_setting('timezone'), current_setting('work_mem'), 'a'::citext = 'A', 'a=>1'::hstore -> 'a', length(lo_get(4711))";
    expect(await as('reader', `select concat_ws(' ', ${values}) as value`)).toBe('Asia/Tokyo 7MB t 1 7');
    expect(await as('shop', 'select count(*) as value from notes')).toBe('0');
    await expect(as('reader', 'select wipe()')).rejects.toMatchObject({ code: '42501' });
    expect([await server.sql(LEFTOVERS), await hosted.sql(LEFTOVERS)]).toEqual(['0', '0']);
    await expect(startImport(target, request)).rejects.toMatchObject(refusedWith(ERRORS.notEmpty));
  });
});

test('dump restore --owner makes a hosted dump usable', async () => {
  const [hosted, server] = await Promise.all([startHosted(15), LoneServer.start(15)]);
  const as = await prepareShop(server, HOSTED.locale);
  const restore = async (format: string, name: string) => {
    const file = `${server.dir}/shop.${format}`;
    await server.run(
      'pg_dump',
      `host=${hosted.dir} port=${hosted.port} user=rdsadmin dbname=d8f3`,
      '-F',
      format,
      '-f',
      file,
    );
    return restoreDump(server.dumpContext(server.dir), { file, as: name, owner: 'shop' }, TASK);
  };
  expect((await restore('plain', 'shop')).notes).toContain('left out EVENT TRIGGER watch');
  await expectUsable(as);
  expect((await restore('custom', 'other')).notes).toContain('left out EVENT TRIGGER watch');
  await valueAt({ ...server.target, user: 'shop', database: 'other' }, 'alter table orders add note text');
  await expect(restore('custom', 'shop')).rejects.toMatchObject(refusedWith(ERRORS.notEmpty));
  expect(await server.sql(LEFTOVERS)).toBe('0');
});

test.skipIf(binDirOf(16) === undefined)("a later minor release's column option asks for an update", async () => {
  const [hosted, server] = await Promise.all([startHosted(16, 'create table items (id int)'), LoneServer.start(16)]);
  await prepareShop(server);
  await hosted.asProvider(
    `update pg_attribute set attoptions = '{pg_later=1}' where attrelid = 'items'::regclass and attnum = 1`,
  );
  await expect(startImport(targetOn(server), requestFor(hosted))).rejects.toMatchObject(
    refusedWith(ERRORS.outdatedRelease, 'pg_later'),
  );
});

test.skipIf(binDirOf(16) === undefined)('the plan refuses what cannot work', async () => {
  const [hosted, server] = await Promise.all([startHosted(16), LoneServer.start(15)]);
  const plan = (more: Partial<ImportRequest>) => planImport(targetOn(server), requestFor(hosted, more));
  await expect(plan({ password: 'wrong' })).rejects.toMatchObject(refusedWith(ERRORS.loginRefused));
  await expect(plan({ url: hosted.url.replace('d8f3', 'typo') })).rejects.toMatchObject(
    refusedWith(ERRORS.loginRefused, 'typo'),
  );
  await hosted.asProvider(`create table secrets (); alter table notes force row level security;
    create policy staff on notes to rds_superuser using (true); alter role ${HOSTED.user} noreplication; select lo_create(0)`);
  const url = hosted.url
    .replace('127.0.0.1', 'localhost')
    .replace('require', `verify-full&sslrootcert=${hosted.dir}/data/server.crt`);
  const { problems } = await plan({ url, follow: true, locale: 'xx_XX.UTF-8' });
  expect(problems.map((problem) => ({ problem }))).toMatchObject([
    refusedWith(ERRORS.newerSource),
    refusedWith(ERRORS.unreadable, 'public.secrets'),
    refusedWith(ERRORS.rowsHidden, 'public.notes'),
    refusedWith(ERRORS.policyRoles, 'rds_superuser'),
    refusedWith(ERRORS.cannotFollow, 'PostgreSQL 15'),
    refusedWith(ERRORS.cannotFollow, 'permission denied'),
    refusedWith(ERRORS.cannotFollow, 'large objects'),
    refusedWith(ERRORS.localeMissing),
  ]);
  const [node] = await targetOn(server).checkNodes({ bytes: 2 ** 50, extensions: ['citext', 'absent'], locales: [] });
  expect(node?.problems).toMatchObject([{ code: ERRORS.extensionsMissing.code }, { code: ERRORS.noSpace.code }]);
  await hosted.stop();
  await expect(plan({})).rejects.toMatchObject(refusedWith(ERRORS.unreachable));
  expect(await server.sql(LEFTOVERS)).toBe('0');
});

test('keeps or converts the encoding, leaves out what is named, and loads without privileges', async () => {
  const [hosted, server] = await Promise.all([startHosted(15, ''), LoneServer.start(15)]);
  await hosted.reset("encoding 'WIN1251' locale 'C'");
  await hosted.sql(`create function unprivileged() returns bool language sql as 'select not rolsuper from pg_roles where rolname = session_user';
    create table U&"\\0447" (name text check (unprivileged())); insert into U&"\\0447" values (U&'\\044F');
    create schema old; create table old.things (); create extension hstore`);
  const found =
    "select concat_ws(' ', convert_to(name, 'UTF8'), octet_length(name), to_regclass('old.things'), to_regtype('hstore')) as value from U&\"\\0447\"";
  await startImport(targetOn(server), requestFor(hosted, { database: "my shop's" }));
  expect(await server.sql(found, "my shop's")).toBe(String.raw`\xd18f 1 old.things hstore`);
  await startImport(
    targetOn(server),
    requestFor(hosted, { locale: 'C.UTF-8', exclude_schemas: ['old'], exclude_extensions: ['hstore'] }),
  );
  expect(await server.sql(found, 'shop')).toBe(String.raw`\xd18f 2`);
});

test.skipIf(process.getuid?.() !== 0)(
  'a difference or a full disk ends the copy, and leaves nothing behind',
  async () => {
    const disk = smallDisk(500);
    const [hosted, server] = await Promise.all([startHosted(15), LoneServer.start(15, `${disk}/data`)]);
    const psql = (database: string, statement: string): string =>
      execFileSync(`${binDirOf(15)}/psql`, ['-XAt', '-h', server.dir, '-U', 'postgres', '-c', statement, database], {
        encoding: 'utf8',
      }).trim();
    const importWith = (when: string, fault: () => unknown) =>
      startImport(targetOn(server, { progress: ({ phase }) => void (phase === when && fault()) }), requestFor(hosted));

    const plant = () =>
      psql(
        psql('postgres', "select datname from pg_database where datname ~ 'import'"),
        'update orders set weight = 0.2 where id = 7',
      );
    await expect(importWith('comparing rows', plant)).rejects.toMatchObject(
      refusedWith(ERRORS.differs, 'public.orders'),
    );
    const fill = () => execFileSync('fallocate', ['-l', '250M', `${disk}/filler`]);
    await expect(importWith('copying rows', fill)).rejects.toMatchObject(refusedWith(ERRORS.diskFilling));
    await expect(startImport(targetOn(server), requestFor(hosted))).rejects.toMatchObject(refusedWith(ERRORS.noSpace));

    expect(await server.sql(`${LEFTOVERS} or name ~ '^shop'`)).toBe('0');
    await hosted.sql('alter table orders add note text');
  },
);

test.skipIf(!extensionsOf(15).includes('pg_cron'))(
  'replaces an empty database that has pg_cron, unless it has jobs',
  async () => {
    const parameters = { shared_preload_libraries: 'pg_cron', 'cron.database_name': 'shop' };
    const [hosted, server] = await Promise.all([startHosted(15, ''), LoneServer.start(15, undefined, parameters)]);
    await prepareShop(server);
    await server.sql("create extension pg_cron; select cron.schedule('0 0 29 2 *', 'select')", 'shop');
    await expect(startImport(targetOn(server), requestFor(hosted))).rejects.toMatchObject(refusedWith(ERRORS.notEmpty));
    await server.sql('delete from cron.job', 'shop');
    await startImport(targetOn(server), requestFor(hosted));
    expect(await server.sql('select count(*) as value from cron.job', 'shop')).toBe('0');
  },
);
