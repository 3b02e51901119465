// PgBouncer's lookup function on a single real server, beside the function of releases up to 0.7.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  ANY_AUTH_QUERY,
  AUTH_FUNCTION_SQL,
  AUTH_QUERY,
  AUTH_USER,
  authRoleSql,
  CAN_LOOK_UP,
} from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { authFileLine, pgbouncerConfig } from '../../../src/features/routing/pgbouncer/config.ts';
import {
  DROP_OLD_LOOKUP_SQL,
  OLD_AUTH_QUERY,
  OLD_LOOKUP_CALLERS_SQL,
  OLD_LOOKUP_DATABASES_SQL,
  OLD_LOOKUP_SQL,
} from '../../../src/features/routing/pgbouncer/old-lookup/sql.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { LoneServer, valueAt, withQuery } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig } from './driver-rig.ts';

const LISTED = `select string_agg(name, ',' order by name) as value from (select nspname::text from pg_namespace
  union all select relname from pg_class where oid >= 16384
  union all select proname from pg_proc where oid >= 16384 and pronamespace <> 'pg_catalog'::regnamespace) o(name)`;
const USER = `it's <a> "shop" %s`;

async function start(version?: number, parameters = {}) {
  const server = await LoneServer.start(version, undefined, parameters);
  await server.sql(`${authRoleSql('secret')} create role shop login password 'shop-secret'`);
  for (const name of ['shop', 'plain']) await server.sql(`create database ${name} owner shop`);
  const rows = (text: string, user = 'postgres', values: readonly string[] = []) =>
    withQuery({ ...server.target, user, database: 'shop' }, (query) => query(text, values));
  const dumpOf = async (database: string, ...options: string[]) =>
    (await server.run('pg_dump', ...options, database)).replaceAll(/^\\(un)?restrict .*/gm, '');
  return { server, rows, dumpOf };
}

describeVersions([13, 15, 18], 'the lookup function on PostgreSQL %i', (version) => {
  test('is in no list of schemas and no dump, and answers only its own role', async () => {
    const { server, rows, dumpOf } = await start(version);
    await server.sql('alter default privileges grant execute on functions to shop', 'shop');
    await server.sql(AUTH_FUNCTION_SQL + AUTH_FUNCTION_SQL, 'shop');
    await server.sql('alter default privileges revoke execute on functions from shop', 'shop');

    expect(await server.sql(LISTED, 'shop')).toBe(await server.sql(LISTED, 'plain'));
    expect(await dumpOf('shop', '--clean')).toBe(await dumpOf('plain', '--clean'));
    expect(await dumpOf('shop', '--binary-upgrade')).not.toContain('_lookup');
    expect(await rows(AUTH_QUERY, AUTH_USER, ['shop'])).toMatchObject([{ username: 'shop' }]);
    await expect(rows(AUTH_QUERY, 'shop', ['postgres'])).rejects.toMatchObject({ code: '42501' });
    await expect(rows('table pg_authid', AUTH_USER)).rejects.toMatchObject({ code: '42501' });
  });

  test.each([AUTH_QUERY, ANY_AUTH_QUERY])("runs none of the owner's code, whatever its search path", async (query) => {
    const { server, rows } = await start(version);
    await server.sql(`${AUTH_FUNCTION_SQL} grant create on schema public to shop`, 'shop');
    await rows(
      `create function trap(text, text) returns boolean language plpgsql as 'begin raise division_by_zero; end';
      ${['=', '<>'].map((name) => `create operator ${name} (function = trap, leftarg = text, rightarg = text)`).join('; ')};
      create domain text as text check (trap(value, value)); alter database shop set search_path = public, pg_catalog`,
      'shop',
    );
    expect(Object.values((await rows(query, AUTH_USER, ['shop']))[0] ?? {})).toEqual(['shop', expect.any(String)]);
  });

  test('of earlier releases reaches new databases until it is removed', async () => {
    const { server, rows } = await start(version);
    const canLookUp = () => server.sql(`select ${CAN_LOOK_UP} as value`, 'shop');
    await server.sql(AUTH_FUNCTION_SQL, 'shop');
    expect(await canLookUp()).toBe('true');
    await server.sql(OLD_LOOKUP_SQL);
    expect(await canLookUp()).toBe('false');
    await server.sql(AUTH_FUNCTION_SQL, 'shop');
    expect(await canLookUp()).toBe('true');
    expect(await rows(OLD_AUTH_QUERY, AUTH_USER, ['shop'])).toHaveLength(1);

    await server.sql('create table kornak_pgbouncer.theirs as select 1 as value');
    for (const database of ['postgres', 'shop']) await server.sql(DROP_OLD_LOOKUP_SQL, database);
    await server.sql(AUTH_FUNCTION_SQL, 'shop');
    expect(await rows(OLD_LOOKUP_DATABASES_SQL)).toEqual([]);
    expect(await server.sql(LISTED, 'shop')).toBe(await server.sql(LISTED, 'plain'));
    expect(await server.sql('table kornak_pgbouncer.theirs')).toBe('1');
  });
});

test.skipIf(NEEDS_PROXIES[0]).each([
  ['printed', ANY_AUTH_QUERY, ['works', 'works', 'works'], 0],
  ['old', OLD_AUTH_QUERY, ['works', 'works', 'fails'], 1],
  ['current', AUTH_QUERY, ['fails', 'works', 'works'], 0],
])('PgBouncer with the %s query, before, during and after the change', async (_, authQuery, expected, callers) => {
  const [serverPort = 0, port = 0] = await freePorts(2);
  const { server, rows } = await start(undefined, { listen_addresses: '127.0.0.1', port: String(serverPort) });
  await server.sql(`create role "${USER.replaceAll('"', '""')}" login password 'odd-secret'; create role open login`);
  await server.sql(OLD_LOOKUP_SQL, 'shop');
  const hba = `${server.dataDir}/pg_hba.conf`;
  writeFileSync(hba, `host all all 127.0.0.1/32 md5\n${readFileSync(hba, 'utf8')}`);
  await server.pgCtl('reload');
  const rig = new DriverRig();
  const file = `${rig.dir}/pgbouncer.ini`;
  const authFile = `${rig.dir}/users`;
  writeFileSync(authFile, authFileLine('secret'));
  const place = { bind: '127.0.0.1', port, socketDir: '', authFile, upstream: { host: '127.0.0.1', port: serverPort } };
  writeFileSync(file, pgbouncerConfig({ scope: 'demo', ...place, authQuery }));
  await rig.start({ name: 'pgbouncer', file, port });
  const logIn = (user: string, password: string) =>
    valueAt({ host: '127.0.0.1', port, database: 'shop', user, password }, 'select').then(
      () => 'works',
      () => 'fails',
    );

  const results = [await logIn('shop', 'shop-secret')];
  await server.sql(AUTH_FUNCTION_SQL, 'shop');
  results.push(await logIn(USER, 'odd-secret'));
  expect(await rows(OLD_LOOKUP_CALLERS_SQL)).toHaveLength(callers);
  for (const user of ['shop', 'open', 'absent']) expect(await logIn(user, 'wrong')).toBe('fails');
  await server.sql(DROP_OLD_LOOKUP_SQL, 'shop');
  results.push(await logIn('shop', 'shop-secret'));
  expect(results).toEqual(expected);
});
