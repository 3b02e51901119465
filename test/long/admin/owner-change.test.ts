// What logins and queries see while a database changes hands.
import { appendFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { runSteps } from '../../../src/features/admin/roles/change.ts';
import { shownSteps } from '../../../src/features/admin/roles/steps.ts';
import { until } from '../../../src/local/wait.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { start } from './owner-lab.ts';

const OWN = { kind: 'set-owner', name: 'shop', database: 'shop' } as const;
const DROP = { kind: 'drop-user', name: 'shop' } as const;

describeVersions([13, 15, 18], 'a change of the owner on PostgreSQL %i', (version) => {
  test('logs no lock that a standby or a restore would replay', async () => {
    const lab = await start(version, { autovacuum: 'off' });
    await lab.grantAsBefore('shop');
    const position = () => lab.server.sql('select pg_current_wal_flush_lsn() as value');
    const from = await position();
    for (const change of [OWN, DROP]) await lab.apply(change);
    const wal = await lab.server.run('pg_waldump', '-p', lab.server.dataDir, '-s', from, '-e', await position());
    expect(wal).toContain('COMMIT');
    expect(wal).not.toMatch(/Standby.*LOCK/);
  });

  test('ends a session that read its role before the exchange, and looked the name up after it', async () => {
    const lab = await start(version);
    const { server } = lab;
    // A login checks this setting just before "role", and needs pg_ts_config for that.
    await server.sql(`create role shop login in role shop_owner;
      alter role shop in database shop set default_text_search_config = german; alter role shop in database shop set role = shop_owner`);
    const earlier = await lab.session('shop');
    const blocker = await lab.session('postgres');
    const steps = await lab.plan(OWN);
    await blocker.query('begin; lock pg_ts_config');
    const login = lab.session('shop');
    const sees = (rows: string) =>
      until(rows, async () => (await server.sql(`select exists (select from ${rows}) as value`)) === 'true');
    await sees('pg_locks where not granted');
    const change = runSteps(lab.sql, steps);
    await sees("pg_database where datdba = 'shop'::regrole");
    await blocker.query('commit');
    const overlapping = await login;
    expect((await overlapping.query('select current_user')).rows).toEqual([{ current_user: 'shop_owner' }]);
    await change;
    await expect(overlapping.query('select pg_sleep(5)')).rejects.toThrow(/terminat|not queryable/);
    await earlier.query('create table still_works ()');
  });

  test('ends the sessions that could no longer switch to a role, and says so', async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await lab.server.sql('create role visitor role shop_owner');
    const exchanged = await lab.session('shop');
    const other = await lab.session('deploy');
    expect(await lab.apply(OWN)).toContain('the open sessions of shop end');
    await expect(exchanged.query('select pg_sleep(5)')).rejects.toThrow(/terminat|not queryable/);
    await other.query('set role visitor');
    await lab.as('shop', 'set role visitor');
  });

  test.each([OWN, DROP])('changes no result if $kind stops halfway', async (change) => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await (change === OWN ? lab.grantAsBefore(name) : lab.grant(name, 'owner'));
    await lab.createDatabase('queue');
    await lab.grant('shop', 'owner', 'queue');
    await lab.as(
      'shop',
      `create schema hr; create table hr.staff (id int primary key); insert into hr.staff values (1), (2), (3);
      alter table hr.staff enable row level security; create table hr.leave (staff int references hr.staff);
      create view hr.directory as table hr.staff; create materialized view hr.cached as table hr.directory;
      create function hr.headcount() returns bigint language sql security definer as
        'alter table hr.leave set (fillfactor = 90); refresh materialized view hr.cached; select count(*) from hr.cached join hr.staff using (id)';
      create table busy ()`,
    );
    const expectSame = async () => {
      expect(await lab.as('web', 'select count(*) as value from hr.directory')).toBe('3');
      expect(await lab.as('web', 'select hr.headcount() as value')).toBe('3');
      expect(await lab.as('deploy', 'select count(*) as value from hr.staff')).toBe('3');
      expect(await lab.as('web', 'select count(*) as value from hr.staff')).toBe('0');
      await lab.as('web', 'insert into hr.leave values (1)');
    };
    const report = await lab.session('analyst');
    await report.query('begin; table busy');
    await expect(lab.apply(change)).rejects.toThrow('lock timeout');
    expect(await lab.owners()).toBe('shop,shop_owner');
    await expectSame();
    await report.query('commit');
    await lab.apply(change);
    await expectSame();
  });

  test.each([
    [OWN, 'shop_owner'],
    [DROP, 'shop'],
  ])('names what depends on the former name: %j', async (change, former) => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await (change === OWN ? lab.grantAsBefore(name) : lab.grant(name, 'owner'));
    const warnings = async () =>
      shownSteps(await lab.plan(change))
        .filter((line) => line.includes('the name '))
        .join('\n');
    await lab.as('shop', 'create table notes (author name); create view plain as table notes');
    expect(await warnings()).toBe('');
    await lab.as(
      'shop',
      `create policy mine on notes using (author = current_user); create view gate as select pg_has_role('${former}', 'usage');
      create function switching() returns int language sql set role = ${former} as 'select 1';
      create function granting() returns void language sql as 'grant all on notes to ${former}'; create schema shop`,
    );
    await lab.server.sql(
      `alter role deploy set role = ${former}; create foreign data wrapper w; create server far foreign data wrapper w;
      create user mapping for ${former} server far`,
      'shop',
    );
    const body = `current_user = '${former}'`;
    await lab.as(
      'shop',
      `create function helper() returns bool language sql ${version < 14 ? `as $$select ${body}$$` : `return ${body}`}`,
    );
    appendFileSync(`${lab.server.dataDir}/pg_hba.conf`, `local all +${former} trust\n`);
    await (await lab.session('postgres')).query('begin; lock notes, gate');
    const text = await warnings();
    for (const use of [
      'policy mine',
      'helper()',
      'public.gate',
      'switching()',
      'granting()',
      'schema shop',
      'server far',
      'pg_hba.conf',
    ])
      expect(text).toContain(use);
    expect(text).not.toMatch(/plain|"role"/);
  });

  test('corrects the setting "role" in a copy of the database, or else names it', async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await lab.server.sql('create database copy owner shop_owner');
    await lab.server.sql('alter role deploy in database copy set role = shop_owner');
    const actsAs = () => lab.as('deploy', 'select current_user as value', 'copy');
    await lab.apply(OWN);
    expect(await actsAs()).toBe('shop');
    await lab.apply(DROP);
    expect(await actsAs()).toBe('shop_owner');
    await lab.server.sql('grant pg_monitor to deploy');
    const shown = shownSteps(await lab.plan({ ...OWN, name: 'deploy' })).join();
    expect(shown.match(/"role" of \w+ in database \w+/g)).toEqual(['"role" of deploy in database copy']);
  });
});
