// The README's cluster on bare machines that stand in for Ubuntu 26.04. The tests build on each other.
// guide/readme tests the user's own machine, so here kornakctl comes from the package.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { UBUNTU_USER } from '../../../lab/machines/ubuntu.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { until } from '../../../src/local/wait.ts';
import { README_ANSWERS, readmeBlocks } from '../../support/readme.ts';
import { type Client, SetupLab, hasBothStandbys } from '../../support/setup-lab.ts';
import { startReceiver } from '../guide/guide-lab.ts';

const NODES = [1, 2, 3];
const ADDRESS = '10.0.0.100';
const CTL = 'kornakctl -c cluster.yml';
const CHECKS = readmeBlocks('sh')
  .flatMap((block) => block.replaceAll(/ +#.*/g, '').split('\n'))
  .filter((line) => line.startsWith(CTL));

describe.skipIf(machinesMissing())('a stand-in for Ubuntu', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let file: ReturnType<typeof parseDocument>;

  const onAll = (script: string): Promise<string[]> => Promise.all(NODES.map((node) => lab.node(node).run(script)));
  const openFirewalls = (output: string) => onAll(output.match(/^ {4}for from in .*/gm)?.join('\n') ?? 'false');
  const versionsOf = (name: string) => onAll(`dpkg-query -W -f '\${Version}' ${name}`);
  const untilHealthy = () =>
    until('both replicas stream, and are synchronous', async () => hasBothStandbys(await lab.members(1)), 120_000);

  beforeAll(async () => {
    lab = await SetupLab.create(3, { debian: 13, cloud: true, ubuntu: true, bare: ['pg1', 'pg2', 'pg3'] });
    await startReceiver(lab.operator);
    await onAll('systemctl start cloud-final');
  }, 900_000);
  afterAll(() => lab.remove());

  it("has Ubuntu's traits", async () => {
    expect(await lab.node(1).run('sudo --version; timeout --version; ufw status')).toMatch(
      /^sudo-rs.*uutils.*Status: active/s,
    );
  });

  it("asks for the release's PostgreSQL, and prints the rules that ufw lacks", async () => {
    await lab.operator.run(
      'cat > type.mjs',
      readFileSync(join(import.meta.dirname, '../../support/type-answers.mjs'), 'utf8'),
    );
    const answers = README_ANSWERS.map((answer) => `${answer.replaceAll('admin@', `${UBUNTU_USER}@`)}\n`);
    await lab.operator.run(`SHELL=/bin/bash TERM=dumb ${LAB_NODE} type.mjs 'kornakctl setup init'`, answers.join(''));
    file = parseDocument(await lab.operator.run('cat cluster.yml'));
    const before = await onAll('ufw status');
    const { stderr } = await lab.tryApply(String(file));
    expect.soft(stderr).toMatch(/KN0825.*postgresql-18/);
    expect.soft(stderr).toContain('KN0874: ufw on pg1, pg2, pg3');
    expect.soft(await onAll('ufw status')).toEqual(before);
    // The stand-in has only Debian's version.
    file.setIn(['postgresql', 'version'], lab.room.postgresVersion);
    await openFirewalls(stderr);
  });

  it("installs the cluster, and passes the README's checks", async () => {
    const output = await lab.apply(String(file));
    client = lab.client(output);
    expect.soft(output).not.toContain('ufw');
    for (const command of CHECKS) {
      const run = async () => {
        const result = await lab.operator.try(`${command} 2>&1`);
        return result.stdout.includes(BACKUP_ERRORS.busy.code) ? undefined : result;
      };
      const { code, stdout } = await until(`"${command}" has run`, run, 180_000);
      expect.soft(code, `${command}\n${stdout}`).toBe(0);
    }
  });

  it('fails over when the primary loses power', async () => {
    await client.startWriting();
    const primary = lab.node(await lab.leader(1));
    await primary.cut();
    await client.acknowledges();
    await primary.boot();
    await untilHealthy();
    expect(await client.lost()).toEqual([]);
  });

  it('installs a phased update only if a host has it already', async () => {
    const edit = "echo 'Phased-Update-Percentage: 0' >> DEBIAN/control";
    const postgres = `postgresql-${lab.room.postgresVersion}`;
    const etcd = await versionsOf('etcd-server');
    const released = await lab.room.publishNewer(postgres);
    const phased = await lab.room.publishNewer('pgbackrest', { edit });
    await lab.room.publishNewer('etcd-server', { edit });
    await lab.node(3).run('apt-get -qq update; apt-get -qq install pgbackrest');
    await lab.operator.run(`kornakctl setup update cluster.yml --package ${LAB_PACKAGE} --force`);
    expect(await versionsOf(postgres)).toEqual(NODES.map(() => released));
    expect(await versionsOf('pgbackrest')).toEqual(NODES.map(() => phased));
    expect(await versionsOf('etcd-server')).toEqual(etcd);
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  });

  it('restores to a point in time', async () => {
    await lab.operator.run('rm -f writing');
    await client.sql('CREATE TABLE orders AS SELECT 42 AS n');
    const time = await client.sql('SELECT now()');
    await client.sql('DROP TABLE orders');
    await lab.operator.run(`${CTL} restore --to-time '${time}' --force`);
    expect(await until('the pool serves', () => client.sql('TABLE orders'), 60_000)).toBe('42');
    await untilHealthy();
  });

  it('adds a virtual IP only after ufw admits VRRP', async () => {
    file.setIn(['proxy', 'virtual_ip'], ADDRESS);
    const { stdout, stderr } = await lab.tryApply(String(file));
    expect(stderr).toContain('KN0875');
    expect(await onAll('ls /etc/kornak')).not.toContainEqual(expect.stringContaining('keepalived'));
    await openFirewalls(stdout);
    client = lab.client(await lab.apply(String(file)));
    expect(client.url).toContain(ADDRESS);
    expect((await onAll(`ip -o address show to ${ADDRESS}`)).filter(Boolean)).toHaveLength(1);
    expect(await lab.operator.run(`${CTL} firewall --format ufw --host pg1`)).toMatch(
      /port 6432 .*vrrp from 10.0.0.12/s,
    );
  });

  it('gets the virtual IP back after a restart of systemd-networkd', async () => {
    const takeovers = async () =>
      (await onAll("journalctl -u kornak-keepalived | grep -c 'Entering MASTER' || :")).join();
    const before = await takeovers();
    await onAll('systemctl restart systemd-networkd');
    await until('a host has taken the address again', async () => (await takeovers()) !== before);
    expect(await until('the virtual IP serves', () => client.sql('TABLE orders'), 30_000)).toBe('42');
  });

  it("keeps needrestart away from the cluster's services and from the network", async () => {
    const node = lab.node(1);
    const pids = (units: string) => node.run(`systemctl show --property=MainPID --value ${units} | sort`);
    const spared = "'kornak*.service' systemd-networkd";
    const before = await pids(spared);
    const ssh = await pids('ssh');
    await node.run('cd /usr/lib/*-linux-gnu; cp -p libcrypto.so.3 new; mv new libcrypto.so.3; needrestart');
    expect(await pids('ssh')).not.toBe(ssh);
    expect(await pids(spared)).toBe(before);
  });
});
