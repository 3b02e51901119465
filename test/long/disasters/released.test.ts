// Recovers clusters that a released version installed, and whose hosts still run it. Only the operator has this version.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from '../upgrade/released-checkout.ts';
import { installRelease, replacePackage } from './install-release.ts';
import { type Disaster, expectAllRows, interruptRecovery, loseAllBut, untilFenced } from './lost-machines.ts';
import { runSection } from './page.ts';

const CASES = [
  ['0.2.0', 'Leader'],
  ['0.4.0', 'Sync Standby'],
] as const;

const isUnavailable = machinesMissing() !== undefined || !historyHasRelease('0.2.0');

describe.skipIf(isUnavailable).each(CASES)('a cluster of Kornak %s', { timeout: 600_000 }, (version, role) => {
  let lab: SetupLab;
  let client: Client;
  let disaster: Disaster;

  beforeAll(async () => {
    lab = await SetupLab.create(3, { withKornak: [] });
    await installRelease(lab, version);
    client = lab.client(await lab.apply(clusterFile([1, 2, 3])));
    await lab.operator.run(`dpkg -i ${LAB_PACKAGE}`);
    await client.startWriting();
  }, BUILD_TIMEOUT_MS);
  afterAll(() => lab.remove());

  it(`continues from the ${role} with every row`, async () => {
    disaster = await loseAllBut(lab, role);
    // This version must finish a recovery that 0.4.0 began.
    if (version === '0.4.0') await interruptRecovery(disaster.survivor, `--lost ${disaster.names}`);
    await runSection(lab.room, 'Most machines are lost', disaster.substitutions);
    await expectAllRows(client);
  });

  it('stops a second primary that the lost machines elected while the survivor was off', async () => {
    const { survivor, lost } = disaster;
    const routes = (action: string): Promise<string> =>
      lab.operator.run(lost.map(({ address }) => `ip route ${action} unreachable ${address}`).join('; '));
    const isPrimary = `runuser -u postgres -- psql -XAtc 'SELECT pg_is_in_recovery()' | grep -x f`;
    const hasPrimary = async (): Promise<boolean> =>
      (await Promise.all(lost.map((machine) => machine.try(isPrimary)))).some(({ code }) => code === 0);
    await routes('add');
    await survivor.cut();
    await Promise.all(lost.map((machine) => machine.boot()));
    await until('the lost machines have a primary', hasPrimary, 90_000);
    await survivor.boot();
    await client.acknowledges();
    await untilFenced(disaster);
    await routes('del');
    await expectAllRows(client);
  });

  it('admits a new machine at a lost address, which also fences the other one', async () => {
    const [replaced, gone] = disaster.lost;
    await Promise.all([replaced?.wipe(), gone?.cut()]);
    const nodes = [1, 2, 3].filter((node) => lab.node(node) !== gone);
    const file = clusterFile(nodes, `etcd: {hosts: [${disaster.survivor.name}]}`);
    expect((await lab.tryApply(file)).stderr).toContain('KN0891');
    await replacePackage(disaster.survivor);
    await client.acknowledges();
    await lab.apply(file);
    await expectAllRows(client);
    expect(await replaced?.run('ip rule')).toContain(gone?.address);
    await lab.operator.run(`kornakctl setup recover cluster.yml --destroyed ${gone?.name} --force`);
    for (const node of nodes)
      expect(await lab.node(node).run('ip rule; ls /etc/kornak')).not.toMatch(/blackhole|fence/);
  });
});
