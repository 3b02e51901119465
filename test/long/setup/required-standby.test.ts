// A cluster that requires a standby changes its size and loses machines while a client writes. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { DRILL } from '../../support/drill.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { asSuperuser } from '../disasters/application.ts';
import { expectAllRows, machineWithRole } from '../disasters/lost-machines.ts';

const NODES = [1, 2, 3];
const fileOf = (nodes: readonly number[]): string =>
  clusterFile(nodes, 'etcd: {hosts: [pg1]}\nproxy: {hosts: [pg1]}\n');
const WAITING =
  "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '2 s'";

describe.skipIf(machinesMissing())('kornak.require_standby under setup', { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const primary = () => lab.node(1);
  const isRequired = async () => (await primary().run('kornakctl show-config')).includes('require_standby: true');
  const commitsWait = () => until('commits wait', async () => (await asSuperuser(lab, 1, WAITING)) !== '0', 60_000);
  const commitsWaited = async () => Number(await primary().run('cat /var/log/kornak/*.log | grep -c KN8501 || :'));

  /** Fails if a session fails, or the leader reports that commits wait. */
  async function withoutInterruption(work: () => Promise<unknown>): Promise<void> {
    await client.acknowledges();
    const state = async () => [await lab.operator.run('cat failures'), await commitsWaited()];
    const before = await state();
    await work();
    await expectAllRows(client);
    expect.soft(await state()).toEqual(before);
  }

  beforeAll(async () => {
    ({ lab, client } = await installCluster(fileOf([1]), 3));
    await client.startWriting();
  }, 600_000);
  afterAll(() => lab.remove());

  it('keeps writing when --local adds two nodes that do not exist yet', async () => {
    await lab.operator.run('cp -a shop.secrets /srv/lab');
    const apply = 'cd /srv/lab; cat > cluster.yml; kornakctl setup apply cluster.yml --local pg1 --force';
    await withoutInterruption(async () => {
      const { code, stdout, stderr } = await primary().try(apply, fileOf(NODES));
      expect.soft(code, stderr).toBe(0);
      expect.soft(stdout).toContain('commits are stored only on the primary');
    });
    expect(await isRequired()).toBe(true);
  });

  it('keeps writing while they are cloned', async () => {
    await lab.operator.run('cp -a /srv/lab/shop.secrets .');
    await withoutInterruption(() => lab.apply(fileOf(NODES)));
    await machineWithRole(lab, 'Sync Standby');
  });

  it('passes a drill, which puts the primary back', async () => {
    await until('the drill may begin', () => lab.operator.run(`${DRILL} --dry-run --only switchover`), 60_000);
    await lab.operator.run(`${DRILL} --force --only switchover`);
    expect(await lab.leader(1)).toBe(1);
    await expectAllRows(client);
  });

  it('refuses an update while a replica is down, and keeps writing', async () => {
    await lab.room.publishNewer(`postgresql-${lab.room.postgresVersion}`);
    await withoutInterruption(async () => {
      await (await machineWithRole(lab, 'Replica')).run('systemctl stop kornak');
      const { stderr } = await lab.operator.try('kornakctl setup update cluster.yml --only postgresql --force');
      expect(stderr).toContain('KN0881');
    });
    for (const node of NODES) expect(await lab.node(node).run('dpkg-query -W')).not.toContain('+lab1');
  });

  it('holds commits without both standbys, until a recovery', async () => {
    await Promise.all([2, 3].map((node) => lab.node(node).cut()));
    await commitsWait();
    // Setup recovers only from the loss of etcd.
    await primary().run('systemctl stop kornak-etcd');
    await lab.operator.run('kornakctl setup recover cluster.yml --lost pg2,pg3 --force');
    await expectAllRows(client);
  });

  it('keeps writing while the lost machines are replaced', async () => {
    await Promise.all([2, 3].map((node) => lab.node(node).wipe()));
    await withoutInterruption(() => lab.apply(fileOf(NODES)));
    await machineWithRole(lab, 'Sync Standby');
    expect(await isRequired()).toBe(true);
  });

  it('goes on alone once it has shrunk to a pair', async () => {
    await withoutInterruption(() => lab.apply(fileOf([1, 2])));
    expect(await isRequired()).toBe(false);
    await lab.node(2).run('systemctl stop kornak');
    await expectAllRows(client);
  });

  it('keeps writing while it grows from one node to three in one plan', async () => {
    await lab.apply(fileOf([1]));
    await Promise.all([2, 3].map((node) => lab.node(node).wipe()));
    await withoutInterruption(() => lab.apply(fileOf(NODES)));
    await machineWithRole(lab, 'Sync Standby');
    expect(await isRequired()).toBe(true);
  });
});
