// What an application's team does after the installation, on setup's files and through its proxies.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { until } from '../../../src/local/wait.ts';

/** The command of the manual that contains this text. */
function recipe(text: string): string {
  const line = readFileSync('docs/monitor/tables.md', 'utf8')
    .split('\n')
    .find((each) => each.includes(text));
  return (line ?? expect.unreachable()).replace('/15/', `/${DEBIAN_MAJOR}/`);
}

describe.skipIf(installedMissing())('on the installed cluster', () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode;
  beforeAll(async () => {
    cluster = await InstalledCluster.create();
    primary = await cluster.healthy();
  }, 300_000);
  afterAll(() => cluster.remove(), 60_000);

  const pooled = (text: string, database = 'shop') =>
    cluster.sql(cluster.url(primary.address, 6432).replace('/shop?', `/${database}?`), text);
  const finding = async (id: string) => {
    const { stdout } = await primary.try('kornakctl doctor --json');
    const { findings } = JSON.parse(stdout) as { findings: { id: string; summary: string; commands: string[] }[] };
    return findings.find((each) => each.id === id);
  };

  test('a database from template0 admits pooled logins', async () => {
    await primary.sql('CREATE DATABASE tenant TEMPLATE template0');
    expect(await until('the login works', () => pooled('SELECT current_database()', 'tenant'), 60_000)).toBe('tenant');
  }, 90_000);

  test('doctor names a pooled login that has lost CONNECT, and its command lets it in', async () => {
    await primary.sql('CREATE DATABASE closing');
    await primary.sql('GRANT CONNECT ON DATABASE closing TO kornak_pgbouncer');
    await pooled('SELECT 1', 'closing');
    await primary.sql('REVOKE CONNECT ON DATABASE closing FROM PUBLIC');
    // After RECONNECT, PgBouncer would pass the error on. Clients hang when the pool has emptied by itself.
    const sessions = "SELECT count(*) FROM pg_stat_activity WHERE datname = 'closing'";
    await until('the pool is empty', async () => (await primary.sql(sessions)) === '0');
    const client = until('the client gets in', () => pooled('SELECT 1', 'closing'), 90_000);
    const { summary, commands } = await until('doctor names it', () => finding('pooled-login-denied'), 60_000);
    expect(summary).toMatch(/user shop .* database closing/);
    await primary.run(`${commands.join()} --force`);
    expect(await client).toBe('1');
    expect(await finding('pooled-login-denied')).toBeUndefined();
  }, 120_000);

  test("the manual's pg_repack command shrinks a table while its owner writes", async () => {
    await primary.sql('CREATE EXTENSION pg_repack');
    await pooled(`CREATE TABLE orders (id serial PRIMARY KEY, note text); INSERT INTO orders (note) SELECT repeat('x', 200) FROM generate_series(1, 50000);
      DELETE FROM orders WHERE id % 10 <> 0`);
    const size = async () => Number(await pooled("SELECT pg_relation_size('orders')"));
    const rights = () => pooled("SELECT relowner, relacl FROM pg_class WHERE relname = 'orders'");
    const sizeBefore = await size();
    const rightsBefore = await rights();
    const done = new AbortController();
    const write = async () => {
      let count = 0;
      for (; !done.signal.aborted; count++) await pooled('INSERT INTO orders DEFAULT VALUES');
      return count;
    };
    const [written] = await Promise.all([write(), primary.run(recipe('bin/pg_repack')).finally(() => done.abort())]);
    expect(await size()).toBeLessThan(sizeBefore / 5);
    expect(await rights()).toBe(rightsBefore);
    await primary.run(recipe('DROP EXTENSION pg_repack'));
    expect(await pooled('SELECT count(*) FROM orders')).toBe(String(5000 + written));
  }, 90_000);

  test('doctor names a second owner whose first has become a superuser', async () => {
    await primary.run('kornakctl user create deploy --database shop --access owner --password-stdin --force', 'secret');
    expect(await finding('second-owner-superuser')).toBeUndefined();
    await primary.sql('ALTER ROLE shop SUPERUSER');
    expect((await finding('second-owner-superuser'))?.summary).toMatch(/deploy .* shop/);
  }, 60_000);
});
