// Follows the manual's short answers on one cluster from setup, while an application writes. The tests build on each other.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { addressOf, type Client, clusterFile, SetupLab, hasBothStandbys } from '../../support/setup-lab.ts';
import { asSuperuser, installShop, SHOP } from '../disasters/application.ts';
import { runSection } from '../disasters/page.ts';

const NODES = [1, 2, 3];
const FILE = clusterFile(
  NODES,
  `${SHOP}postgresql: {pg_hba: [hostssl replication barman 10.0.0.0/24 scram-sha-256]}\n`,
);
const DATA_DIR = '$(echo /var/lib/postgresql/*/shop)';

describe.skipIf(machinesMissing())("the manual's short answers", { timeout: 300_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const ctl = (command: string) => lab.node(1).run(`kornakctl ${command}`);
  const allStream = () =>
    until('both replicas stream, and are synchronous', async () => hasBothStandbys(await lab.members(1)), 90_000);
  const refusesToStart = async (node: number) => {
    await lab.node(node).run('journalctl --rotate --vacuum-time=1ms; systemctl start --no-block kornak');
    await until('the agent reports the mismatch', () => lab.node(node).run('journalctl -u kornak | grep KN8010'));
    await until('the agent has exited', () => lab.node(node).run('systemctl is-failed kornak'));
  };

  beforeAll(async () => {
    lab = await SetupLab.create(3);
    client = await installShop(lab, FILE);
  });
  afterEach(async () => {
    await allStream();
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  }, 200_000);
  afterAll(() => lab.remove());

  it('a plan names the nodes that lack a backup directory', async () => {
    await lab.node(1).run('mkdir /mnt/second');
    const second = 'backup:\n  second: {repository: {path: /mnt/second}, encrypt: false}\n';
    const { code, stdout } = await lab.plan(FILE.replace('backup:\n', second));
    expect(code).toBe(0);
    expect(stdout.match(/Warning: The backup directory .*? so/g)).toEqual([
      'Warning: The backup directory /mnt/second does not exist on pg2, pg3, so',
    ]);
    expect((await lab.plan(FILE)).stdout.trim()).toMatch(/^Nothing to change\.$/m);
  });

  it('a tool that streams WAL through port 5000 continues after a failover, and the first machine gets the primary back', async () => {
    const first = await lab.leader(1);
    const other = (first % 3) + 1;
    await asSuperuser(lab, first, "CREATE ROLE barman LOGIN REPLICATION PASSWORD 'secret'");
    await ctl('edit-config --force --set slots.barman.type=physical');
    const slot = (node: number, column: string) =>
      asSuperuser(lab, node, `SELECT ${column} FROM pg_replication_slots WHERE slot_name = 'barman'`);
    const url = `postgresql://barman:secret@${addressOf(other)}:5000/?sslmode=require`;
    await until('the slot exists', async () => (await slot(first, 'active')) === 'f');
    await lab.operator.run(
      `mkdir wal; /usr/lib/postgresql/*/bin/pg_receivewal -D wal --slot barman -d '${url}' </dev/null >wal.log 2>&1 &`,
    );
    await until('the tool streams', async () => (await slot(first, 'active')) === 't');
    await until('the replicas have the slot', async () => (await slot(other, 'active')) === 'f');

    await lab.node(first).cut();
    await client.acknowledges();
    const successor = await lab.leader(other);
    await until('the tool streams again', async () => (await slot(successor, 'active')) === 't', 90_000);
    await lab.node(first).boot();
    await allStream();
    expect(await lab.leader(1)).toBe(successor);

    await runSection(
      lab.room,
      'Failing back to a preferred machine',
      { pg1: `pg${first}` },
      'docs/operate/switchover.md',
    );
    expect(await lab.leader(1)).toBe(first);
  });

  it('a tablespace survives a clone, a switchover and a drill', async () => {
    await runSection(lab.room, 'Tablespaces', {}, 'docs/operate/machines.md');
    await client.sql('CREATE TABLE large TABLESPACE big AS SELECT generate_series(1, 1000) AS n');
    const replica = ((await lab.leader(1)) % 3) + 1;
    await ctl(`reinit shop pg${replica} --force --wait`);
    await allStream();
    await ctl(`switchover --candidate pg${replica} --force`);
    await client.acknowledges();
    expect(await client.sql('SELECT count(*) FROM large')).toBe('1000');
    await allStream();
    await ctl('backup create');
    await ctl('backup drill');
  });

  it('WAL moves to its own disk', async () => {
    const replica = ((await lab.leader(1)) % 3) + 1;
    const version = String(lab.room.postgresVersion);
    await lab.node(replica).run('mkdir /mnt/wal');
    await runSection(lab.room, 'WAL on its own disk', { pg3: `pg${replica}`, 15: version }, 'docs/operate/machines.md');
    expect(await lab.node(replica).run(`readlink ${DATA_DIR}/pg_wal`)).toBe('/mnt/wal/pg_wal');
    await ctl('edit-config --force --set postgresql.basebackup=null');
  });

  it("a member with another cluster's data is cloned once that is renamed", async () => {
    const replica = ((await lab.leader(1)) % 3) + 1;
    const machine = lab.node(replica);
    await machine.run(`systemctl stop kornak; dir=${DATA_DIR}; rm -r $dir /mnt/big/shop/*; cd /
      runuser -u postgres -- /usr/lib/postgresql/*/bin/initdb --no-sync $dir`);
    await refusesToStart(replica);
    await machine.run(`dir=${DATA_DIR}; mv $dir $dir.foreign; systemctl start --no-block kornak`);
  });

  it('the members keep their data if etcd describes an earlier cluster', async () => {
    const primary = await lab.leader(1);
    const replicas = NODES.filter((node) => node !== primary);
    for (const node of [...replicas, primary]) await lab.node(node).stop('kornak');
    await lab.node(1).run(`cd /etc/kornak/tls; etcdctl --cacert=ca.crt --cert=etcd.crt --key=etcd.key \
      --endpoints=https://${addressOf(1)}:2379 put /service/shop/initialize 7000000000000000001`);
    await refusesToStart(primary);

    await lab.node(1).run('kornakctl remove shop', 'shop\nYes I am aware\n');
    await lab.node(primary).start('kornak');
    expect(await lab.leader(1)).toBe(primary);
    expect(await ctl('show-config')).toContain('synchronous_mode: quorum');
    for (const node of replicas) await lab.node(node).start('kornak');
  });
});
