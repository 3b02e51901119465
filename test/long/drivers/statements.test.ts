// What reaches the server when each driver uses the printed settings, directly and through PgBouncer. It needs no cluster.
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { DriverClient } from '../../../lab/drivers/client.ts';
import { REQUEST_FUNCTION } from '../../../lab/drivers/driver-lab.ts';
import { driversMissing } from '../../../lab/drivers/install.ts';
import { buildClient, compilePgx } from '../../../lab/drivers/programs.ts';
import { DRIVER_NAMES, type DriverName } from '../../../src/client/connect/choices.ts';
import { recipeFor } from '../../../src/client/connect/recipe.ts';
import { pgbouncerConfig } from '../../../src/features/routing/pgbouncer/config.ts';
import { DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { LOOPBACK } from '../../../src/local/network/host.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { missingProxies, ProxyProgram } from '../../../src/local/proxy/proxy-program.ts';
import { until } from '../../../src/local/wait.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { specOf } from '../../unit/setup/fixtures.ts';

const REQUESTS = 50;
/** HikariCP's default. */
const JAVA_CONNECTIONS = 10;
const STATEMENT = /LOG: {2}(statement|execute)/g;
const JAVA_CONNECTION = /ISO, DEFAULT/g;
const DATE = "SELECT to_char('01/02/03'::date, 'YYYY-MM-DD')";
const DATABASES = {
  plain: { encoding: 'UTF8', dateStyle: 'ISO, MDY', date: '2003-01-02' },
  german: { encoding: 'LATIN1', dateStyle: 'German, DMY', date: '2003-02-01' },
  swedish: { encoding: 'UTF8', dateStyle: 'ISO, YMD', date: '2001-02-03' },
};

interface Choice {
  readonly database?: string;
  readonly isDirect?: boolean;
  /** The PgBouncer version that the settings are printed for. */
  readonly printedFor?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The user's own change to the printed text. */
  readonly edit?: (text: string) => string;
}

describe.skipIf(driversMissing() !== undefined || missingProxies().length > 0)('the printed settings', () => {
  const cleanUps: (() => void | Promise<void>)[] = [];
  let server: LoneServer;
  let poolPort: number;
  let version: string;

  beforeAll(async () => {
    await compilePgx();
    const [port = 0, pool = 0] = await freePorts(2);
    poolPort = pool;
    const parameters = { listen_addresses: LOOPBACK, port: String(port), log_statement: 'all', archive_mode: 'off' };
    server = await LoneServer.start(DEBIAN_MAJOR, undefined, parameters, (cleanUp) => cleanUps.unshift(cleanUp));
    await server.sql('CREATE USER shop');
    for (const [name, { encoding, dateStyle }] of Object.entries(DATABASES)) {
      await server.sql(`CREATE DATABASE ${name} ENCODING '${encoding}' LOCALE 'C' TEMPLATE template0`);
      await server.sql(`ALTER DATABASE ${name} SET DateStyle = '${dateStyle}'`);
      await server.sql(REQUEST_FUNCTION, name);
    }
    version = /\d+\.\d+\.\d+/.exec(await runChecked(['pgbouncer', '--version']))?.[0] ?? expect.unreachable();
    const file = join(server.dir, 'pgbouncer.ini');
    const authFile = join(server.dir, 'users.txt');
    writeFileSync(authFile, '"shop" ""\n');
    const place = { bind: LOOPBACK, port: poolPort, socketDir: '', upstream: { host: LOOPBACK, port } };
    // With one server connection, each client meets whatever the previous one has left there.
    const settings = { auth_type: 'trust', default_pool_size: 1, server_idle_timeout: 0 };
    writeFileSync(file, pgbouncerConfig({ scope: 'shop', version, authFile, ...place, settings }));
    const pgbouncer = new ProxyProgram({ name: 'pgbouncer', file, port: poolPort });
    cleanUps.unshift(() => pgbouncer.stop());
    await pgbouncer.start();
  });
  afterAll(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  async function start(driver: DriverName, choice: Choice = {}): Promise<DriverClient> {
    const { database = 'plain', isDirect = false, printedFor = version, env, edit } = choice;
    const versions = new Map([['n1', new Map([['pgbouncer', printedFor]])]]);
    const endpoints = { ...endpointsOf({ spec: specOf([1]), versions }), caFile: undefined };
    const hosts = [`${LOOPBACK}:${isDirect ? server.target.port : poolPort}`];
    const mode = isDirect ? 'session' : 'pooled';
    const { text } = recipeFor(endpoints, { driver, mode, hosts, database, user: 'shop' });
    const dir = mkdtempSync(join(server.dir, 'client-'));
    const command = await buildClient(driver, edit?.(text) ?? text, dir);
    const client = await DriverClient.start({ name: driver, dir, command, env: { LC_ALL: 'C.UTF-8', ...env } });
    onTestFinished(() => client.stop());
    return client;
  }

  const logged = (pattern: RegExp): number =>
    readFileSync(join(server.dir, 'log'), 'latin1').match(pattern)?.length ?? 0;

  /** The count of a round of requests, once the driver's pool has opened its connections. */
  async function statementsOf(driver: DriverName, choice: Choice): Promise<number> {
    const client = await start(driver, choice);
    const round = async (): Promise<number> => {
      const before = logged(STATEMENT);
      for (let count = 0; count < REQUESTS; count += 1) await client.request('SELECT 1');
      return logged(STATEMENT) - before;
    };
    await client.request('SELECT 1');
    const steady = await until(
      'each request causes the same statements',
      async () => {
        const count = await round();
        return count % REQUESTS === 0 && count === (await round()) ? count : undefined;
      },
      120_000,
    );
    client.stop();
    return steady;
  }

  test.for(DRIVER_NAMES)('cause the same statements through the pool as directly, with %s', async (driver) => {
    const direct = await statementsOf(driver, { isDirect: true });
    expect(direct).toBeGreaterThanOrEqual(REQUESTS);
    for (const database of ['plain', 'german']) expect(await statementsOf(driver, { database })).toBe(direct);
  });

  // The settings for an old PgBouncer are also printed if its version is unknown, and they outlive its update.
  describe.for(Object.entries(DATABASES))('for an old PgBouncer, in the database %s', ([database, expected]) => {
    const old = { database, printedFor: '1.18.0' };

    test.for(['jdbc', 'asyncpg'] as const)('do not change how %s reads dates and text', async (driver) => {
      const query = `SELECT concat_ws(' ', (${DATE}), '2003-01-02'::date, ascii('é'), chr(233))`;
      const plain = await start(driver, { database, printedFor: '1.22.0' });
      const unchanged = await plain.request(query);
      plain.stop();
      expect(unchanged).toMatch(new RegExp(`^${expected.date} \\S+ 233 é$`));
      const client = await start(driver, old);
      for (let count = 0; count < 3; count += 1) expect(await client.request(query)).toBe(unchanged);
    });

    test("do not change other clients' dates while pgJDBC connects", async () => {
      // Like pgJDBC without these settings, the second one takes the order that the server connection has.
      const others = [await start('psql', old), await start('psql', { ...old, env: { PGDATESTYLE: 'ISO' } })];
      const seen = others.map(() => new Set<string>());
      const java = await start('jdbc', old);
      const wanted = logged(JAVA_CONNECTION) + JAVA_CONNECTIONS;
      const watch = async (other: DriverClient, index: number): Promise<void> => {
        do seen[index]?.add(await other.request("SELECT current_setting('DateStyle')"));
        while (logged(JAVA_CONNECTION) < wanted);
      };
      await Promise.all([java.request(DATE), ...others.map(watch)]);
      expect(seen).toEqual([new Set([expected.dateStyle]), new Set([expected.dateStyle.replace('German', 'ISO')])]);
    });
  });

  test('keep a socketTimeout that the user has added for pgJDBC', async () => {
    const edit = (text: string): string => text.replace('tcpKeepAlive=true', '$&&socketTimeout=2');
    const java = await start('jdbc', { printedFor: '1.18.0', edit });
    await expect(java.request("SELECT 'no timeout' FROM pg_sleep(4)")).rejects.toThrow('I/O error');
  });

  test('let pgJDBC connect if the statements for an old PgBouncer are refused', async () => {
    await server.sql('CREATE DATABASE restricted');
    await server.sql(`${REQUEST_FUNCTION}; REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC`, 'restricted');
    const java = await start('jdbc', { database: 'restricted', printedFor: '1.18.0' });
    expect(await java.request(DATE)).toBe(DATABASES.plain.date);
  });

  test("do not give pgJDBC another client's date order", async () => {
    const other = await start('psql', { env: { PGDATESTYLE: 'ISO, DMY' } });
    expect(await other.request(DATE)).toBe(DATABASES.german.date);
    const java = await start('jdbc', { printedFor: '1.18.0' });
    expect(await java.request(DATE)).toBe(DATABASES.plain.date);
    expect(await other.request(DATE)).toBe(DATABASES.german.date);
    expect(await java.request(DATE)).toBe(DATABASES.plain.date);
  });
});
