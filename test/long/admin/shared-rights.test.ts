// Rights that one login gets through another: as a second owner, or as the creator of a role.
import { expect, test } from 'vitest';
import { readCatalog, readMemberships } from '../../../src/features/admin/roles/catalog.ts';
import { superuserPairs } from '../../../src/features/admin/roles/second-owner.ts';
import { AUTH_FUNCTION_SQL, AUTH_USER, authRoleSql } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { reviewAccess } from '../../../src/setup/plan/access-review.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { specOf } from '../../unit/setup/fixtures.ts';
import { DENIED, start } from './owner-lab.ts';

const CREATEROLE = { kind: 'create-user', name: 'shop', canCreateRole: true } as const;
const refusal = (code: string) => ({ problem: { code } });

/** What setup's plan says about a new owner of a database. */
async function setupReview({ sql }: Awaited<ReturnType<typeof start>>, name: string, database: string) {
  const catalog = await readCatalog(sql);
  const input = {
    spec: specOf([1]),
    version: catalog.majorVersion,
    catalog,
    secretsDir: '',
    earlierSecrets: new Map(),
  };
  return reviewAccess([{ kind: 'createUser', user: { name, database, access: 'owner' }, isNew: true }], input);
}

describeVersions([15, 18], 'a second owner on PostgreSQL %i', (version) => {
  test("is refused a superuser's rights, but a pair that exists keeps working and is reported", async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grant(name, 'owner');
    await lab.server.sql('create role admins noinherit in role postgres');
    const pairs = async () => superuserPairs(await readMemberships(lab.sql, 10_000));
    for (const [give = '', take = ''] of [
      ['alter role shop superuser', 'alter role shop nosuperuser'],
      ['grant admins to shop', 'revoke admins from shop'],
      ['grant pg_execute_server_program to shop', 'revoke pg_execute_server_program from shop'],
      ...(version < 16 ? [['alter role shop createrole', 'alter role shop nocreaterole']] : []),
    ]) {
      await lab.server.sql(give);
      await expect(lab.grant('third', 'owner')).rejects.toMatchObject(refusal('KN0732'));
      await expect(setupReview(lab, 'third', 'shop')).rejects.toMatchObject(refusal('KN0732'));
      expect(await lab.grant('deploy', 'owner')).toBe('');
      expect(await pairs()).toMatchObject([{ user: 'deploy', owner: 'shop', database: 'shop' }]);
      await lab.server.sql(take);
      expect(await pairs()).toEqual([]);
    }
  });

  test('does not become a superuser through "database owner"', async () => {
    const lab = await start(version);
    for (const name of ['shop', 'deploy']) await lab.grantAsBefore(name);
    await lab.server.sql('alter role shop superuser');
    await expect(lab.plan({ kind: 'set-owner', name: 'shop', database: 'shop' })).rejects.toMatchObject(
      refusal('KN0732'),
    );
    expect(await lab.apply({ kind: 'set-owner', name: 'deploy', database: 'shop' })).toContain('\\password');
  });

  test("has the first one's settings, and its plans say what else they share", async () => {
    const lab = await start(version);
    await lab.grant('shop', 'owner');
    await lab.server.sql(`alter role shop createdb; alter role shop set search_path = "a b", public;
      alter role shop in database shop set work_mem = '7MB'`);
    for (const shown of [(await setupReview(lab, 'deploy', 'shop')).join('\n'), await lab.grant('deploy', 'owner')])
      expect(shown).toMatch(/inherits .*CREATEDB\n.*\\password changes the password of shop/);
    const settings = "select row(current_user, current_setting('search_path'), current_setting('work_mem')) as value";
    expect(await lab.as('deploy', settings)).toBe(await lab.as('shop', settings));
    expect(await lab.apply({ kind: 'drop-user', name: 'deploy' })).toContain('kornakctl user password shop');
    expect(await lab.apply({ kind: 'drop-user', name: 'web' })).not.toContain('Warning');
  });
});

