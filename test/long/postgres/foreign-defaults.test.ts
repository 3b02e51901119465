// Passwords that only ~/.pgpass holds, and session defaults that an operator has chosen for applications.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import type { Login } from '../../../src/system/libpq-defaults.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { realClock } from '../../support/real-clock.ts';

const bench = new PostgresBench();
const passwordFile = join(bench.dir, '.pgpass');
let a: PostgresMember;

const escaped = ({ password }: Login) => password?.reveal().replaceAll(/[:\\]/g, String.raw`\$&`);

beforeAll(async () => {
  a = await bench.primary('a');
  const { superuser, replication } = a.options;
  const lines = [
    `localhost:*:postgres:${superuser.username}:${escaped(superuser)}`,
    `*:*:replication:${replication.username}:${escaped(replication)}`,
  ];
  writeFileSync(passwordFile, lines.join('\n'), { mode: 0o600 });
  vi.stubEnv('HOME', bench.dir);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await bench.close();
});

/** The rows of a statement, over a connection for which no password is configured. */
function withoutPassword({ options }: PostgresMember, text: string, username = options.superuser.username) {
  const place = { host: '127.0.0.1', port: options.port, database: 'postgres', login: { username } };
  const deadline = deadlineIn(realClock, 10_000);
  return withConnection(place, 'test', deadline, (sql) => sql.query(text, deadline));
}

test('a password comes from ~/.pgpass, and a missing one is reported with the file', async () => {
  expect(await withoutPassword(a, 'SELECT 1 AS one')).toEqual([{ one: 1 }]);
  await expect(withoutPassword(a, 'SELECT 1', 'stranger')).rejects.toMatchObject({
    code: '28P01',
    message: expect.stringContaining(`${passwordFile} has no matching line`) as string,
  });
});

test('pg_basebackup gets its password from ~/.pgpass', async () => {
  const copy = await bench.member('copy', { replication: { username: a.options.replication.username } });
  await copy.done({ kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS });
  expect((await copy.observe()).data.kind).toBe('cluster');
});

test("a database's default role does not take the superuser's rights away", async () => {
  await a.sql('ALTER DATABASE postgres SET role = pg_monitor');
  const rows = await withoutPassword(a, 'SELECT current_user AS name');
  await a.sql('SET role = none', 'ALTER DATABASE postgres RESET role');
  expect(rows).toEqual([{ name: a.options.superuser.username }]);
});

test('SQL and pg_rewind work with read-only transactions and timeouts as defaults', async () => {
  const timeouts = await a.sql(
    "SELECT name FROM pg_settings WHERE name ~ '^(statement|lock|transaction|idle_.*session)_timeout$'",
  );
  const defaults = [
    ...timeouts.map(({ name }) => `${String(name)} = '1h'`),
    'search_path = nowhere',
    'default_transaction_read_only = on',
  ];
  await a.sql(...defaults.map((setting) => `ALTER ROLE ALL SET ${setting}`));
  expect(await withoutPassword(a, "SELECT name FROM pg_settings WHERE source = 'global'")).toEqual([]);

  const b = await bench.standby('b', a);
  await b.done({ kind: 'cutOff', settings: SETTINGS });
  await withoutPassword(a, 'CREATE TABLE public.lost ()');
  await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
  await b.done({ kind: 'checkpoint' });
  await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
  const from = b.asTarget(undefined);
  const { recorded } = await a.done({
    kind: 'recordDivergence',
    from,
    cause: 'rewind',
    reason: 'test',
    hold: false,
    mayBeAcknowledged: true,
  });
  expect(await a.run({ kind: 'rewind', from, settings: SETTINGS, record: recorded?.id ?? '' })).toMatchObject({
    kind: 'done',
  });
});
