import { describe, expect, it, onTestFinished } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';

describe.skipIf(machinesMissing())('kornakctl setup', { timeout: 600_000 }, () => {
  it('builds a cluster with --local on one machine after another', async () => {
    const lab = await SetupLab.create(3);
    onTestFinished(() => lab.remove());
    const applyOn = (node: number) =>
      lab
        .node(node)
        .try(`cd /srv/lab; cat > c.yml; kornakctl setup apply c.yml --local pg${node} --force`, clusterFile([1, 2, 3]));

    expect((await applyOn(2)).stderr).toContain('KN0808');
    for (const node of [1, 2, 3]) expect(await applyOn(node)).toMatchObject({ code: 0 });
    await lab.leader(3);
    const last = await applyOn(3);

    expect(last).toMatchObject({ code: 0 });
    expect(await lab.client(last.stdout).sql('SELECT session_user')).toBe('app');
    expect(await lab.etcdMembers(3)).toHaveLength(3);
  });

  it('uses an existing etcd, and connects clients directly if there are no proxies', async () => {
    const lab = await SetupLab.create(1);
    onTestFinished(() => lab.remove());
    const file = clusterFile([1], 'etcd: {existing: {hosts: [10.0.0.5], protocol: http}}\nproxy: {hosts: []}');
    expect((await lab.plan(file)).stderr).toMatch(/KN0829: pg1/);
    const settings = 'ETCD_LISTEN_CLIENT_URLS=http://10.0.0.5:2379\nETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.5:2379\n';
    await lab.operator.run('cat > /etc/default/etcd; systemctl start etcd', settings);

    const client = lab.client(await lab.apply(file));

    expect(await client.sql('SELECT inet_server_port()')).toBe('5432');
    expect(await lab.node(1).run('ls /etc/kornak')).not.toMatch(/etcd|haproxy/);
  });
});
