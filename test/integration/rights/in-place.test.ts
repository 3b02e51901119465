// Compares who gets in before and after a restore in place. A standby without an upstream stands for the copy at its target.
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CopyServer } from '../../../src/features/copies/copy-server.ts';
import { loginNotes, passwordStatements, readPasswords } from '../../../src/features/restore/run/passwords.ts';
import type { RoleState } from '../../../src/features/restore/run/role-state.ts';
import { withholdAccess } from '../../../src/features/restore/run/withheld-access.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { view } from '../../support/core-builders.ts';
import { type LoginServer, startLoginServer } from '../../support/logins/server.ts';
import { valueAt } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { abilitiesIn } from '../../support/rights/abilities.ts';

const IN_SHOP = {
  shop: 'owner',
  partner: 'owner',
  app: 'read-write',
  leaver: 'read-write',
  "it's revived": 'read-write',
  leaked: 'read-write',
  disabled: 'read-write',
  expired: 'read-write',
  lowered: 'read-write',
  raised: 'read-only',
  agency: 'read-only',
  same: 'read-only',
} as const;
const OTHERS = ['admin', 'teammate', 'listed', 'visitor', 'blogger'];
const USERS = Object.fromEntries([...Object.keys(IN_SHOP), ...OTHERS].map((name) => [name, name]));
const IN_FILE = ['shop', 'app', 'listed'];
const DATA = "create table notes as select 1 as id, 'one' as note; grant select on notes to public";

async function startOriginal(version: number): Promise<LoginServer> {
  const lab = await startLoginServer(version, { parameters: { archive_mode: 'off' } });
  for (const name of ['shop', 'blog']) await lab.change({ kind: 'create-database', name });
  for (const [name, access] of Object.entries(IN_SHOP)) await lab.createUser(name, { database: 'shop', access });
  for (const name of OTHERS) await lab.createUser(name);
  await lab.server.sql(`alter role admin superuser; create role team in role shop_rw role teammate, listed;
    grant blog_ro to blogger, agency; grant connect on database postgres to visitor`);
  await lab.as('shop', 'shop', "create table notes as select 1 as id, 'one' as note");
  for (const database of ['blog', 'postgres']) await lab.server.sql(DATA, database);
  return lab;
}

/** Returns a copy of the server as it is now, in recovery. */
async function holdCopy({ server }: LoginServer): Promise<Pick<LoginServer, 'server' | 'as'>> {
  const dir = `${server.dir}/copy`;
  const target = { ...server.target, port: 5433 };
  await server.run('pg_basebackup', '-D', dir, '-N', '--checkpoint=fast');
  writeFileSync(`${dir}/standby.signal`, '');
  await server.run('pg_ctl', 'start', '-w', '-D', dir, '-o', '-p 5433', '-l', `${dir}/log`);
  onTestFinished(async () => void (await server.run('pg_ctl', 'stop', '-mi', '-D', dir)));
  return {
    server: Object.create(server, { target: { value: target } }) as LoginServer['server'],
    as: (user: string, database: string, text?: string, password?: string) =>
      valueAt({ ...target, user, password: password ?? user, database }, text ?? 'select'),
  };
}

/** Compares the copy with the server, and promotes it. `runAdvice` runs those statements of the result that match. */
async function restore({ server }: LoginServer, copy: Pick<LoginServer, 'server'>, revive: string[] = []) {
  const place = { ...copy.server.target, database: 'postgres', login: { username: 'postgres' } };
  const held = Object.create(CopyServer.prototype, {
    local: { value: server.restoreHost() },
    place: { value: place },
  }) as CopyServer;
  const passwords = await readPasswords(held, view({}), { revive }, `${server.dir}/endpoints.json`);
  await held.sql('select pg_promote()');
  // An interrupted promotion repeats them.
  await held.sql(...passwordStatements(passwords), ...passwordStatements(passwords));
  const { notes } = passwords;
  const advice = notes.filter((note) => note.startsWith('  ')).map((line) => line.replace(/^.*?: /, ''));
  return { notes, runAdvice: (pattern: RegExp) => held.sql('select', ...advice.filter((text) => pattern.test(text))) };
}

async function planOf({ server }: LoginServer): Promise<string> {
  const request = { target: { kind: 'latest', value: '' } } as const;
  return (await loginNotes(server.restoreHost(), view({}), request, `${server.dir}/endpoints.json`)).join();
}

