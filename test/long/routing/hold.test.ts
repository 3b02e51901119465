// Planned stops of the primary behind real proxies, and what happens when something goes wrong during one.
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AdminConsole } from '../../../src/features/routing/pgbouncer/console.ts';
import type { Proxies } from '../../../src/local/proxy/proxies.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE, shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { expectEvent } from '../../support/events.ts';
import { type TestCluster, until } from '../../support/kornak-cluster.ts';
import { memberBehind, NEEDS_PROXIES, ownProxies, startClients, switchOver } from '../../support/routing.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

describe.skipIf(NEEDS_PROXIES[0])('a cluster behind HAProxy and PgBouncer', () => {
  let cluster: TestCluster;
  shareCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } }, (created) => startMembers((cluster = created)));

  /** All PgBouncers of a cluster share one role, and so one password. */
  const prepared = (name: string, isDirect = false) =>
    ownProxies(cluster, { name, isDirect, authFile: `${cluster.member('a').dir}/pgpass-pgbouncer` });

  async function started(name: string, isDirect = false): Promise<Proxies> {
    const proxies = await prepared(name, isDirect);
    await proxies.start();
    return proxies;
  }

  async function configure(routing: Record<string, unknown>): Promise<void> {
    await patchConfig(await cluster.primary(), { kornak: { routing } });
    onTestFinished(async () => patchConfig(await cluster.primary(), { kornak: { routing: null } }));
  }

  async function openTransaction(proxies: Proxies) {
    const client = newClient(proxies.target('pgbouncer'), { connectionTimeoutMillis: 10_000 });
    onTestFinished(() => client.end());
    await client.connect();
    await client.query('begin');
    return client;
  }

  const pausing = (proxies: Proxies) =>
    until('PgBouncer is paused', () => proxies.pgbouncer.log().includes('PAUSE command issued'));

  test('two PgBouncers, one of them direct, hold clients through a restart and a rolling restart', async () => {
    const all = [await started('one'), await started('two', true)];
    const clients = await Promise.all(all.map((proxies) => startClients(cluster, proxies.target('pgbouncer'))));
    const leader = await cluster.healthy();
    expect((await leader.api('/restart', { method: 'POST' })).text).toBe('restarted successfully');
    await Promise.all(clients.map((each) => each.served()));
    expect((await cluster.ctl('restart', cluster.scope, '--rolling', '--force')).stdout).toContain('Success: rolling');
    await Promise.all(clients.map((each) => each.served()));
    expect(clients.flatMap(({ failures }) => failures)).toEqual([]);
    const primary = await cluster.healthy();
    expect(primary).not.toBe(leader);
    expect(await all[1]?.status()).toContainEqual(
      expect.objectContaining({ kind: 'pgbouncer', writesTo: primary.name }),
    );
    expect((await cluster.ctl('events', '--kind', 'routing.pause_expired')).stdout).toBe('');
  });

  test('an open transaction cancels a switchover and a restart, unless it may be closed', async () => {
    await configure({ drain_timeout: 4 });
    const proxies = await started('drain');
    const clients = await startClients(cluster, proxies.target('pgbouncer'));
    const transaction = await openTransaction(proxies);
    const leader = await cluster.healthy();
    await expect(switchOver(cluster)).rejects.toThrow('503 Switchover failed');
    await expectEvent(cluster, 'switchover refused: transactions on PgBouncer on drain did not finish within 4 s');
    await clients.served();
    expect((await leader.api('/restart', { method: 'POST' })).text).toContain('restart cancelled: transactions on');
    await clients.served();
    await transaction.query('select 1');

    await configure({ on_drain_timeout: 'close' });
    expect(await switchOver(cluster)).not.toBe(leader);
    await expect(transaction.query('select 1')).rejects.toThrow();
    await clients.served();
    expect(clients.failures).toEqual([]);
  });

  test('a server connection that PgBouncer keeps without a transaction does not cancel a switchover', async () => {
    await configure({ drain_timeout: 2 });
    const proxies = await started('kept');
    // Session mode does on every version what a failed COPY does on some.
    const [, username = '', , password] = readFileSync(proxies.authFile, 'utf8').split('"');
    const admin = await AdminConsole.open({ ...proxies.target('pgbouncer'), username, password });
    await admin.query("SET pool_mode = 'session'").finally(() => admin.close());
    const client = await openTransaction(proxies);
    await client.query('select 1 / 0').catch(() => undefined);
    const leader = await cluster.healthy();
    await expect(switchOver(cluster)).rejects.toThrow('503 Switchover failed');

    await client.query('rollback');
    const batch = client
      .query('do $$ begin loop perform pg_sleep(0.05); commit; end loop; end $$')
      .catch((error) => error.code);
    await expect(switchOver(cluster)).rejects.toThrow('503 Switchover failed');

    await leader.sql("select pg_cancel_backend(pid) from pg_stat_activity where query like 'do $$%'");
    expect(await batch).toBe('57014');
    expect(await switchOver(cluster)).not.toBe(leader);
    expect(await leader.log()).toContain('KN0468');
  });

  test.each([false, true])(
    'a stop of the agent holds clients, and warns of no fencing; open transaction: %s',
    async (isOpen) => {
      const proxies = await started(`stop-${isOpen}`);
      const clients = await startClients(cluster, proxies.target('pgbouncer'));
      if (isOpen) await openTransaction(proxies);
      const leader = await cluster.healthy();
      const logged = (await leader.log()).length;
      leader.signal('SIGTERM');
      expect(await leader.exited()).toBe(0);
      await clients.served();
      expect([clients.failures, await clients.lost()]).toEqual([[], []]);
      const log = (await leader.log()).slice(logged);
      expect(log).not.toMatch(isOpen ? /KN7510/ : /KN7510|KN046/);
      leader.start();
      await cluster.healthy();
    },
  );

  test('a manual failover does not wait for a proxy', async () => {
    const proxies = await started('failover');
    await openTransaction(proxies);
    const leader = await cluster.healthy();
    const body = { candidate: cluster.others(leader)[0]?.name };
    expect((await leader.api('/failover', { method: 'POST', body })).status).toBe(200);
    expect(proxies.pgbouncer.log()).not.toContain('PAUSE');
    await cluster.primary(60_000, leader);
    await cluster.healthy();
  });

  test('a pause ends although the router is killed, and HAProxy finds the primary by itself', async () => {
    await configure({ pause_timeout: 15 });
    const proxies = await started('killed');
    const clients = await startClients(cluster, proxies.target('pgbouncer'));
    const transaction = await openTransaction(proxies);
    await configure({ on_drain_timeout: 'close' });
    const switched = switchOver(cluster);
    await pausing(proxies);
    await proxies.router.kill();
    await transaction.query('commit');
    const primary = await switched;
    await clients.served();
    expect(await memberBehind(cluster, proxies.target('pgbouncer'))).toBe(primary.name);
    await until('it shows as offline', async () => (await proxies.status()).every(({ state }) => state === 'offline'));
    expect((await cluster.ctl('routing', 'status')).code).toBe(1);
    expect((await cluster.ctl('routing', 'forget', 'killed')).code).toBe(0);
    expect(await proxies.status()).toEqual([]);
  });

  test('a pause ends although the agent of the leader is killed', async () => {
    await configure({ pause_timeout: 8 });
    const proxies = await started('agent');
    const clients = await startClients(cluster, proxies.target('pgbouncer'));
    const transaction = await openTransaction(proxies);
    const leader = await cluster.healthy();
    void leader.api('/restart', { method: 'POST' }).catch(() => undefined);
    await pausing(proxies);
    await leader.killAgent();
    await transaction.query('commit');
    await until('the pause ends', () => proxies.pgbouncer.log().includes('RESUME command issued'));
    leader.start();
    await cluster.healthy();
    await clients.served();
  });

  test('proxies that are restarted in the middle of a switchover, or are down, do not disturb it', async () => {
    const proxies = await started('restarted');
    await openTransaction(proxies);
    const switched = switchOver(cluster);
    await pausing(proxies);
    await Promise.all([proxies.pgbouncer.kill(), proxies.haproxy.kill()]);
    await Promise.all([proxies.pgbouncer.start(), proxies.haproxy.start()]);
    const primary = await switched;
    await until('both are up to date', () => proxies.isHealthy());
    expect(await memberBehind(cluster, proxies.target('pgbouncer'))).toBe(primary.name);

    await proxies.pgbouncer.kill();
    await cluster.healthy();
    const { stderr } = await cluster.ctl('switchover', '--force');
    expect(stderr).toMatch(/Warning: not all pooled clients were held: .*PgBouncer on restarted/);
    expect(await cluster.healthy()).not.toBe(primary);
    await expectEvent(cluster, 'continuing without a pause of PgBouncer on restarted: cannot reach PgBouncer');
  });

  test('a PgBouncer that misses the first pause is paused at the second attempt', async () => {
    const proxies = await started('retried');
    const clients = await startClients(cluster, proxies.target('pgbouncer'));
    const leader = await cluster.healthy();
    proxies.pgbouncer.signal('SIGSTOP');
    const switched = cluster.ctl('switchover', '--force');
    await until('the leader tries again', async () => (await leader.log()).includes('could not be paused')).finally(
      () => proxies.pgbouncer.signal('SIGCONT'),
    );
    const { stdout, stderr } = await switched;
    expect(stdout).toContain('Successfully switched over');
    expect(stderr).not.toContain('were held');
    expect(proxies.pgbouncer.log()).toContain('PAUSE command issued');
    await clients.served();
    expect(clients.failures).toEqual([]);
  });

  test('the feature also runs in the feature host of a member', async () => {
    const proxies = await prepared('hosted');
    await proxies.configure();
    await Promise.all([proxies.haproxy.start(), proxies.pgbouncer.start()]);
    const host = await cluster.healthy();
    await host.edit({ kornak: { routing: await proxies.settings() } });
    host.signal('SIGHUP');
    const states = async () => (await host.api('/kornak/routing/status')).text.match(/"state": ?"ok"/g)?.length;
    await until('both proxies are registered', async () => (await states()) === 2);
    const clients = await startClients(cluster, proxies.target('pgbouncer'));
    await switchOver(cluster);
    await clients.served();
    expect(clients.failures).toEqual([]);
    expect((await host.api('/metrics')).text).toMatch(/^kornak_routing_proxy_ok\{.*proxy="haproxy".*\} 1$/m);

    // The router ends with the agent, and must not leave its clients waiting for pause_timeout.
    await configure({ pause_timeout: 600 });
    await switchOver(cluster);
    host.signal('SIGTERM');
    await host.exited();
    await clients.served();
    host.start();
    await cluster.healthy();
    await until('both proxies are registered again', async () => (await states()) === 2);

    await host.edit({ kornak: { routing: null } });
    host.signal('SIGHUP');
    await until('they are unregistered', async () => (await states()) === undefined);
  });
});
