// The optional sections, an interrupted apply and changes of a running cluster. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';

/** Without the firewall, the last test reaches the proxies' own filters. */
const HOSTS = `
firewall: false
etcd: {hosts: {pg1: 10.0.0.11, pg2: 10.0.0.12, witness: 10.0.0.13}}
proxy: {hosts: {witness: 10.0.0.13}}
databases: {"магазин's": {owner: shop}}
users: {reports: {database: "магазин's", access: read-only}}
`;
/** On a volume that belongs to root. */
const postgresql = (parameters = ''): string => `postgresql: {data_dir: /var/opt/data, parameters: {${parameters}}}`;
const FIRST = HOSTS + postgresql();
const SECOND = `${HOSTS}${postgresql('max_connections: 210, work_mem: 5MB')}
backup: {repository: {path: /mnt/backups}, passphrase: {secret: passphrase}}
alerts: {channels: [{webhook: {url: {secret: hook}}}]}
`;
const THIRD = SECOND.replace('proxy: {', 'proxy: {names: [db.example.com], ');

describe.skipIf(machinesMissing())('two nodes, and a host for etcd and the proxies', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;

  beforeAll(async () => {
    lab = await SetupLab.create(3);
  });
  afterAll(() => lab.remove());

  it('names the node whose SSH connection drops, and continues on the next run', async () => {
    const interrupted = lab.tryApply(clusterFile([1, 2], FIRST));
    await until('the agent starts', () => lab.node(2).run('systemctl is-enabled kornak'), 120_000);
    // The machine has its own process table, so these are only its own sessions.
    await lab.node(2).run('systemctl stop ssh; kill $(ps -C sshd,sshd-session -o pid=)');
    const { code, stderr } = await interrupted;
    expect(code).toBe(1);
    expect(stderr).toMatch(/KN0841: .*pg2/);

    await lab.node(2).run('systemctl start ssh');
    client = lab.client(await lab.apply(clusterFile([1, 2], FIRST)));

    expect(await client.sql('SELECT session_user, current_database()')).toBe("shop|магазин's");
    await client.startWriting();
  });

  it('adds backups and alerts, and restarts one node at a time for a parameter', async () => {
    await lab.operator.run(`install -d -o postgres /mnt/backups; cd shop.secrets
      echo 'not in the plan' > passphrase; echo http://10.0.0.5:9/not-in-the-plan > hook`);

    const output = await lab.apply(clusterFile([1, 2], SECOND));

    expect(output).toMatch(/restart PostgreSQL .* for archive_mode, max_connections$/m);
    expect(output).not.toMatch(/not.in.the.plan/);
    const records = JSON.parse(await lab.node(2).run('kornakctl operations --json')) as readonly OperationRecord[];
    const setup = records.find(({ kind }) => kind === 'setup');
    expect(setup).toMatchObject({ state: 'succeeded' });
    expect(records).toContainEqual(expect.objectContaining({ kind: 'rolling restart', parent: setup?.id }));
    await client.acknowledges();
    expect(await client.sql('SHOW max_connections; SHOW work_mem')).toBe('210\n5MB');
    expect(await client.lost()).toEqual([]);
    expect(await lab.node(1).try('kornakctl backup create')).toMatchObject({ code: 0 });
  });

  it('refuses an edited passphrase, and recovers the right one once that file is moved away', async () => {
    await lab.operator.run('echo edited > shop.secrets/passphrase');
    const { code, stderr } = await lab.tryApply(clusterFile([1, 2], SECOND));
    expect(code).toBe(1);
    expect(stderr).toContain('KN0867');

    await lab.operator.run('mv shop.secrets/passphrase edited-passphrase');
    await lab.apply(clusterFile([1, 2], SECOND));

    expect(await lab.operator.run('cat shop.secrets/passphrase')).toBe('not in the plan');
    expect(await lab.node(1).run('kornakctl backup list')).toContain('full');
  });

  it('issues certificates for a new name, and has the servers load them', async () => {
    const output = await lab.apply(clusterFile([1, 2], THIRD));

    expect(output).not.toContain('restart');
    for (const port of [5000, 6432]) {
      const verify = `-CAfile shop.secrets/ca.crt -verify_hostname db.example.com -verify_return_error`;
      await until(`port ${port} has the new name`, () =>
        lab.operator.run(`openssl s_client -starttls postgres -connect 10.0.0.13:${port} ${verify}`),
      );
    }
  });

  it('creates a database while the first node is a replica that does not have it yet', async () => {
    const onFirstNode = (sql: string) => lab.node(1).run('cd /; runuser -u postgres -- psql -XAtq', sql);
    if ((await lab.leader(1)) === 1) await lab.node(1).run('kornakctl switchover --candidate pg2 --force');
    await until('pg1 streams', async () => (await lab.members(1))[0]?.State === 'streaming', 60_000);
    await onFirstNode("ALTER SYSTEM SET recovery_min_apply_delay = '1h'; SELECT pg_reload_conf()");
    const hasOrders = async () => (await onFirstNode("SELECT 1 FROM pg_database WHERE datname = 'orders'")) === '1';

    await lab.apply(clusterFile([1, 2], THIRD.replace('databases: {', 'databases: {orders: {owner: clerk}, ')));

    expect(await hasOrders()).toBe(false);
    await onFirstNode('ALTER SYSTEM RESET recovery_min_apply_delay; SELECT pg_reload_conf()');
    await until('pg1 has the database', hasOrders);
  });

  it('closes both proxies to a client outside allowed_clients, with --local', async () => {
    const file = clusterFile([1, 2], `${SECOND}allowed_clients: [10.0.0.128/25]`);
    await lab.operator.run('rm writing; cp -a shop.secrets /srv/lab');
    await lab
      .node(3)
      .run('cd /srv/lab; cat > cluster.yml; kornakctl setup apply cluster.yml --local witness --force', file);

    await expect(client.sql('SELECT 1')).rejects.toThrow(/closed the connection|reset by peer/);
    await expect(client.onPort(5000).sql('SELECT 1')).rejects.toThrow(/closed the connection|reset by peer/);
  });
});
