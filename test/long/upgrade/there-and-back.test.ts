// The changelog's upgrade on real systemd, and then "Going back one release" from docs/operate/updates.md.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import type { SetupLab } from '../../support/setup-lab.ts';
import { releasedPackage } from '../disasters/install-release.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

async function goBack(lab: SetupLab): Promise<void> {
  const file = await releasedPackage(lab, PREVIOUS_RELEASE);
  const primary = await lab.leader(1);
  for (const number of [...[1, 2, 3].filter((each) => each !== primary), primary]) {
    const node = lab.node(number);
    await node.run(`apt-get -qq install --allow-downgrades ${file}; apt-mark hold kornak`);
    const isBack = async () => {
      const line = (await node.run('kornakctl version shop')).split('\n').find((it) => it.startsWith(`${node.name}:`));
      const states = (await lab.members(number)).map(({ State }) => State).toSorted();
      return line?.includes(PREVIOUS_RELEASE) === true && states.join(',') === 'running,streaming,streaming';
    };
    await until(`${node.name} runs the previous release`, isBack, 90_000);
  }
  await lab.operator.run(`dpkg -i ${file}; kornakctl setup apply cluster.yml --force --package ${file}`);
}

test.skipIf(machinesMissing() ?? !historyHasRelease(PREVIOUS_RELEASE))(
  'an upgrade and the way back fail no pooled request, and the previous release then fails over',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async () => {
    const { lab, client, ...cluster } = await installedByRelease(PREVIOUS_RELEASE);
    const expectNoFailure = async (direction: string, steps: () => Promise<void>) => {
      const stop = await client.startLoggingIn();
      await steps();
      const { succeeded, errors } = await stop();
      const writerLog = await lab.operator.run('cat failures writer.log');
      expect.soft({ errors, writerLog }, direction).toEqual({ errors: '', writerLog: '' });
      expect.soft(succeeded, direction).toBeGreaterThan(0);
    };
    await expectNoFailure('the upgrade', async () => {
      await cluster.update();
      await cluster.apply();
    });
    const postmasters = await cluster.postmasters();
    await expectNoFailure('the way back', () => goBack(lab));
    expect.soft(await cluster.postmasters()).toEqual(postmasters);
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);
