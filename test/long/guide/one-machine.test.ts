// Follows the manual's answers for a small start: one machine with only a public address, which later becomes three.
// The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, SetupLab } from '../../support/setup-lab.ts';
import { runStep, sectionSteps } from '../disasters/page.ts';

const PSQL = '/usr/lib/postgresql/*/bin/psql -XAtw';

describe.skipIf(machinesMissing())('a start with one machine', { timeout: 300_000 }, () => {
  let lab: SetupLab;
  let client: Client;

  const file = (nodes: readonly number[], databases: object, database: string): string =>
    JSON.stringify({
      cluster: 'shop',
      nodes: Object.fromEntries(nodes.map((node) => [`pg${node}`, lab.node(node).publicAddress])),
      allowed_clients: [lab.operator.publicAddress],
      databases,
      users: { analyst: { database, access: 'read-only' } },
      backup: { repository: { path: '/mnt/backups' }, processes: 1, schedule: { full: 'off', diff: 'off' } },
    });
  const renamed = (nodes: readonly number[]): string => file(nodes, { store: { owner: 'shop' } }, 'store');
  const password = (user: string): Promise<string> => lab.operator.run(`cat shop.secrets/users/${user}.password`);

  beforeAll(async () => {
    lab = await SetupLab.create(3, { cloud: true, withKornak: [] });
    client = lab.client(await lab.apply(file([1], { shop: {}, reports: {} }, 'shop')));
    await client.sql('CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id');
  }, 600_000);
  afterAll(() => lab.remove());

  it('keeps etcd and the REST API from the application', async () => {
    for (const port of [2379, 8008]) {
      const attempt = `timeout 2 bash -c ': </dev/tcp/${lab.node(1).publicAddress}/${port}'`;
      expect(await lab.operator.try(attempt)).toMatchObject({ code: 124 });
    }
  });

  it('admits a SQL client through a tunnel', async () => {
    const tunnel = `ssh -f -L 15000:127.0.0.1:5000 admin@${lab.node(1).publicAddress} sleep 10 </dev/null >/dev/null 2>&1`;
    const login =
      'host=127.0.0.1 port=15000 user=analyst dbname=shop sslmode=verify-full sslrootcert=shop.secrets/ca.crt';
    const query = `PGPASSWORD=${await password('analyst')} ${PSQL} '${login}' -c 'SELECT count(*) FROM orders'`;
    expect(await lab.operator.run(`${tunnel}; ${query}`)).toBe('1000');
  });

  it('admits an application on the node', async () => {
    const printed = await lab.node(1).run('kornakctl connect --host 127.0.0.1:5000');
    const [url] = /postgresql:\S+/.exec(printed) ?? [];
    const query = `env PGPASSWORD=${await password('shop')} ${PSQL} '${url}' -c 'SELECT count(*) FROM orders'`;
    expect(await lab.node(1).run(`cd /; runuser -u nobody -- ${query}`)).toBe('1000');
  });

  it('takes a backup with one process', async () => {
    expect(await lab.node(1).run('kornakctl backup create')).toContain('of pg1 finished');
  });

  it('drops a database, and renames another', async () => {
    for (const step of sectionSteps('Drop or rename a database', {}, 'docs/operate/users.md'))
      await runStep(lab.room, step);
    client = lab.client(await lab.apply(renamed([1])));
    await client.sql('CREATE TABLE later AS SELECT 1');
    expect(await client.sql('SELECT current_database(), count(*) FROM orders')).toBe('store|1000');
    const rights =
      "SELECT has_table_privilege('analyst', 'later', 'SELECT'), to_regrole('shop_ro'), to_regrole('reports')";
    expect(await client.sql(rights)).toBe('t||');
    expect((await lab.plan(renamed([1]))).stdout).toBe('Nothing to change.\n');
  });

  it('becomes a synchronous cluster of three', async () => {
    await lab.apply(renamed([1, 2, 3]));
    await until('a standby is synchronous', async () =>
      (await lab.members(1)).some(({ Role }) => Role === 'Quorum Standby'),
    );
    const config: unknown = JSON.parse(await lab.node(1).run('kornakctl show-config --json'));
    expect(config).toMatchObject({ synchronous_mode: 'quorum', kornak: { require_standby: true } });
    expect(await lab.node(2).run('kornakctl psql -m pg2 -d store -Atc "SELECT count(*) FROM orders"')).toBe('1000');
    expect(await lab.node(3).run('systemctl is-active kornak-etcd')).toBe('active');
  });
});
