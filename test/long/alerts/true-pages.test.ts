// Each fault raises its own alert and no false one. The tests share a cluster, and the last one destroys it.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { switchoverWarnings } from '../../../src/setup/observe/switchover-warnings.ts';
import { rootShell } from '../../../src/setup/remote/shell.ts';
import { Inbox, installWithAlerts } from '../../support/installed-alerts.ts';
import { roles } from '../routing/installed-clients.ts';

const CHECKPOINTER = "select pid from pg_stat_activity where backend_type = 'checkpointer'";

describe.skipIf(installedMissing() !== undefined)('the installed cluster', { timeout: 120_000 }, () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode;
  let replica: InstalledNode;
  let inbox: Inbox;

  beforeAll(async () => {
    cluster = await installWithAlerts();
  }, 240_000);
  beforeEach(async () => {
    [primary, replica] = await roles(cluster);
    inbox = new Inbox(cluster);
  }, 120_000);
  afterAll(() => cluster.remove());

  test('plans and doctor name an unlogged table with rows, and a busy switchover pages nobody', async () => {
    await primary.sql('create unlogged table unused (id int primary key)');
    expect(await primary.run('kornakctl switchover --dry-run --force 2>&1')).not.toContain('unlogged');
    await primary.sql('create unlogged table "Carts" as select 1');
    const warning = 'empties 1 unlogged table: public."Carts" in shop';
    for (const command of ['doctor', 'restart shop --rolling --dry-run'])
      expect((await primary.try(`kornakctl ${command} 2>&1`)).stdout).toContain(warning);
    const shell = rootShell((command) => primary.commandLine(command));
    const inSetup = await switchoverWarnings(primary as never, { shellFor: () => shell });
    expect(inSetup).toEqual([expect.stringMatching(/Carts.*SET LOGGED/)]);
    const pgbench = ['pgbench', '-n', '-f-', '-c4', '-R100', '-T10', cluster.url(replica.address, 6432)];
    const load = cluster.onApp(pgbench, { input: "select pg_logical_emit_message(true, 'load', 'x')" });
    expect(await primary.run('kornakctl switchover --force 2>&1')).toContain(warning);
    expect(await load).toMatchObject({ code: 0 });
    expect(inbox.all()).toEqual([]);
  });

  test('an invalid pg_hba.conf is critical in check until it is repaired', async () => {
    const file = await replica.sql('show hba_file');
    await replica.run(`echo nonsense >> ${file}`);
    const check = async () => (await primary.try('kornakctl check')).stdout;
    await expect.poll(check, { timeout: 20_000, interval: 1_000 }).toMatch(/^CRITICAL.*pg_hba/);
    expect((await inbox.receives('hba_invalid')).summary).toContain(replica.name);
    await replica.run(`sed -i /^nonsense/d ${file}`);
    await inbox.receives('hba_invalid', { status: 'resolved' });
  });

  test('each crash is reported with its signal', async () => {
    await primary.run(`kill -KILL ${await primary.sql(CHECKPOINTER)}`);
    await inbox.receives('postgres_crashed', { summary: /checkpointer.*SIGKILL\), not by the kernel's OOM/ });
    [primary, replica] = await roles(cluster);
    await replica.run(`kill -SEGV ${await replica.sql(CHECKPOINTER)}`);
    await inbox.receives('postgres_crashed', { summary: /checkpointer.*SIGSEGV/ });
    await replica.run('kill -KILL $(head -qn1 /var/lib/postgresql/*/*/postmaster.pid)');
    await inbox.receives('postgres_crashed', { summary: /times.*postmaster.*SIGKILL/ });
    expect((await primary.try('kornakctl doctor')).stdout).toContain('WARNING postgres_crashed');
  });

  test('a DNS outage only warns', async () => {
    const onAll = (script: string) => Promise.all(cluster.nodes.map((node) => node.run(script)));
    const addNames = cluster.nodes.map(({ name, address }) => `echo ${address} ${name}.test >> /etc/hosts`).join('; ');
    await onAll(
      `${addNames}; sed -i "s/connect_address: .*:8008.*/connect_address: $(hostname).test:8008/" /etc/kornak/kornak.yml`,
    );
    // The certificates have no names.
    await onAll("sed -i 's/verify_peers: true/verify_peers: false/' /etc/kornak/kornak.yml");
    await primary.run('kornakctl reload shop --force');
    await expect
      .poll(async () => (await cluster.api(primary, '/cluster')).match(/pg\d\.test/g), {
        timeout: 20_000,
        interval: 1_000,
      })
      .toHaveLength(3);
    await onAll('kornakctl -k check || :; kornakctl -k alerts list');
    // The machines have no name server.
    await onAll('sed -i /test$/d /etc/hosts');
    await inbox.receives('dns_failing');
    await onAll(addNames);
    expect(inbox.all().filter(({ severity }) => severity === 'critical')).toEqual([]);
  });

  test('a standby that is cut off reports its own isolation', async () => {
    await replica.setCable(false);
    const page = await inbox.receives('member_isolated');
    await replica.setCable(true);
    expect(page.member).toBe(replica.name);
    await inbox.receives('member_isolated', { status: 'resolved' });
    expect(inbox.names()).not.toContain('no_primary');
  });

  test('a machine that is off is no failing proxy', async () => {
    await primary.cut();
    // The warnings that a lost machine causes wait until its key has expired.
    await inbox.receives('member_down', { summary: new RegExp(primary.name) });
    await inbox.receives('proxy_offline', { summary: new RegExp(primary.name) });
    expect(inbox.names()).not.toContain('proxy_failing');
  });

  test('the loss of the majority pages', async () => {
    await primary.cut();
    expect(await inbox.receives('member_isolated')).toMatchObject({ severity: 'critical' });
  });
});
