// The roles in a restore, on two plain servers. A standby that no longer streams stands for the copy at its target.
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { passwordStatements, readPasswords } from '../../../src/features/restore/run/passwords.ts';
import { until } from '../../../src/local/wait.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';
import { PostgresBench, type PostgresMember } from '../../support/postgres-member.ts';

const bench = new PostgresBench();
const USERS = ["it's shop", 'revoked', 'later'];
let primary: PostgresMember, copy: PostgresMember, file: string;

beforeAll(async () => {
  primary = await bench.primary('a');
  for (const name of ["it's shop", 'revoked', 'analyst', 'gone', 'disabled', 'same', 'kornak_pgbouncer'])
    await primary.sql(`CREATE USER "${name}" PASSWORD 'old'`);
  copy = await bench.standby('b', primary);
  await copy.sql("ALTER SYSTEM SET primary_conninfo = ''", 'SELECT pg_reload_conf()');
  await until(
    'the standby has disconnected',
    async () => (await primary.sql('TABLE pg_stat_replication')).length === 0,
  );
  for (const name of ["it's shop", 'analyst', 'kornak_pgbouncer'])
    await primary.sql(`ALTER ROLE "${name}" PASSWORD 'new'`);
  await primary.sql('ALTER ROLE revoked PASSWORD NULL; DROP ROLE gone; ALTER ROLE disabled NOLOGIN; CREATE USER later');
  file = `${bench.directory('etc')}/endpoints.json`;
  const nodes = [{ name: 'a', address: '127.0.0.1', port: primary.options.port }];
  const users = USERS.map((name) => ({ name, database: 'shop' }));
  writeFileSync(file, JSON.stringify({ version: 1, cluster: 'shop', caFile: '/ca.crt', nodes, users }));
});
afterAll(() => bench.close());

/** Restores on the replica. `target` replaces fields of the copy's answer. */
function read(hasPrimary: boolean, target: object = {}, isUndo = false) {
  const { options } = copy;
  const host = {
    context: { scope: 'shop', name: 'b' },
    signal: new AbortController().signal,
    member: { config: () => ({ postgresql: options }), sql: sqlOn(localPlace(options), 'restore') },
  };
  const sql = async (text: string) => ({ ...(await copy.sql(text))[0], ...target });
  const members = [member('a', { role: 'primary', connUrl: `postgres://127.0.0.1:${primary.options.port}/postgres` })];
  return readPasswords(
    { local: host, sql } as never,
    view({ leader: hasPrimary ? leaderKey('a') : undefined, members }),
    isUndo ? undefined : {},
    file,
  );
}

test('an undo names each role whose access changes', async () => {
  expect((await read(true, {}, true)).notes).toEqual([
    expect.stringContaining(`current passwords: "it's shop", "revoked".`),
    expect.stringContaining('do not exist in this data: "later".'),
    expect.stringContaining('earlier password again: "analyst".'),
    expect.stringContaining('exist again: "gone".'),
    expect.stringContaining('log in again: "disabled".'),
  ]);
});

test('without a primary, a replica counts only if it has reached the target', async () => {
  const { kept, notes } = await read(false);
  expect(kept).toHaveLength(2);
  expect(notes.at(-1)).toContain('Dropped logins may be back');
  expect(await read(false, { lsn: 'FF/0' })).toEqual({ notes: [expect.stringContaining('could not be read')] });
});

test("the cluster file's users keep their verifiers, and a removed password stays removed", async () => {
  const statements = passwordStatements(await read(true));
  await copy.sql('SELECT pg_promote()');
  await copy.sql(...statements);
  const verifiers = "SELECT rolpassword FROM pg_authid WHERE rolname ~ 'shop|revoked' ORDER BY rolname";
  expect(await copy.sql(verifiers)).toEqual(await primary.sql(verifiers));
});
