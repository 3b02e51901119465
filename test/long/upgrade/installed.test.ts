// The upgrade that the changelog prescribes, on hosts that a release's own setup installed. Release 0.1.0 had no setup.
import { expect, onTestFinished, test } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { until } from '../../../src/local/wait.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { installRelease } from '../disasters/install-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

const NODES = [1, 2, 3];
const FILE = clusterFile(NODES);

test.skipIf(machinesMissing() ?? !historyHasRelease('0.2.0')).each(['0.2.0', '0.3.0'] as const)(
  'a cluster that release %s installed is updated, applied and fails over without losing a commit',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async (version) => {
    const lab = await SetupLab.create(NODES.length, { withKornak: [] });
    onTestFinished(() => lab.remove());
    const versions = async () => new Set(await Promise.all(NODES.map((it) => lab.node(it).run('kornak --version'))));
    await installRelease(lab, version);
    const client = lab.client(await lab.apply(FILE));
    await client.startWriting();
    expect(await versions()).toEqual(new Set([`kornak ${version}`]));

    await lab.operator.run(
      `dpkg -i ${LAB_PACKAGE}; kornakctl setup update cluster.yml --force --package ${LAB_PACKAGE}`,
    );
    await lab.apply(FILE);

    expect(await versions()).toEqual(new Set([`kornak ${ownVersion()}`]));
    expect(await lab.plan(FILE)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Nothing to change') as string,
    });
    const isProtected = async () => (await lab.members(1)).some(({ Role }) => Role.endsWith(' Standby'));
    await until('a standby is synchronous', isProtected, 90_000);
    await lab.node(await lab.leader(1)).cut();
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  },
);
