// The roles that a restore creates, and what can be done with users afterwards.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startLoginServer } from '../../support/logins/server.ts';
import { TASK } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const DENIED = { code: '42501' };
const NO_LOGIN = { code: '28P01' };

async function start(version: number) {
  const lab = await startLoginServer(version);
  await lab.change({ kind: 'create-database', name: 'shop' });
  await lab.createUser('app', { database: 'shop', access: 'owner' });
  await lab.createUser('analyst', { database: 'shop', access: 'read-only' });
  await lab.as('app', 'shop', 'create table orders (value serial); insert into orders default values');
  const dumpShop = async () => ({ dump: await lab.dump('shop'), database: 'shop', roles: true });
  /** As Kornak 0.8 took it. */
  const olderDump = async () => {
    const source = await dumpShop();
    const file = `${lab.server.dir}/demo/${source.dump}/manifest.json`;
    const isNewer = (key: string) => ['system_id', 'oid', 'grants'].includes(key);
    writeFileSync(
      file,
      JSON.stringify(JSON.parse(readFileSync(file, 'utf8')), (key, value: unknown) =>
        isNewer(key) ? undefined : value,
      ),
    );
    return source;
  };
  return { ...lab, dumpShop, olderDump };
}

describeVersions([13, 18], 'on PostgreSQL %i', (version) => {
  test('logins move to a cluster that is older than the dump, also after a rehearsal', async () => {
    const { server, as, change, createUser, restore, dumpShop, olderDump } = await start(version);
    const other = await startLoginServer(version, { dumps: server.dir });
    const older = await olderDump();

    await other.restore({ ...older, as: 'shop' });
    for (const user of ['app', 'analyst']) expect(await other.as(user, 'shop', 'table orders')).toBe('1');
    await other.server.sql('drop database shop');
    await createUser('late', { database: 'shop', access: 'read-only' });
    await other.restore({ ...(await dumpShop()), as: 'shop' });
    expect(await other.as('late', 'shop', 'table orders')).toBe('1');

    for (const name of ['app', 'analyst']) await change({ kind: 'drop-user', name });
    expect((await restore(older)).notes?.join()).toContain('--revive app --revive analyst');
    await expect(as('app', 'postgres')).rejects.toMatchObject(NO_LOGIN);
  });

  test('the views, functions and triggers of dropped roles load and work', async () => {
    const { server, as, createUser, restore, dumpShop } = await start(version);
    await createUser('deploy', { database: 'shop', access: 'owner' });
    await server.sql(`create role dba superuser login; create role reports in role shop_ro;
      create role auditor in role ${version < 14 ? 'reports' : 'pg_read_all_data'}`);
    const owners = ['analyst', 'deploy', 'dba', 'reports', 'auditor'];
    for (const name of owners)
      await server.sql(
        `create materialized view of_${name} as table orders; alter table of_${name} owner to ${name}`,
        'shop',
      );
    await server.sql(
      `create materialized view nested as table of_reports;
      create table cards as table orders; grant select (value) on cards to shop_ro;
      alter table cards enable row level security; create policy readers on cards to shop_ro using (true);
      create function card() returns int security definer language sql as 'table cards'; alter function card owner to analyst;
      grant select on all tables in schema public to app;
      set role dba; create foreign data wrapper far; create server away foreign data wrapper far; create foreign table remote () server away;
      create function noop() returns event_trigger language plpgsql as 'begin end';
      create event trigger audit on ddl_command_end execute function noop(); comment on event trigger audit is 'kept'`,
      'shop',
    );
    const source = await dumpShop();
    await server.sql(
      `drop event trigger audit; drop owned by ${owners.join()} cascade; drop role ${owners.join()}`,
      'shop',
    );

    for (const database of ['first', 'second']) {
      await restore({ ...source, as: database });
      for (const text of [...owners.map((name) => `table of_${name}`), 'table nested', 'select card() as value'])
        expect(await as('app', database, text)).toBe('1');
      expect(await server.sql('select count(*) as value from pg_event_trigger, pg_foreign_table', database)).toBe('1');
    }
    expect(await restore({ ...source, table: 'orders' })).toMatchObject({ rows: 1 });
    const readers = `select string_agg(rolname, ',' order by rolname) as value from pg_roles
      where rolname !~ '^(pg|shop)_' and has_table_privilege(oid, 'orders', 'select')`;
    expect(await server.sql(readers, 'shop')).toBe('app,postgres');
  });

  test("a dropped role's name can be used again, and gives nothing of the earlier one's", async () => {
    const { server, as, createUser, restore, dumpShop } = await start(version);
    await server.sql(
      'create role web login; create role unused; create role visitor admin app; grant select on orders to analyst, visitor',
      'shop',
    );
    const source = await dumpShop();
    await server.sql('drop owned by analyst, visitor; drop role analyst, web, unused, visitor', 'shop');

    const restored = await restore({ ...source, as: 'copy' });

    for (const name of ['web', 'analyst']) await createUser(name, { database: 'copy', access: 'connect' });
    await expect(as('analyst', 'copy', 'table orders')).rejects.toMatchObject(DENIED);
    await as('app', 'copy', 'grant visitor to web');
    expect(await as('web', 'copy', 'table orders')).toBe('1');
    expect(restored.created_roles).toEqual(['visitor', expect.stringMatching(/^analyst_dropped_\d+$/)]);
    expect(restored.notes?.join()).not.toContain('--revive');
  });

  test('the owner of two databases and a restored copy can be dropped', async () => {
    const { as, change, createUser, restore, dumpShop } = await start(version);
    await change({ kind: 'create-database', name: 'wiki' });
    await change({ kind: 'create-user', name: 'app', grant: { database: 'wiki', access: 'owner' } });
    await createUser('next', { database: 'shop', access: 'owner' });
    await createUser('editor', { database: 'wiki', access: 'owner' });
    await restore({ ...(await dumpShop()), as: 'copy' });

    await change({ kind: 'drop-user', name: 'app' });

    await expect(as('app', 'copy')).rejects.toMatchObject(NO_LOGIN);
    await expect(as('editor', 'copy')).rejects.toMatchObject(DENIED);
    await as('next', 'copy', 'alter table orders add note text; create table added ()');
    await as('analyst', 'copy', 'table orders; table added');
  });

  test('a staging copy warns of a shared account before the load, and keeps both owners when it is refreshed', async () => {
    const { server, as, change, createUser, restore, dumpShop } = await start(version);
    await change({ kind: 'create-database', name: 'staging' });
    await createUser('stage', { database: 'staging', access: 'owner' });
    await createUser('tester');
    const request = { ...(await dumpShop()), as: 'staging' };
    const details = new Map<string, string | undefined>();

    await restore(
      { ...request, owner: 'tester' },
      { ...TASK, progress: ({ phase, detail }) => void details.set(phase, detail) },
    );
    expect.soft(String(details.get('checking the dump'))).toContain('tester inherits every right that stage has');

    await server.sql('drop database staging');
    await restore({ ...request, owner: 'stage' });
    for (const user of ['stage', 'tester'])
      expect(await as(user, 'staging', 'select current_user as value')).toBe('stage');
  });
});
