// The budget of connections on the cluster that setup installs.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { limitsUsersAcrossDatabases } from '../../../src/features/routing/pgbouncer/config.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { Inbox, installWithAlerts } from '../../support/installed-alerts.ts';

const DATABASES = ['shop', 'second', 'third'];
/** Opens connections to a port, and keeps them for a minute. */
const HOLD = 'ulimit -n 8192; for ((n = 0; n < $2; n++)); do exec {fd}<>/dev/tcp/$0/$1; done; exec sleep 60';

describe.skipIf(installedMissing() !== undefined)('the installed proxies', { timeout: 120_000 }, () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode;

  /** Counts one PgBouncer's connections. Each of the others keeps one from the wait for a healthy cluster. */
  const pooled = async () =>
    Number(
      await primary.sql(
        `select count(*) from pg_stat_activity where usename = 'shop' and client_addr = '${primary.address}'`,
      ),
    );
  const hold = (host: string, port: number, count: number) =>
    launch({
      command: [...primary.host.enter, 'bash', '--norc', '-c', HOLD, host, `${port}`, `${count}`],
      orphanSignal: 'KILL',
    });

  beforeAll(async () => {
    cluster = await installWithAlerts('proxy: { pgbouncer: { max_user_connections: 45 } }');
    primary = await cluster.healthy();
    for (const name of DATABASES.slice(1)) await primary.sql(`create database ${name} owner shop`);
  }, 240_000);
  afterAll(() => cluster.remove());

  test('serve busy pools within the limit of their user, and give idle connections back', async () => {
    const inbox = new Inbox(cluster);
    const bursts = DATABASES.map((name) => {
      const url = cluster.url(primary.address, 6432).replace('/shop?', `/${name}?`);
      return cluster.onApp(['pgbench', '-n', '-f-', '-c20', '-t3', url], { input: 'select pg_sleep(1)' });
    });
    for (const result of await Promise.all(bursts)) expect(result).toMatchObject({ code: 0 });
    const version = /\d[\d.]+/.exec(await primary.run('pgbouncer --version'))?.[0];
    const used = await pooled();
    expect(used <= 45, `${used} connections with PgBouncer ${version}`).toBe(limitsUsersAcrossDatabases(version));
    await expect.poll(pooled, { timeout: 15_000, interval: 500 }).toBe(0);
    expect(inbox.names()).toEqual([]);
  });

  test('take more than 5,000 connections, and alert before and at their limits', async ({ onTestFinished }) => {
    const inbox = new Inbox(cluster);
    // The statistics port counts for maxconn too, and needs no server behind it.
    const holders = [hold('127.0.0.1', 6432, 5_500), hold('127.0.0.1', 7000, 6_400)];
    const release = (): void => {
      for (const holder of holders) holder.signal('SIGKILL');
    };
    onTestFinished(release);
    await inbox.receives('proxy_clients_high');
    const check = async () => (await primary.try('kornakctl check')).stdout;
    await expect.poll(check, { timeout: 15_000 }).toMatch(/^WARNING.*maxconn \(7000\).*max_client_conn \(6000\)/);
    expect(await cluster.sql(cluster.url(primary.address, 6432), 'select 1')).toBe('1');
    holders.push(hold('127.0.0.1', 6432, 500));
    await inbox.receives('proxy_full', { summary: /PgBouncer/ });
    release();
    await inbox.receives('proxy_full', { status: 'resolved' });
  });
});
