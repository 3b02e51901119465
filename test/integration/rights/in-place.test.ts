// Compares who gets in before and after a restore in place. A standby without an upstream stands for the copy at its target.
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CopyServer } from '../../../src/features/copies/copy-server.ts';
import { loginNotes, passwordStatements, readPasswords } from '../../../src/features/restore/run/passwords.ts';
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
    const local = server.restoreHost();
    const place = { ...copy.server.target, database: 'postgres', login: { username: 'postgres' } };
    const held = Object.create(CopyServer.prototype, {
      local: { value: local },
      place: { value: place },
    }) as CopyServer;
    const sql = (...statements: readonly string[]) => held.sql(...statements);
    const revive = ["it's revived", 'misspelled'];
    const passwords = await readPasswords(held, view({}), { revive }, file);
    await sql('select pg_promote()');
    // An interrupted promotion repeats them.
    await sql(...passwordStatements(passwords), ...passwordStatements(passwords));

    const { app, listed, raised, "it's revived": revived } = atTarget;
    expect(await abilitiesIn(copy, 'shop', USERS)).toEqual({ ...before, app, listed, raised, "it's revived": revived });
    expect(await copy.as('leaked', 'shop', 'select note as value from notes', 'new')).toBe('one');
    const admittedTo = async (database: string): Promise<readonly string[]> =>
      Object.entries(await abilitiesIn(copy, database, USERS)).flatMap(([name, all]) => (all.length > 0 ? name : []));
    expect(await admittedTo('blog')).toEqual(['agency', 'blogger']);
    expect(await admittedTo('postgres')).toEqual(['shop', 'app', "it's revived", 'same', 'listed']);

    const plan = await loginNotes(local, view({}), { target: { kind: 'latest', value: '' } });
    expect(plan.join()).toMatch(/"agency".*"leaked".*--revive/);
    expect(passwords.notes.join()).toMatch(/after the target: "leaked".*back.*"blog".*no effect on them: "misspelled"/);
    for (const line of passwords.notes.filter((note) => note.startsWith('  '))) await sql(line.replace(/^.*?: /, ''));
    expect(await abilitiesIn(copy, 'shop', USERS)).toEqual({ ...atTarget, leaked: [], expired: [] });
  });
});