test("createrole is refused before PostgreSQL 16, where the manual's statement serves instead", async () => {
  const lab = await start(15);
  await lab.grant('shop', 'owner');
  await expect(lab.plan(CREATEROLE)).rejects.toMatchObject(refusal('KN0734'));
  await lab.server.sql('CREATE ROLE visitor ROLE shop');
  await lab.as('shop', 'create table pages (); grant select on pages to visitor; set role visitor; table pages');
  await lab.server.sql('alter role shop createdb; grant visitor to shop_rw');
  await lab.createDatabase('shop');
  for (const name of ['shop', 'deploy']) await lab.grant(name, 'owner');
  expect(await lab.apply({ kind: 'drop-user', name: 'shop' })).toMatch(/deploy loses .*CREATEDB/);
  await lab.as('deploy', 'set role visitor; table pages');
});

describeVersions([16, 18], 'a user with createrole on PostgreSQL %i', (version) => {
  async function startCreator() {
    const lab = await start(version);
    await lab.grant('shop', 'owner');
    await lab.apply(CREATEROLE);
    await lab.as('shop', 'create role reports login; create role visitor; grant visitor to shop, web');
    await lab.createDatabase('books');
    return lab;
  }

  test("gains nothing in another's database through its roles, unless that is asked for", async () => {
    const lab = await startCreator();
    expect(await lab.plan(CREATEROLE)).toEqual([]);
    const reports = { kind: 'create-user', name: 'reports' } as const;
    for (const access of ['owner', 'read-only', 'connect'] as const)
      await expect(lab.plan({ ...reports, grant: { database: 'books', access } })).rejects.toMatchObject(
        refusal('KN0733'),
      );
    await expect(setupReview(lab, 'reports', 'books')).rejects.toMatchObject(refusal('KN0733'));
    await lab.as(
      'shop',
      `create role wiki_ro; comment on role wiki_ro is 'Kornak: read-only role'; create role ${AUTH_USER} login`,
    );
    await expect(lab.createDatabase('wiki')).rejects.toMatchObject(refusal('KN0703'));
    await expect(lab.server.sql(authRoleSql('secret'))).rejects.toThrow('administered');
    await lab.server.sql(AUTH_FUNCTION_SQL, 'shop');
    await expect(lab.as(AUTH_USER, "select kornak_pgbouncer_lookup('web')")).rejects.toThrow('denied for function');
    await lab.createDatabase('news');
    await expect(lab.as('shop', 'grant books_ro to shop')).rejects.toMatchObject(DENIED);
    expect(await lab.server.sql(`select has_database_privilege('${AUTH_USER}', 'news', 'connect') as value`)).toBe(
      'false',
    );

    await lab.apply({ ...reports, grant: { database: 'shop', access: 'read-only' } });
    await lab.apply({ ...reports, grant: { database: 'books', access: 'read-only' }, allowsAdministered: true });
    await lab.as('reports', 'select', 'books');
    expect(await lab.plan({ ...reports, grant: { database: 'books', access: 'read-only' } })).toEqual([]);
  });

  test.each([1, 2])('can be dropped as the owner of %i databases, and its roles keep their members', async (count) => {
    const lab = await startCreator();
    await lab.grant('deploy', 'owner');
    if (count === 2) await lab.apply({ ...CREATEROLE, grant: { database: 'books', access: 'owner' } });
    expect(await lab.apply({ kind: 'drop-user', name: 'shop' })).toContain('kornakctl user password reports');
    await lab.as('web', 'set role visitor');
    expect(await lab.plan({ kind: 'create-database', name: 'shop' })).toEqual([]);
    await lab.apply({ kind: 'set-owner', name: 'deploy', database: 'shop' });
    await lab.expectShared('deploy', 'deploy');
    expect(await lab.as('deploy', "select pg_has_role('visitor', 'set') as value")).toBe(String(count === 1));
  });
});
