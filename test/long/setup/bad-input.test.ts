import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';

describe.skipIf(machinesMissing())('hosts that are not ready', { timeout: 600_000 }, () => {
  let lab: SetupLab;

  beforeAll(async () => {
    lab = await SetupLab.create(3, { withKornak: [] });
  });
  afterAll(() => lab.remove());

  async function refusal(): Promise<string> {
    const { code, stderr } = await lab.tryApply(clusterFile([1, 2, 3]));
    expect(code).toBe(1);
    for (const node of [1, 2, 3]) expect(await lab.node(node).run('ls -d /etc/kornak /usr/bin/kornak || :')).toBe('');
    expect(await lab.operator.run('ls')).toBe('cluster.yml');
    return stderr;
  }

  it('names an unreachable node and one without sudo', async () => {
    await lab.node(2).setCable(false);
    await lab.node(3).run('cp /etc/sudoers /tmp; echo "admin ALL=(ALL) ALL" > /etc/sudoers');

    const errors = await refusal();

    expect(errors).toMatch(/KN0811: .*pg2/);
    expect(errors).toMatch(/KN0812: .*pg3/);
    await lab.node(2).setCable(true);
    await lab.node(3).run('cp /tmp/sudoers /etc');
  });

  it('points to render on another operating system', async () => {
    await lab
      .node(1)
      .run(`mv /etc/os-release /tmp; printf 'ID=rocky\\nPRETTY_NAME="Rocky Linux 9"\\n' > /etc/os-release`);
    expect(await refusal()).toMatch(/KN0813: pg1 .*Rocky Linux 9.*\n.*setup render/);
    await lab.node(1).run('mv /tmp/os-release /etc');
  });

  it('names a port in use, a blocked port, foreign data and a stock cluster that has tables', async () => {
    await lab.node(1).run(`/usr/sbin/sshd -p 5000 -o PidFile=none
      pg_ctlcluster ${lab.room.postgresVersion} main start; runuser -u postgres -- psql -c 'CREATE TABLE kept ()'`);
    await lab.node(2).run('cd /var/lib/postgresql/*/; cp -a main shop');
    await lab
      .node(3)
      .run('nft -f -', 'table inet other { chain input { type filter hook input priority 0; tcp dport 2380 drop; }; }');

    const errors = await refusal();

    expect(errors).toMatch(/KN0816: port 5000 on pg1 .* sshd/);
    expect(errors).toMatch(/KN0817: postgresql@\d+-main.service on pg1 .* tables/);
    expect(errors).toMatch(/KN0821: .* on pg2 .* another PostgreSQL cluster/);
    expect(errors).toMatch(/KN0820: pg1 .* cannot reach pg3 .* 2380/);
    expect(await lab.node(1).run('pg_lsclusters -h')).toContain('online');
  });

  it('names an existing etcd that is down, uses it once it runs, and connects clients directly if there are no proxies', async () => {
    const file = clusterFile([3], 'etcd: {existing: {hosts: [10.0.0.5], protocol: http}}\nproxy: {hosts: []}');
    expect((await lab.plan(file)).stderr).toMatch(/KN0829: pg3/);
    const settings = 'ETCD_LISTEN_CLIENT_URLS=http://10.0.0.5:2379\nETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.5:2379\n';
    await lab.operator.run('cat > /etc/default/etcd; systemctl start etcd', settings);

    const client = lab.client(await lab.apply(file));

    expect(await client.sql('SELECT inet_server_port()')).toBe('5432');
    expect(await lab.node(3).run('ls /etc/kornak')).not.toMatch(/etcd|haproxy/);
  });
});
