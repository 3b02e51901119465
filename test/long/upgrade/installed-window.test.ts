// A maintenance window that the previous release began, and in which the nodes get this version.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { WINDOW_PATHS, type WindowState } from '../../../src/features/health/facts/window.ts';
import { until } from '../../../src/local/wait.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

const NODES = [1, 2, 3];
const WINDOW = 'kornakctl -c cluster.yml setup window';

test.skipIf(machinesMissing() ?? !historyHasRelease(PREVIOUS_RELEASE))(
  'a turn that stopped under the previous release is resumed from the control machine, and this version finishes it after the reboot',
  { timeout: BUILD_TIMEOUT_MS + 1_200_000 },
  async () => {
    const later = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
    const { lab, ...cluster } = await installedByRelease(PREVIOUS_RELEASE, `updates: {window: daily ${later}}`);
    const states = async () => {
      await sleep(2_000);
      const texts = await cluster.onAll(`cat ${WINDOW_PATHS.state}`);
      return texts.map((text) => JSON.parse(text) as WindowState);
    };
    const edit = `printf '#!/bin/sh\\nexit 1\\n' > DEBIAN/postinst; chmod 755 DEBIAN/postinst`;
    await lab.room.publishNewer('libxml2', { edit });
    // This opens the window. An apply would replace the release's files.
    const now = new Date();
    await cluster.onAll(`touch /run/reboot-required
      sed -i 's/"cron": "[0-9]* [0-9]*/"cron": "${now.getUTCMinutes()} ${now.getUTCHours()}/' ${WINDOW_PATHS.settings}
      systemctl restart kornak-update`);
    await until('a turn fails', async () => (await states()).some(({ turn }) => turn?.phase === 'failed'), 300_000);
    await until('the status says so', async () => (await lab.operator.run(WINDOW)).includes('Stopped:'), 60_000);

    await lab.room.publishNewer('libxml2', { suffix: '+lab2' });
    await lab.room.publishNewer('kornak');
    await lab.operator.run(`${WINDOW} --resume`);
    await until('the window is over', async () => (await states()).every(({ isClosed }) => isClosed), 600_000);
    expect((await lab.operator.run(WINDOW)).match(/^ +pg\d: updated/gm)).toHaveLength(3);
    expect(await cluster.onAll('kornak --version')).toEqual(NODES.map(() => `kornak ${ownVersion()}`));
    expect(NODES.map((node) => lab.node(node).boots)).toEqual([2, 2, 2]);
    await cluster.apply();
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);
