// Setup takes over two members that were configured by hand, and may add a third. Their etcd runs on the operator's machine.
import { describe, expect, it, onTestFinished } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { applyUntil, createOldClient, installPatroni, sqlOn } from '../../support/adoption.ts';
import { addressOf, SetupLab } from '../../support/setup-lab.ts';

const CASES = [
  { agent: 'patroni', store: 'etcd3', edit: ':', interruptAt: 'pg2: stop and disable', restarts: false, nodes: 2 },
  // Without etcd.existing, the cluster moves to setup's own etcd, as it does from Consul.
  {
    agent: 'patroni',
    store: 'etcd',
    edit: `sed -i '/^etcd:/,/^$/d' cluster.yml`,
    interruptAt: 'pg1: hand the server',
    restarts: false,
    nodes: 3,
  },
  {
    agent: 'kornak',
    store: 'etcd3',
    edit: `sed -i 's/^#backup/backup/' cluster.yml`,
    interruptAt: 'pg1: rename',
    restarts: true,
    nodes: 3,
  },
];

function memberFile(node: number, store: string, version: number, isSynchronous: boolean): string {
  return `scope: shop
namespace: /db/
name: pg${node}
restapi: {listen: '0.0.0.0:8008', connect_address: '${addressOf(node)}:8008', authentication: {username: ops, password: api-secret}}
${store}: {hosts: '10.0.0.5:2379'}
bootstrap:
  dcs: {loop_wait: 2, synchronous_mode: ${isSynchronous}, postgresql: {parameters: {work_mem: 7MB}}}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: ${addressOf(node)}:5432
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/${version}/bin
  callbacks: {on_role_change: /bin/true}
  authentication:
    superuser: {username: postgres, password: super-secret}
    replication: {username: standby, password: standby-secret}
  pg_hba: [local all all peer, host all all 127.0.0.1/32 md5, host all all 10.0.0.0/24 md5,
    host replication standby 127.0.0.1/32 md5, host replication standby 10.0.0.0/24 md5]
`;
}

async function startByHand(lab: SetupLab, agent: string, store: string): Promise<void> {
  const url = 'http://10.0.0.5:2379';
  await lab.operator.run(
    `systemd-run etcd --data-dir /tmp/etcd --enable-v2 --listen-client-urls ${url} --advertise-client-urls ${url}`,
  );
  if (agent === 'patroni') await installPatroni(lab, [1, 2]);
  const path = agent === 'patroni' ? '/etc/patroni/config.yml' : '/etc/kornak/kornak.yml';
  for (const node of [1, 2]) {
    const start = `cat | install -D -o postgres -m 600 /dev/stdin ${path}; systemctl enable --now ${agent}`;
    await lab.node(node).run(start, memberFile(node, store, lab.room.postgresVersion, agent === 'patroni'));
    const check = `curl -f http://${addressOf(node)}:8008/${node === 1 ? 'primary' : agent === 'patroni' ? 'sync' : 'replica'}`;
    await until(`pg${node} runs`, async () => (await lab.operator.try(check)).code === 0, 60_000);
  }
}

describe.skipIf(machinesMissing())('adopting a cluster', { timeout: 600_000 }, () => {
  it.each(CASES)('takes over $agent on $store', async ({ agent, store, edit, interruptAt, restarts, nodes }) => {
    const lab = await SetupLab.create(nodes);
    onTestFinished(() => lab.remove());
    await startByHand(lab, agent, store);
    const client = await createOldClient(lab);
    await client.startWriting();
    const file = await lab.operator.run(
      `kornakctl setup init --from 10.0.0.12 ${nodes === 3 ? '--node pg3=10.0.0.13' : ''} >&2; ${edit}; cat cluster.yml`,
    );
    expect(file).not.toContain('-secret');

    await applyUntil(lab, interruptAt);
    if (restarts) {
      // The host completes both switchovers by itself.
      await applyUntil(
        lab,
        'usable copy of each slot (',
        `timeout 60 sh -c 'until [ -s failures ]; do sleep 0.1; done'`,
      );
      await lab.node(1).run('flock -w 90 /run/kornak-setup.lock true');
      await client.acknowledges();
    }
    const output = await lab.apply(file);
    await client.acknowledges();
    expect(output).not.toContain('WRITES PAUSE');
    expect((await lab.operator.run('cat failures')) !== '').toBe(restarts);
    expect(await client.lost()).toEqual([]);
    expect(await sqlOn(lab.node(nodes), 'SHOW work_mem')).toBe('7MB');
    await lab.operator.run('curl -f http://10.0.0.11:8008/primary');
    expect((await lab.plan(file)).stdout).toBe('Nothing to change.\n');

    await lab.node(1).reboot();
    await until('pg1 streams', async () => (await lab.members(2))[0]?.State === 'streaming', 90_000);
    expect(await lab.node(1).run('pgrep -x patroni || :')).toBe('');
  });
});
