// Runs docs/operate/machines.md on one cluster while an application writes. The tests build on each other.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SHARED } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { archiveNow, asSuperuser, installShop, SHOP } from '../disasters/application.ts';
import { runSection, type Substitutions } from '../disasters/page.ts';

const NODES = [1, 2, 3];
const MORE = 'firewall: true\nalerts: {channels: [{webhook: {url: {secret: hook}}}]}\n';
const DISK = `${SHARED}/disk`;
/** pg_basebackup skips such a file, so a clone would lose it. */
const MARK = '$(echo /var/lib/postgresql/*/shop)/pgsql_tmp.mark';

describe.skipIf(machinesMissing())('the page on changing machines', { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const follow = (heading: string, substitutions?: Substitutions) =>
    runSection(lab.room, heading, substitutions, 'docs/operate/machines.md');
  const allStream = () =>
    until(
      'both replicas stream',
      async () => (await lab.members(1)).filter(({ State }) => State === 'streaming').length === 2,
      90_000,
    );
  const agentReports = (code: string) =>
    until(`pg3 reports ${code}`, () =>
      lab.node(3).run(`{ journalctl -u kornak; cat /var/log/kornak/*; } | grep ${code}`),
    );

  beforeAll(async () => {
    lab = await SetupLab.create(4);
    await lab.operator.run('mkdir shop.secrets; echo http://127.0.0.1:9/hook > shop.secrets/hook');
    client = await installShop(lab, clusterFile(NODES, SHOP + MORE));
    await lab.node(3).run(`runuser -u postgres -- touch ${MARK}`);
  });
  afterEach(async () => {
    await allStream();
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
    await lab.node(3).run(`test -e ${MARK}`);
  });
  afterAll(() => lab.remove());

  it('moves the data to another disk', async () => {
    // The machines have no block devices.
    await follow('A bigger disk', {
      'mkfs.ext4 -L pgdata /dev/sdb': `mkdir ${DISK}`,
      'mount LABEL=pgdata': `mount --bind ${DISK}`,
      'LABEL=pgdata': DISK,
      'ext4 nofail 0 2': 'none bind,nofail',
    });
  });

  it('waits for a disk that fstab lacks, although postgres could write to the mount point', async () => {
    await lab.node(3).run(`systemctl stop kornak; umount -l /var/lib/postgresql; chown postgres /var/lib/postgresql
      mv /etc/fstab .; systemctl daemon-reload; systemctl start kornak; systemctl reload kornak`);
    await agentReports('KN1117');
    expect(await lab.node(3).run('ls -A /var/lib/postgresql')).toBe('');
    await lab.node(3).run('mv fstab /etc; mount /var/lib/postgresql');
  });

  it('tunes for less memory', async () => {
    await follow('More or less memory');
    for (const node of NODES) expect(await asSuperuser(lab, node, 'SHOW shared_buffers')).toBe('512MB');
  });

  it('switches the cluster off and on', async () => {
    const primary = `root@pg${await lab.leader(1)}`;
    await follow('Switching the cluster off and on', { 'root@pg1': primary, [primary]: 'root@pg1' });
    await Promise.all(NODES.map((node) => lab.node(node).cut()));
    await Promise.all(NODES.map((node) => lab.node(node).boot()));
  });

  it('makes a staging copy that has its own secrets, and cannot act as production', async () => {
    const primary = await lab.leader(1);
    await asSuperuser(
      lab,
      primary,
      `CREATE SUBSCRIPTION feed CONNECTION 'host=/nonexistent' PUBLICATION feed WITH (connect = false);
      ALTER SUBSCRIPTION feed ENABLE`,
    );
    await archiveNow(lab, primary);
    // Even with the channel's secret at hand, the copy must not get the channel.
    await lab.operator.run('install -D shop.secrets/hook staging/shop.secrets/hook');
    await follow('A staging copy');
    await asSuperuser(lab, primary, 'ALTER SUBSCRIPTION feed DISABLE');

    expect(await asSuperuser(lab, 4, 'SELECT subenabled, subslotname FROM pg_subscription; SHOW archive_mode')).toBe(
      'f|\noff',
    );
    expect(await lab.node(4).run('cat /etc/kornak/kornak.yml; kornakctl show-config')).not.toMatch(
      /hook|\/mnt\/backups/,
    );
    expect(await lab.operator.run('cat staging/cluster.yml')).not.toContain('hook');
    const verifiers = async (node: number) =>
      (await asSuperuser(lab, node, 'SELECT rolname, rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL')).split(
        '\n',
      );
    const original = await verifiers(primary);
    expect((await verifiers(4)).filter((row) => original.includes(row))).toEqual([]);
    const takeover = await lab.operator.try(
      'kornakctl setup plan staging/cluster.yml --from-backup --take-over-archive',
    );
    expect(takeover.stderr).toContain('KN2723');
    await lab.node(4).cut();
  });

  it('gives a node a new address', async () => {
    // A boot would give the machine its old address back.
    await lab.node(3).run(`systemctl stop kornak; systemctl stop kornak-etcd
      ip address del 10.0.0.13/24 dev eth0; ip address add 10.0.0.23/24 dev eth0
      systemctl restart --no-block kornak kornak-{etcd,haproxy,pgbouncer,router}`);
    await agentReports('KN1119');
    await until('pg3 is not listed', async () => (await lab.members(1)).length === 2, 60_000);
    await follow('A new address');
    expect(await lab.etcdMembers(1)).toEqual(['pg1', 'pg2', 'pg3']);
    expect(await lab.operator.run('kornakctl setup plan cluster.yml')).toContain('Nothing to change.');
  });
});
