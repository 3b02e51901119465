// Whom a real PgBouncer admits with the generated files. The server trusts the proxy, so only PgBouncer's own check counts.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import pLimit from 'p-limit';
import { Client } from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';
import {
  ANY_AUTH_QUERY,
  AUTH_FUNCTION_SQL,
  AUTH_QUERY,
  AUTH_USER,
  authRoleSql,
} from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { authFileLine, pgbouncerConfig } from '../../../src/features/routing/pgbouncer/config.ts';
import { OLD_AUTH_QUERY, OLD_LOOKUP_SQL } from '../../../src/features/routing/pgbouncer/old-lookup/sql.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { SYSTEM_ROLE_RULES } from '../../../src/setup/render/proxy-files.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig } from './driver-rig.ts';
import { LOOKUP_OF_0_13, PRINTED_QUERY_OF_0_13 } from './released-lookup.ts';

async function start(authQuery: string, method = 'scram-sha-256') {
  const [serverPort = 0, port = 0] = await freePorts(2);
  const server = await LoneServer.start(undefined, undefined, {
    listen_addresses: '127.0.0.1',
    port: String(serverPort),
  });
  await server.sql(
    `${authRoleSql('secret')} create role shop login password 'right'; ${AUTH_FUNCTION_SQL} ${OLD_LOOKUP_SQL}`,
  );
  const hba = `${server.dataDir}/pg_hba.conf`;
  writeFileSync(hba, `host all all 127.0.0.1/32 trust\n${readFileSync(hba, 'utf8')}`);
  await server.pgCtl('reload');
  const rig = new DriverRig();
  const [file = '', authFile = '', rules = ''] = ['pgbouncer.ini', 'users', 'hba'].map((name) => `${rig.dir}/${name}`);
  writeFileSync(authFile, authFileLine('secret'));
  writeFileSync(rules, `${SYSTEM_ROLE_RULES}\nhost all all 127.0.0.1/32 ${method}\n`);
  const place = { bind: '127.0.0.1', port, socketDir: '', authFile, upstream: { host: '127.0.0.1', port: serverPort } };
  const settings = { auth_type: 'hba', auth_hba_file: rules };
  writeFileSync(file, pgbouncerConfig({ scope: 'demo', ...place, authQuery, settings }));
  const pgbouncer = await rig.start({ name: 'pgbouncer', file, port });
  /** Undefined if the login or the statement fails. The driver refuses an empty password, but SCRAM turns a soft hyphen into one. */
  const rowsFor = async (user: string, password: string, text = 'select', database = 'postgres') => {
    const client = new Client({ host: '127.0.0.1', port, database, user, password: password || '\u00ad' });
    client.on('error', () => undefined);
    const result = await client
      .connect()
      .then(() => client.query(text))
      .catch(() => undefined);
    await client.end();
    return result?.rows;
  };
  /** Sends a StartupMessage, and waits for the first answer. */
  const knock = async (...parameters: string[]): Promise<void> => {
    const packet = Buffer.from(`\0\0\0\0\0\u0003\0\0${['database', 'postgres', ...parameters].join('\0')}\0\0`);
    packet.writeInt32BE(packet.length);
    const socket = connect(port, '127.0.0.1');
    socket.write(packet);
    await once(socket, 'data', { signal: AbortSignal.timeout(20_000) }).finally(() => socket.resetAndDestroy());
  };
  return { server, pgbouncer, port, rowsFor, knock };
}

describe.skipIf(NEEDS_PROXIES[0])('the pooled port', () => {
  test.each([
    ['current', 'scram-sha-256', AUTH_QUERY],
    ['current', 'md5', AUTH_QUERY],
    ['printed', 'md5', ANY_AUTH_QUERY],
    ['old', 'scram-sha-256', OLD_AUTH_QUERY],
  ])('with the %s query and %s admits no role that has lost its login', async (_, method, authQuery) => {
    const { server, port, rowsFor } = await start(authQuery, method);
    const changes = ['password null', "valid until '2000-01-01'", 'nologin', 'rename to renamed'];
    for (const [index, change] of changes.entries()) {
      const user = `user${index}`;
      await server.sql(`create role ${user} login password 'right'`);
      const application = new Client({ host: '127.0.0.1', port, database: 'postgres', user, password: 'right' });
      application.on('error', () => undefined);
      onTestFinished(() => application.end());
      await application.connect();
      await application.query('select');
      await server.sql(`alter role ${user} ${change}`);
      const [lookedUp] = (await rowsFor(AUTH_USER, 'secret', AUTH_QUERY.replace('$1', `'${user}'`))) ?? [];
      for (const password of ['right', 'md5', '', String(lookedUp.password)])
        expect(await rowsFor(user, password), `${change}, with "${password}"`).toBeUndefined();
    }
    expect(await rowsFor('shop', 'right')).toBeDefined();
  });

  test("refuses Kornak's own roles with the rules of a new cluster", async () => {
    const { server, rowsFor } = await start(AUTH_QUERY);
    await server.sql("alter role postgres password 'right'; create role replicator login password 'right'");
    for (const user of ['postgres', 'replicator']) expect(await rowsFor(user, 'right')).toBeUndefined();
    expect(await rowsFor('shop', 'right')).toBeDefined();
  });

  test.each([
    ['current', AUTH_QUERY, 10_000],
    ['printed', ANY_AUTH_QUERY, 200],
    ['earlier printed', PRINTED_QUERY_OF_0_13, 200],
  ])('with the %s query keeps no pool for each unknown name', async (_, authQuery, count) => {
    const { pgbouncer, rowsFor, knock } = await start(authQuery);
    await pLimit(10).map(Array.from({ length: count }).keys(), (index) => knock('user', `stranger${index}`));
    expect((await rowsFor(AUTH_USER, 'secret', 'show pools', 'pgbouncer'))?.length).toBeLessThan(5);
    expect(await rowsFor('shop', 'right')).toBeDefined();

    const logged = pgbouncer.log().length;
    expect(await rowsFor('dropped', 'right')).toBeUndefined();
    await expect
      .poll(() => poolRefusalsIn(pgbouncer.log().slice(logged), 'pg1', [{ key: 'shop\tpostgres' }]))
      .toEqual({ '\tpostgres\t127.0.0.1\tuser\tpg1': 1 });
  });

  test('admits every login while the function is replaced', async () => {
    const { server, rowsFor } = await start(AUTH_QUERY);
    const logins = pLimit(4).map(Array.from({ length: 200 }), () => rowsFor('shop', 'right'));
    const state = { isDone: false };
    void logins.then(() => (state.isDone = true));
    while (!state.isDone) for (const text of [LOOKUP_OF_0_13, AUTH_FUNCTION_SQL]) await server.sql(text);
    expect(await logins).not.toContain(undefined);
  });

  test('still answers after a startup option without a name', async () => {
    const { rowsFor, knock } = await start(AUTH_QUERY);
    await knock('user', 'shop', 'options', '-c=');
    expect(await rowsFor('shop', 'right')).toBeDefined();
  });
});
