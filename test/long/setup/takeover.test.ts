// Setup takes over hosts whose release is too old to run beside this one. 0.2.0 was the first release that had setup.
import { expect, onTestFinished, test } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { installRelease } from '../disasters/install-release.ts';
import { expectAllRows } from '../disasters/lost-machines.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease, PREVIOUS_RELEASE } from '../upgrade/released-checkout.ts';

const NODES = [1, 2];
const FILE = clusterFile(NODES, 'etcd: {hosts: [pg1]}');

test.skipIf(machinesMissing() ?? !historyHasRelease('0.2.0'))(
  'hosts of release 0.2.0 are refused while their agents run, and taken over once those have stopped',
  { timeout: BUILD_TIMEOUT_MS + 600_000 },
  async () => {
    const lab = await SetupLab.create(NODES.length, { withKornak: [] });
    onTestFinished(() => lab.remove());
    await installRelease(lab, '0.2.0');
    const client = lab.client(await lab.apply(FILE));
    await client.startWriting();
    await lab.operator.run(`dpkg -i ${LAB_PACKAGE}`);

    for (const command of ['apply', 'update']) {
      const { stderr } = await lab.operator.try(
        `kornakctl setup ${command} cluster.yml --force --package ${LAB_PACKAGE}`,
      );
      expect(stderr).toMatch(new RegExp(`KN0891.*pg1.*pg2.*\\n.*install ${PREVIOUS_RELEASE} first`));
    }
    await client.acknowledges();

    const primary = await lab.leader(1);
    for (const node of [3 - primary, primary]) await lab.node(node).run('systemctl stop kornak');
    await lab.apply(FILE);
    await expectAllRows(client);
    for (const node of NODES) expect(await lab.node(node).run('kornak --version')).toBe(`kornak ${ownVersion()}`);

    // The first plan was made without a primary, so it kept PgBouncer's old lookup function.
    await lab.apply(FILE);
    await expectAllRows(client);
    expect((await lab.plan(FILE)).stdout).toContain('Nothing to change.');
  },
);
