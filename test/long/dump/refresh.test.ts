// The weekly refresh of a staging copy.
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { LEFTOVERS, refusedWith } from '../../support/imports.ts';
import { TASK } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { startWithDatabase } from '../../support/round-trip.ts';

const WEEK = 'select week as value from orders';

async function start(version: number) {
  const lab = await startWithDatabase(version);
  await lab.as('app', 'shop', 'create table orders as select 1 as week');
  const request = { dump: await lab.dump('shop'), database: 'shop', as: 'staging', owner: 'stage', replace: true };
  await lab.restore(request);
  return { ...lab, request };
}

describeVersions([15, 18], 'a refresh on PostgreSQL %i', (version) => {
  test('works while people are connected, and keeps their access', async () => {
    const { server, as, restore, dump, createUser, request } = await start(version);
    const users = [
      ['deploy', 'owner'],
      ['web', 'read-write'],
      ['tester', 'read-only'],
      ['guest', 'connect'],
    ] as const;
    for (const [name, access] of users) await createUser(name, { database: 'staging', access });
    await as(
      'stage',
      'staging',
      'create table scratch (); alter table orders add extra int; grant select (week, extra) on orders to guest; grant all on scratch to guest',
    );
    await server.sql("alter database staging set app.key = 'own'");
    const session = new Client({ ...server.target, user: 'tester', password: 'tester', database: 'staging' });
    await session.on('error', () => undefined).connect();
    onTestFinished(() => session.end());
    await session.query('begin; table orders');
    await as('app', 'shop', 'update orders set week = 2');
    const next = { ...request, dump: await dump('shop') };

    await expect(
      restore(next, { ...TASK, passPointOfNoReturn: () => Promise.reject(new Error('cancelled')) }),
    ).rejects.toThrow('cancelled');
    expect((await session.query(WEEK)).rows).toEqual([{ value: 1 }]);
    const { notes } = await restore(next);

    for (const [name, access] of users) {
      expect(notes?.join()).toContain(`${name} (${access})`);
      expect(await as(name, 'staging', WEEK)).toBe('2');
    }
    expect(
      await as(
        'deploy',
        'staging',
        "select concat(current_user, current_setting('app.key'), to_regclass('scratch')) as value",
      ),
    ).toBe('stageown');
    await expect(as('reader', 'staging')).rejects.toMatchObject({ code: '42501' });
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });

  test('drops nothing but a staging copy of the same database', async () => {
    const { server, restore, dump, request } = await start(version);
    const expectRefused = (change: object, reason: string) =>
      expect(restore({ ...request, ...change })).rejects.toMatchObject(refusedWith({ code: 'KN0320' }, reason));

    for (const as of ['shop', '"shop"'])
      expect(() => restore({ ...request, as, owner: 'app' })).toThrow('the original');
    await expectRefused({ dump: await dump('staging'), database: 'staging', as: 'shop', owner: 'app' }, 'not marked');
    await expectRefused({ owner: 'reader' }, 'no owner access');
    await server.sql('alter database staging rename to promoted; alter database shop rename to staging');
    await expectRefused({ as: 'promoted' }, 'not marked');
    await expectRefused({ owner: 'app' }, 'it is the original');
    await server.sql('drop database staging');
    await server.sql('alter database promoted rename to staging');
    await expectRefused({}, 'is gone');
    await server.sql('create database shop');
    const later = await dump('shop');
    await expectRefused({ dump: later }, 'an earlier database');
    await server.sql(`comment on database staging is 'Kornak: staging copy "staging" of "shop" (version 1)'`);
    expect(await restore({ ...request, dump: later })).toMatchObject({ rows: 0 });
  });

  test('gives back no right that was revoked, and removes what a killed one has left', async () => {
    const { server, as, restore, createUser, request } = await start(version);
    await createUser('web', { database: 'staging', access: 'read-write' });
    await createUser('tester', { database: 'staging', access: 'read-only' });
    await as(
      'stage',
      'staging',
      'revoke connect on database staging from staging_rw; revoke all on orders from staging_ro; create policy own on orders',
    );
    const left = 'kornak_dump_restore_0a1b2c3d';
    await server.sql(`create role ${left} login in role stage; grant connect on database staging to ${left}`);
    await server.sql(`create database ${left}_replaced`);

    expect((await restore(request)).notes?.join()).toContain('own on public.orders');

    for (const user of ['web', 'tester'])
      await expect(as(user, 'staging', WEEK)).rejects.toMatchObject({ code: '42501' });
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });

  test("a load that fails under a dropped database's name leaves its users for the restore", async () => {
    const { server, as, restore, dump, request } = await start(version);
    await server.sql('drop database shop');
    const wrong = { dump: await dump('staging'), database: 'staging', as: 'shop', owner: 'stage' };
    await expect(
      restore(wrong, { ...TASK, passPointOfNoReturn: () => Promise.reject(new Error('cancelled')) }),
    ).rejects.toThrow('cancelled');

    expect((await restore({ dump: request.dump, database: 'shop', as: 'shop' })).notes?.join()).toContain(
      'reader (read-only)',
    );
    expect(await as('reader', 'shop', WEEK)).toBe('1');
  });
});

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  /** A restore under the name of the dropped `shop` stops just before its rename, and never cleans up. */
  async function killedOnShop() {
    const lab = await start(version);
    await lab.createUser('second', { database: 'shop', access: 'owner' });
    await lab.server.sql('drop database shop');
    const wrong = { dump: await lab.dump('staging'), database: 'staging', as: 'shop', owner: 'stage' };
    await new Promise<void>((stopped, failed) => {
      lab.restore(wrong, { ...TASK, passPointOfNoReturn: () => new Promise(() => stopped()) }).catch(failed);
    });
    const scratch = await lab.server.sql("select datname as value from pg_database where datname ~ '^kornak_dump'");
    return { ...lab, wrong, scratch };
  }

  test.each(['after', 'before'])(
    "a restore that is killed %s it has created its database leaves a dropped one's users for the next",
    async (when) => {
      const { server, as, restore, request, scratch } = await killedOnShop();
      if (when === 'before') await server.sql(`drop database ${scratch} with (force)`);

      await restore({ dump: request.dump, database: 'shop', as: 'shop' });

      for (const user of ['app', 'second', 'reader']) expect(await as(user, 'shop', WEEK)).toBe('1');
      await expect(as('stage', 'shop', WEEK)).rejects.toMatchObject({ code: '42501' });
      expect(await server.sql("select count(*) as value from pg_roles where rolname ~ '_old_'")).toBe('0');
      expect(await server.sql(LEFTOVERS)).toBe('0');
    },
  );

  test("a killed restore that is repeated admits none of the dropped database's users", async () => {
    const { as, restore, wrong } = await killedOnShop();

    expect((await restore(wrong)).notes?.join()).toContain('reader (read-only)');

    expect(await as('stage', 'shop', WEEK)).toBe('1');
    for (const user of ['app', 'second', 'reader'])
      await expect(as(user, 'shop', WEEK)).rejects.toMatchObject({ code: '42501' });
  });

  test('a database that has taken the name since a killed restore keeps its users', async () => {
    const { server, as, restore, request, change, createUser, scratch } = await killedOnShop();
    await server.sql(`drop database ${scratch} with (force)`);
    await change({ kind: 'create-database', name: 'shop' });
    await createUser('newcomer', { database: 'shop', access: 'read-only' });

    await restore({ dump: request.dump, database: 'shop', as: 'earlier' });

    await as('newcomer', 'shop');
    await expect(as('reader', 'shop')).rejects.toMatchObject({ code: '42501' });
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });
});
