// `setup update` and the virtual IP, on one cluster under load. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import type { RunResult } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { ReconnectingClient } from '../../support/reconnecting-client.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';

const NODES = [1, 2, 3];
const ADDRESS = '10.0.0.100';
const PAGES = '/var/log/kornak/pages';
const BASE = `firewall: true\nalerts: {channels: [{command: /usr/bin/tee -a ${PAGES}}]}`;
const FILE = clusterFile(NODES, `proxy: {virtual_ip: ${ADDRESS}}\n${BASE}`);
const KEEPALIVED_LOG = 'journalctl --quiet --boot --output=cat --unit=kornak-keepalived';

describe.skipIf(machinesMissing())('a cluster with a virtual IP', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let load: ReconnectingClient;
  let kornak: string;
  const published = new Map<string, string>();

  const onAll = (script: string): Promise<string[]> => Promise.all(NODES.map((node) => lab.node(node).run(script)));
  const publish = async (name: string, options = {}) => published.set(name, await lab.room.publishNewer(name, options));
  const takeovers = (): Promise<string[]> => onAll(`${KEEPALIVED_LOG} | grep -c 'Entering MASTER' || :`);

  async function update(flags: string): Promise<RunResult> {
    const isVerbose = process.env['KORNAK_TEST_VERBOSE'] !== undefined;
    const show = (text: string) =>
      isVerbose && process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}`);
    const result = await lab.operator.try(`kornakctl setup update cluster.yml ${flags}`, '', show);
    show(result.stdout);
    return result;
  }

  /** Waits until exactly one host has the address, and it is not `other`. */
  function holder(other?: number): Promise<number> {
    const find = async () => {
      const shown = await Promise.all(NODES.map((node) => lab.node(node).try(`ip address show to ${ADDRESS}`)));
      const holders = NODES.filter((_, index) => shown[index]?.stdout !== '');
      return holders.length === 1 && holders[0] !== other ? holders[0] : undefined;
    };
    return until('one host has the address', find, 45_000);
  }

  async function untilRoute(node: number, hasRoute: boolean): Promise<void> {
    const last = () => lab.node(node).run(`${KEEPALIVED_LOG} | grep 'effective priority' | tail -n 1`);
    await until(`keepalived on pg${node} knows`, async () => (await last()).endsWith('200') === hasRoute, 45_000);
  }

  async function expectUpdated(title: string): Promise<void> {
    const { lost, summary } = await load.check();
    console.log(`${title}: ${summary}`);
    expect(lost).toEqual([]);
    for (const [name, version] of published)
      expect(await onAll(`dpkg-query -W -f '\${Version}' ${name}`)).toEqual(NODES.map(() => version));
    expect((await update('--dry-run')).stdout).toBe('Nothing to update.\n');
  }

  beforeAll(async () => {
    ({ lab } = await installCluster(clusterFile(NODES, BASE)));
    client = lab.client(await lab.apply(FILE));
    kornak = await lab.room.buildKornak('9.0.0');
    for (const name of [`postgresql-${lab.room.postgresVersion}`, 'etcd-server']) await publish(name);
    await holder();
    load = new ReconnectingClient(lab.operator, (text) => client.sql(text));
    await load.start(ADDRESS);
  }, 600_000);
  afterAll(() => lab.remove());

  it('serves all ports on the address, with a valid certificate', async () => {
    expect(client.url).toContain(`@${ADDRESS}:6432/app?sslmode=verify-full`);
    expect(await client.onPort(5001).sql('SELECT pg_is_in_recovery()')).toBe('t');
    expect((await lab.plan(FILE)).stdout).toContain('Nothing to change.');
  });

  it.each([
    ['10.0.0.5', 'KN0871'],
    ['10.0.1.100', 'KN0872'],
  ])('refuses the address %s with %s', async (address, code) => {
    const plan = await lab.operator.try(
      'cat > other.yml; kornakctl setup plan other.yml',
      FILE.replace(ADDRESS, address),
    );
    expect(plan.stderr).toContain(code);
  });

  it('is not changed by an update while an etcd member is down', async () => {
    const state = `dpkg-query -W; ls /run | grep kornak; systemctl show --property=InvocationID 'kornak*' | sort`;
    await lab.node(2).run('systemctl stop kornak-etcd');
    const before = await onAll(state);
    const { code, stderr } = await update(`--force --reboot --allow-downtime --package ${kornak}`);
    const after = await onAll(state);
    await lab.node(2).run('systemctl start kornak-etcd');
    expect([code, after]).toEqual([1, before]);
    expect(stderr).toContain('KN0881');
    await until('etcd is healthy', async () => (await update('--dry-run')).code === 0, 30_000);
  });

  it('is updated and rebooted without losing a commit', async () => {
    const primary = await lab.leader(1);
    await load.check();
    await until('no alert is active', () => lab.node(1).run('kornakctl check'), 60_000);
    await onAll(`rm -f ${PAGES}`);
    expect(await update(`--force --reboot --package ${kornak}`)).toMatchObject({ code: 0 });
    published.set('kornak', '9.0.0');
    await expectUpdated('update --reboot');
    expect(NODES.map((node) => lab.node(node).boots)).toEqual([2, 2, 2]);
    const records = JSON.parse(await lab.node(1).run('kornakctl operations --json')) as readonly OperationRecord[];
    expect(records.slice(0, 3)).toMatchObject([
      { kind: 'switchover', state: 'succeeded', parent: records[1]?.id },
      { kind: 'setup', state: 'succeeded', detail: `update pg${primary}` },
      { kind: 'setup', state: 'succeeded' },
    ]);
    expect(await client.sql('SELECT timeline_id FROM pg_control_checkpoint()')).toBe('2');
  });

  it('has paged nobody during that update', async () => {
    await lab.node(1).run('kornakctl alerts test');
    const pages = (await onAll(`[ ! -e ${PAGES} ] || cat ${PAGES}`)).join('\n');
    expect(pages).toContain('"status":"test"');
    expect(pages).not.toContain('"status":"firing"');
  });

  it('stops at a package that fails to install, and continues without a reboot', async () => {
    const names = [`postgresql-${lab.room.postgresVersion}`, 'etcd-server', 'haproxy', 'keepalived', 'pgbackrest'];
    for (const name of names) await publish(name, { suffix: '+lab2' });
    await publish('pgbouncer', { edit: `sed -i '1a [ ! -e /broken ] || exit 1' DEBIAN/postinst` });
    const [first, second = 0, last = 0] = [...(await update('--dry-run')).stdout.matchAll(/Update pg(\d)/g)].map(
      ([, n]) => Number(n),
    );
    await lab.node(second).run('touch /broken');
    expect((await update('--force')).stderr).toMatch(new RegExp(`KN0842.* pg${second} `));
    expect(await lab.node(last).run('dpkg-query -W')).not.toContain('+lab2');

    await lab.node(second).run('rm /broken');
    const resumed = await update('--force');
    expect(resumed).toMatchObject({ code: 0 });
    expect(resumed.stdout).not.toContain(`Update pg${first}`);
    await expectUpdated('update');
    const stock = await onAll(
      `systemctl is-active etcd haproxy pgbouncer keepalived 'postgresql@*' | grep -vx inactive || :`,
    );
    expect(stock).toEqual(['', '', '']);
  });

  it('keeps the address in place during a switchover', async () => {
    const before = await takeovers();
    await lab.node(1).run('kornakctl --strict-exit switchover --force');
    for (const node of NODES) await untilRoute(node, true);
    expect((await load.check()).lost).toEqual([]);
    expect(await takeovers()).toEqual(before);
  });

  it('moves the address only to a host with a route', async () => {
    const first = await holder();
    // Between equal hosts, VRRP would choose the higher address.
    const [routed = 0, unrouted = 0] = NODES.filter((node) => node !== first);
    const expected = (await takeovers()).map((count, index) => `${Number(count) + Number(NODES[index] === routed)}`);
    await lab.node(unrouted).run('systemctl stop kornak-haproxy');
    await untilRoute(unrouted, false);
    const cut =
      'table inet cut { chain out { type filter hook output priority 0; meta skuid haproxy tcp dport { 5432, 8008 } drop; }; }';
    await lab.node(first).run(`nft '${cut}'`);
    expect(await holder(first)).toBe(routed);
    expect(await client.sql('SELECT pg_is_in_recovery()')).toBe('f');
    expect(await takeovers()).toEqual(expected);

    // Once the last gate has closed, every host counts as cut off.
    await lab.node(routed).run(`nft '${cut}'`);
    const gate = () => lab.node(routed).run('nft list set inet kornak_gate_5000 closed');
    await until('the gate has closed', async () => (await gate()).includes('6432'), 60_000);
    const isUnheld = async () => (await onAll(`ip address show to ${ADDRESS}`)).join('') === '';
    await until('no host has the address', isUnheld, 45_000);

    await lab.node(unrouted).run('systemctl start kornak-haproxy');
    await until(`pg${unrouted} has the address`, async () => (await holder()) === unrouted, 45_000);
    for (const node of [first, routed]) await lab.node(node).run('nft delete table inet cut');
    for (const node of NODES) await untilRoute(node, true);
  });

  it('moves the address when its host loses power', async () => {
    const lost = await holder();
    await lab.node(lost).cut();
    await holder(lost);
    await until(
      'a write succeeds',
      () =>
        client.sql('DELETE FROM written').then(
          () => true,
          () => false,
        ),
      60_000,
    );
  });
});
