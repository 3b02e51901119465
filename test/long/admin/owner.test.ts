// The owner's login on a single real server: in a new database, and in one whose objects belong to the owner role, as release 0.7 left it.
import { expect, test } from 'vitest';
import { SCHEDULER_ACCESS_SQL } from '../../../src/features/admin/roles/scheduler-access.ts';
import { shownSteps } from '../../../src/features/admin/roles/steps.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import { until } from '../../../src/local/wait.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { TASK } from '../../support/lone-server.ts';
import { DENIED, OBJECTS, start } from './owner-lab.ts';

describeVersions([13, 15, 18], 'the owner on PostgreSQL %i', (version) => {
  test('of a new database can name itself, and shares its objects with a second owner', async () => {
    const lab = await start(version);
    await lab.grant('shop', 'owner');
    await lab.as('shop', OBJECTS);
    await lab.expectPlainOwner();
    await lab.expectShared('shop', 'shop');
    expect(await lab.grant('deploy', 'owner')).toContain('-- deploy acts as shop in shop');
    await lab.expectShared('deploy', 'shop');
    await lab.expectShared('shop', 'deploy');
    expect(await lab.owners()).toBe('shop');
    expect((await lab.users()).find(({ name }) => name === 'shop')?.grants).toEqual([
      { database: 'shop', access: 'owner' },
    ]);
    expect(await lab.plan({ kind: 'create-database', name: 'shop' })).toEqual([]);
    await expect(lab.plan({ kind: 'set-owner', name: 'deploy', database: 'shop' })).rejects.toMatchObject({
      problem: { code: 'KN0717' },
    });
    await expect(lab.plan({ kind: 'set-owner', name: 'shop', database: 'deploy' })).rejects.toMatchObject({
      problem: { code: 'KN0730' },
    });
    await expect(lab.plan({ kind: 'set-owner', name: 'shop', database: 'absent' })).rejects.toMatchObject({
      problem: { code: 'KN0707' },
    });
  });

  test('changes only on request, and then no session notices, although its tables are locked', async () => {
    const lab = await start(version);
    const { server } = lab;
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await server.sql("alter role shop createdb connection limit 90 valid until '2100-01-01'");
    await server.sql("alter role shop set work_mem = '7MB'; alter role shop in database shop set lock_timeout = '9s'");
    await lab.as('shop', `${OBJECTS}; alter table orders enable row level security`);
    expect(await lab.plan({ kind: 'create-database', name: 'shop' })).toEqual([]);
    expect(await lab.owners()).toBe('shop_owner');
    await expect(lab.plan({ kind: 'set-owner', name: 'web', database: 'shop' })).rejects.toMatchObject({
      problem: { code: 'KN0718' },
    });
    const login =
      "select row(rolpassword, rolcreatedb, rolconnlimit, rolvaliduntil) as value from pg_authid where rolname = 'shop'";
    const before = await server.sql(login);
    const open = await lab.session('shop');
    const report = await lab.session('analyst');
    await report.query('begin; table orders');
    const changed = new AbortController();
    const logins = [1, 2, 3, 4].map(async () => {
      let count = 0;
      for (; !changed.signal.aborted; count++) await lab.as('shop', 'insert into orders default values');
      return count;
    });

    const shown = await lab.apply({ kind: 'set-owner', name: 'shop', database: 'shop' }).finally(() => {
      changed.abort();
    });

    const rows = (await Promise.all(logins)).reduce((sum, count) => sum + count, 1);
    await report.query('commit');
    expect(shown).not.toContain('SCRAM-SHA-256$');
    expect(await server.sql(login)).toBe(before);
    expect(await lab.as('shop', "select current_setting('work_mem') || current_setting('lock_timeout') as value")).toBe(
      '7MB9s',
    );
    await expect(lab.as('shop_owner', 'select')).rejects.toThrow('not permitted to log in');
    await open.query('discard all');
    await open.query(`create table late (); set ${version < 16 ? 'force_parallel_mode' : 'debug_parallel_query'} = on`);
    expect((await open.query('select count(*)::int from orders')).rows).toEqual([{ count: rows }]);
    expect(await lab.owners()).toBe('shop');
    await lab.expectPlainOwner();
    await lab.expectShared('deploy', 'shop');
    await lab.as('shop', 'create database shop_test');
  });

  test('keeps an MD5 password, and finishes after an interruption', async () => {
    const lab = await start(version);
    await lab.grantAsBefore('shop');
    await lab.server.sql("set password_encryption = md5; alter role shop password 'secret'");
    const password = "select rolpassword as value from pg_authid where rolname = 'shop'";
    const before = await lab.server.sql(password);
    const change = { kind: 'set-owner', name: 'shop', database: 'shop' } as const;
    const [first] = await lab.plan(change);
    expect(shownSteps(await lab.plan(change)).join()).not.toContain(before);
    await lab.server.sql(first?.statements.join('; ') ?? '');
    await lab.apply(change);
    expect(await lab.server.sql(password)).toBe(before);
    expect(await lab.plan({ kind: 'create-database', name: 'shop' })).toEqual([]);
    await lab.expectShared('shop', 'shop');
  });

  test('of two databases takes over their objects, and hands each back to its own role', async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await lab.as('shop', OBJECTS);
    await lab.createDatabase('queue');
    await lab.grant('web', 'read-write', 'queue');
    await lab.grant('analyst', 'read-only', 'queue');
    expect(await lab.grant('shop', 'owner', 'queue')).not.toContain('pg_terminate_backend');
    await lab.as('shop', OBJECTS, 'queue');
    await lab.expectShared('shop', 'shop', 'queue');
    await lab.apply({ kind: 'set-owner', name: 'shop', database: 'shop' });
    expect([await lab.owners(), await lab.owners('queue')]).toEqual(['shop', 'shop']);
    await lab.expectPlainOwner();
    await lab.expectShared('deploy', 'shop');
    await lab.as('shop', "create function secret() returns int language sql as 'select 1'");
    await expect(lab.as('web', 'select secret()')).rejects.toMatchObject(DENIED);

    await lab.apply({ kind: 'drop-user', name: 'shop' });

    expect([await lab.owners(), await lab.owners('queue')]).toEqual(['shop_owner', 'queue_owner']);
    await lab.expectShared('deploy', 'deploy');
    await expect(lab.as('deploy', 'select', 'queue')).rejects.toMatchObject(DENIED);
    await lab.grant('worker', 'owner', 'queue');
    await lab.expectShared('worker', 'worker', 'queue');
    expect(await lab.as('worker', 'select count(*) as value from recent', 'queue')).toBe('1');
  });

  test('leaves a usable database if a locked table stops the change, and is not dropped halfway', async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await lab.as(
      'shop',
      `${OBJECTS}; create table busy ();
      create function add_order() returns void language sql security definer as 'insert into orders default values';
      grant execute on function add_order to web`,
    );
    await lab.createDatabase('queue');
    await lab.grant('shop', 'owner', 'queue');
    const change = { kind: 'set-owner', name: 'shop', database: 'shop' } as const;
    const report = await lab.session('analyst');
    expect(shownSteps(await lab.plan(change)).join('\n')).toMatch(
      /Warning: deploy inherits .* its rights in database queue/,
    );
    await report.query('begin; table busy');

    await expect(lab.apply(change)).rejects.toMatchObject({ code: '55P03' });

    expect(await lab.owners()).toBe('shop,shop_owner');
    await lab.as('web', 'table recent; select add_order()');
    await lab.expectShared('shop', 'deploy');
    await report.query('commit');
    await lab.apply(change);
    expect(await lab.owners()).toBe('shop');
    await lab.as('shop', 'create policy own on orders to shop using (true)');
    await expect(lab.plan({ kind: 'drop-user', name: 'shop' })).rejects.toMatchObject({ problem: { code: 'KN0706' } });
  });

  test('says that its login is disabled if a locked table stops its drop, which can be undone or finished', async () => {
    const lab = await start(version);
    await lab.createDatabase('queue');
    for (const database of ['queue', 'shop']) {
      await lab.grant('shop', 'owner', database);
      await lab.as('shop', `${OBJECTS}; create table busy ()`, database);
    }
    await lab.grant('web', 'read-write', 'queue');
    await lab.grant('analyst', 'read-only', 'queue');
    const drop = { kind: 'drop-user', name: 'shop' } as const;
    const report = await lab.session('analyst');
    const stopDrop = async () => {
      await report.query('begin; table busy');
      await expect(lab.apply(drop)).rejects.toMatchObject({ problem: { code: 'KN0731' } });
      await report.query('commit');
      await expect(lab.as('shop', 'select')).rejects.toThrow('not permitted to log in');
    };

    await stopDrop();
    await lab.server.sql('alter role shop login');
    for (const database of ['queue', 'shop']) {
      await lab.apply({ kind: 'set-owner', name: 'shop', database });
      expect(await lab.owners(database)).toBe('shop');
      await lab.expectShared('shop', 'shop', database);
    }

    await stopDrop();
    await lab.apply(drop);
    expect([await lab.owners(), await lab.owners('queue')]).toEqual(['shop_owner', 'queue_owner']);
  });

  test('can be dropped while a second owner works, and keeps nothing of its other rights', async () => {
    const lab = await start(version);
    await lab.createDatabase('books');
    await lab.grant('shop', 'owner');
    await lab.grant('deploy', 'owner');
    expect(await lab.grant('shop', 'read-only', 'books')).toContain('Warning: deploy gets this access too');
    await lab.as('shop', OBJECTS);
    const leaves = await lab.session('shop');
    const stays = await lab.session('deploy');
    await stays.query('begin; lock table orders');

    await lab.apply({ kind: 'drop-user', name: 'shop' });

    await stays.query('create table late (); commit');
    await expect
      .poll(() =>
        leaves.query('select').then(
          () => 'open',
          () => 'ended',
        ),
      )
      .toBe('ended');
    expect(await lab.owners()).toBe('shop_owner');
    await expect(lab.as('deploy', 'select', 'books')).rejects.toMatchObject(DENIED);
    await expect(lab.as('shop_owner', 'select')).rejects.toThrow('not permitted to log in');
    await lab.expectShared('deploy', 'deploy');
    await lab.apply({ kind: 'set-owner', name: 'deploy', database: 'shop' });
    expect(await lab.owners()).toBe('deploy');
    expect(await lab.as('deploy', 'select count(*) as value from recent')).toBe('1');
  });

  test('can use a dump from before the change, and owns one that is restored for it', async () => {
    const lab = await start(version);
    const { server } = lab;
    await lab.grantAsBefore('shop');
    await lab.as('shop', OBJECTS);
    const file = `${server.dir}/shop.dump`;
    await server.run('pg_dump', '-Fc', '-f', file, 'shop');
    await lab.apply({ kind: 'set-owner', name: 'shop', database: 'shop' });
    const restore = (request: object) => restoreDump(server.dumpContext(server.dir), { file, ...request }, TASK);

    await restore({ as: 'earlier' });
    await lab.as('shop', 'alter table orders add note text', 'earlier');
    await lab.as('web', 'insert into orders default values', 'earlier');
    await restore({ database: 'shop', table: 'later.notes', as: 'copy' });
    await lab.as('shop', 'drop table later.copy');

    await restore({ as: 'moved', owner: 'shop' });
    expect(await lab.owners('moved')).toBe('shop');
    await lab.grant('web', 'read-write', 'moved');
    await lab.grant('analyst', 'read-only', 'moved');
    await lab.grant('deploy', 'owner', 'moved');
    await lab.expectShared('deploy', 'shop', 'moved');
  });
});

test('an owner schedules its own jobs with pg_cron, and none as another role', async () => {
  const lab = await start(15, {
    shared_preload_libraries: 'pg_cron',
    'cron.database_name': 'shop',
    'cron.use_background_workers': 'on',
  });
  await lab.grant('shop', 'owner');
  await lab.server.sql(`create extension pg_cron; ${SCHEDULER_ACCESS_SQL}`, 'shop');
  await lab.as('shop', "select cron.schedule('tick', '* * * * *', 'create table ran as select current_user as value')");
  for (const text of [
    "select cron.schedule_in_database('x', '* * * * *', 'select', 'postgres', 'postgres')",
    "update cron.job set username = 'postgres'",
  ])
    await expect(lab.as('shop', text)).rejects.toMatchObject(DENIED);
  await expect(lab.as('web', "select cron.schedule('* * * * *', 'select')")).rejects.toMatchObject(DENIED);
  expect(await until('the job has run', () => lab.as('shop', 'table ran'), 90_000)).toBe('shop');
  expect(shownSteps(await lab.plan({ kind: 'drop-user', name: 'shop' })).join()).toContain('pg_cron job 1 (tick)');
}, 120_000);
