// One cluster from bare machines to the replacement of its nodes. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AlertsStatus } from '../../../src/features/alerts/status.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { addressOf, type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';

const namesOf = (nodes: readonly number[]): readonly string[] => nodes.map((node) => `pg${node}`);

describe.skipIf(machinesMissing())('a cluster from a two-line file', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let lost: number;
  const survivor = (): number => (lost === 2 ? 3 : 2);

  beforeAll(async () => {
    lab = await SetupLab.create(4, { withKornak: [1, 2, 3] });
  });
  afterAll(() => lab.remove());

  async function expectCluster(nodes: readonly number[], etcd: readonly number[]): Promise<void> {
    const [node = 0] = nodes;
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
    expect((await lab.members(node)).map(({ Member }) => Member)).toEqual(namesOf(nodes));
    expect(await lab.etcdMembers(node)).toEqual(namesOf(etcd));
  }

  it('applies the plan that was shown, passes doctor and takes writes through both proxies over TLS', async () => {
    const file = clusterFile([1, 2, 3]);
    // Installing the packages starts these.
    await lab.node(1).run(`systemctl start etcd pgbouncer postgresql@${lab.room.postgresVersion}-main`);
    const { stdout: plan } = await lab.plan(file);
    const startMs = performance.now();
    const output = await lab.apply(file, `--plan ${/^Plan (\w+)/m.exec(plan)?.[1]}`);
    console.log(`apply took ${Math.round((performance.now() - startMs) / 1000)} s`);
    client = lab.client(output);

    expect(output).toContain(plan);
    expect(await lab.node(2).try('kornakctl doctor')).toMatchObject({ code: 0 });
    expect(await lab.node(2).run('kornakctl logs --source agent --member pg3')).toContain('INFO');
    const settings = `SELECT current_setting('data_checksums'), current_setting('synchronous_standby_names') <> '', pg_is_in_recovery()`;
    expect(client.url).toContain('sslmode=verify-full');
    expect(await client.onPort(5000).sql(settings)).toBe('on|t|f');
    expect(await client.onPort(5001).sql('SELECT pg_is_in_recovery()')).toBe('t');
    expect(await lab.node(1).run('pg_lsclusters -h; ls /var/lib/postgresql/*/main')).toMatch(
      /main +5432 +down[^]*PG_VERSION/,
    );
    for (const password of (await lab.operator.run('cat *.secrets/*.password *.secrets/users/*')).split('\n'))
      expect(output).not.toContain(password);
    await client.startWriting();
  });

  it('changes nothing the second time', async () => {
    const snapshot = () =>
      lab
        .node(1)
        .run(
          `find /etc/kornak -type f -printf '%p %i %T@\\n'; systemctl show --property=InvocationID 'kornak*' | sort`,
        );
    const before = await snapshot();
    expect(await lab.apply(clusterFile([1, 2, 3]))).toMatch(/^Nothing to change/);
    expect(await snapshot()).toBe(before);
  });

  it('adds a fourth node, which lacks the package, under load', async () => {
    // With this tag, the next test can switch over to pg1.
    const tagged = `{address: ${addressOf(1)}, tags: {sync_priority: 2}}`;
    await lab.apply(clusterFile([1, 2, 3, 4], 'firewall: true').replace(addressOf(1), tagged));
    await expectCluster([1, 2, 3, 4], [1, 2, 3]);
    expect(await lab.operator.try(`timeout 2 bash -c ': </dev/tcp/${addressOf(2)}/2379'`)).toMatchObject({ code: 124 });
  });

  it('removes the first node while it is the primary, and keeps its data', async () => {
    const file = clusterFile([2, 3, 4], 'firewall: true');
    await until('pg1 is the primary', async () => {
      if ((await lab.leader(1)) === 1) return true;
      return void (await lab.node(1).run('kornakctl --strict-exit switchover --force --candidate pg1'));
    });

    client = lab.client(await lab.apply(file));

    await expectCluster([2, 3, 4], [2, 3, 4]);
    expect(await lab.node(1).run('ls /var/lib/postgresql/*/shop')).toContain('PG_VERSION');
    expect(await lab.node(1).run('find /etc/kornak -type f; ss -Hltn "sport != :22"')).toBe('');
    expect(
      await lab.node(2).run('cat /etc/kornak/{kornak.yml,router.yml,haproxy.cfg}; nft list ruleset'),
    ).not.toContain(addressOf(1));
    expect((await lab.plan(file)).stdout).toBe('Nothing to change.\n');
  });

  it('fails over when the primary loses power', async () => {
    lost = await lab.leader(2);
    await lab.node(lost).cut();
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
    expect(await lab.leader(survivor())).not.toBe(lost);
  });

  it('has no trace of the removed node on the new primary', async () => {
    const node = lab.node(survivor());
    const { stdout } = await node.try('kornakctl show-config; kornakctl doctor; kornakctl routing status');
    const { alerts, pending } = JSON.parse(await node.run('kornakctl alerts list --json')) as AlertsStatus;

    expect(stdout).toContain(`pg${lost}`);
    expect(stdout).not.toMatch(/^member_slots_ttl|pg1/m);
    expect([...alerts, ...pending].map(({ member }) => member)).not.toContain('pg1');
    expect(await client.sql('SELECT slot_name FROM pg_replication_slots')).not.toContain('pg1');
  });

  it('rebuilds the lost machine under its old name', async () => {
    await lab.node(lost).wipe();
    await lab.apply(clusterFile([2, 3, 4], 'firewall: true'));

    await expectCluster([2, 3, 4], [2, 3, 4]);
  });
});