describeVersions([15, 18], 'a restore in place on PostgreSQL %i', (version) => {
  test("admits nobody whom the primary refuses, except the cluster file's users and revived roles", async () => {
    const lab = await startOriginal(version);
    const { server } = lab;
    const atTarget = await abilitiesIn(lab, 'shop', USERS);
    const copy = await holdCopy(lab);

    for (const name of ['leaver', "it's revived"]) await lab.change({ kind: 'drop-user', name });
    await server.sql(`alter role leaked password '${scramVerifier('new')}'; alter role disabled nologin;
      alter role expired valid until '2020-01-01'; alter role admin nosuperuser; revoke shop_ro from agency, raised;
      revoke shop_rw from app, team, lowered; grant shop_rw to raised; grant shop_ro to lowered, partner;
      revoke shop, shop_owner from partner; revoke connect on database postgres from public, visitor;
      grant connect on database postgres to same; alter database shop connection limit 100`);
    await server.sql('drop database blog');
    await server.sql('drop role blog_ro');
    const before = await abilitiesIn(lab, 'shop', USERS);

    const file = `${server.dir}/endpoints.json`;
    const users = IN_FILE.map((name) => ({ name, database: 'shop' }));
    writeFileSync(file, JSON.stringify({ version: 1, cluster: 'demo', nodes: [], users }));
    const { notes, runAdvice } = await restore(lab, copy, ["it's revived", 'misspelled']);

    const { app, listed, raised, "it's revived": revived } = atTarget;
    expect(await abilitiesIn(copy, 'shop', USERS)).toEqual({ ...before, app, listed, raised, "it's revived": revived });
    expect(await copy.as('leaked', 'shop', 'select note as value from notes', 'new')).toBe('one');
    const admittedTo = async (database: string): Promise<readonly string[]> =>
      Object.entries(await abilitiesIn(copy, database, USERS)).flatMap(([name, all]) => (all.length > 0 ? name : []));
    expect(await admittedTo('blog')).toEqual(['agency', 'blogger']);
    expect(await admittedTo('postgres')).toEqual(['shop', 'app', "it's revived", 'same', 'listed']);

    expect(await planOf(lab)).toMatch(/"agency".*"leaked".*users of the cluster file.*--revive/);
    expect(notes.join()).toMatch(/after the target: "leaked".*back.*"blog".*no effect on them: "misspelled"/);
    await runAdvice(/^(GRANT|ALTER)/);
    expect(await abilitiesIn(copy, 'shop', USERS)).toEqual({ ...atTarget, leaked: [], expired: [] });
  });

  test('keeps the access that nobody took away, and can give back all the rest', async () => {
    const lab = await startLoginServer(version, { parameters: { archive_mode: 'off' } });
    const { server } = lab;
    const inShop = { shop: 'owner', partner: 'owner', writer: 'read-write', lowered: 'read-write' } as const;
    for (const name of ['shop', 'blog']) await lab.change({ kind: 'create-database', name });
    for (const [name, access] of Object.entries(inShop)) await lab.createUser(name, { database: 'shop', access });
    for (const name of ['visitor', 'app', 'mover', 'demoted', 'lead', 'hired']) await lab.createUser(name);
    const many = Array.from({ length: 60 }, (_, index) => `clerk${index}`);
    await server.sql(`grant connect on database shop to visitor; create role app_v1 role app, mover, lead;
      alter role lead createrole; create role dba superuser role demoted; create role team admin lead;
      ${many.map((name) => `create user ${name} in role blog_ro;`).join('')}
      set role lead; grant team to hired${version < 16 ? '' : ' with set false'}; reset role`);
    await lab.as('shop', 'shop', "create table notes as select 1 as id, 'one' as note");
    const users = Object.fromEntries([...Object.keys(inShop), 'visitor'].map((name) => [name, name]));
    const atTarget = await abilitiesIn(lab, 'shop', users);
    const copy = await holdCopy(lab);

    const dump = await lab.dump('blog');
    for (const name of ['shop', 'blog']) await server.sql(`drop database ${name}`);
    await lab.restore({ dump, database: 'blog' });
    for (const name of ['shop', 'crm']) await lab.change({ kind: 'create-database', name });
    await server.sql(`grant shop_ro to lowered; create role app_v2 role app, demoted; grant crm_rw to mover;
      revoke app_v1 from app, mover, lead; revoke dba from demoted; revoke blog_ro from ${many.join()};
      revoke admin option for team from lead cascade; grant team to hired; set role lead; create role later`);
    const { notes, runAdvice } = await restore(lab, copy);

    const reads = ['connect', 'read notes.id: 1', 'read notes.note: one'];
    expect(await abilitiesIn(copy, 'shop', users)).toEqual({ ...atTarget, lowered: reads });
    expect(notes.join()).toMatch(/dropped databases are back[^.]*"blog", "shop"/);
    const membersOf = (role: string, mode = 'USAGE') =>
      valueAt(
        copy.server.target,
        `select coalesce(string_agg(rolname, ' ' order by rolname), '') as value from pg_roles
          where rolcanlogin and not rolsuper and pg_has_role(oid, '${role}', '${mode}')`,
      );
    expect(await membersOf('team')).toBe('hired lead');
    expect(await membersOf('team', 'USAGE WITH ADMIN OPTION')).toBe('');
    if (version >= 16) expect(await membersOf('team', 'SET')).toBe('lead');
    expect(await membersOf('app_v1')).toBe('app');
    expect(await membersOf('dba', 'MEMBER')).toBe('');
    expect(await planOf(lab)).toMatch(/no cluster file.*--revive/);
    expect(await planOf(lab)).not.toContain('users of the cluster file');

    expect(await membersOf('blog_ro')).toBe('');
    await runAdvice(/GRANT "blog_ro"|REVOKE "app_v1"/);
    expect(await membersOf('blog_ro')).toBe(many.toSorted().join(' '));
    expect(await membersOf('app_v1')).toBe('');
  });
});

test('matches databases by name across an upgrade from PostgreSQL 13, which can change their OIDs', () => {
  const role = { oid: '1', name: 'visitor', comment: null, verifier: null, validUntil: null, connectionLimit: -1 };
  const state = (major: number, oid: string, users: string[]): RoleState => ({
    major,
    roles: [{ ...role, attributes: ['LOGIN'] }],
    memberships: [],
    databases: [{ oid, name: 'shop', owner: 'o', users, grants: users.map((user) => ({ role: user, grantor: 'o' })) }],
  });
  const withheld = (from: number, to: number) =>
    withholdAccess({
      restored: state(from, '16400', ['visitor']),
      current: state(to, '16500', []),
      revived: new Set(),
      managed: new Set(),
    }).withheld.map(({ what }) => what);
  expect([withheld(13, 14), withheld(13, 13), withheld(14, 15)]).toEqual([['has lost CONNECT on shop'], [], []]);
});
