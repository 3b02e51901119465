// The upgrade of hosts that releases 0.4.0 and later installed. installed-by-team.ts has the usual order from 0.7.0.
// A case takes minutes, so several jobs share them.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { createRecords, expectArchiving, SECTIONS } from './installed-records.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

export function testSteps(
  version: Parameters<typeof installedByRelease>[0],
  steps: readonly ('update' | 'apply')[],
): void {
  test.skipIf(machinesMissing() ?? !historyHasRelease(version))(
    `a cluster that release ${version} installed goes through ${steps.join(', ')}, archives, and fails over`,
    { timeout: BUILD_TIMEOUT_MS + 900_000 },
    async () => {
      const { lab, ...cluster } = await installedByRelease(version, SECTIONS);
      // The order of the steps has no bearing on the records, so one case checks them.
      const expectRecords = steps[0] === 'update' ? await createRecords(lab) : undefined;
      for (const step of steps) {
        const postmasters = await cluster.postmasters();
        await cluster[step]();
        const kept = (await cluster.postmasters()).filter((each) => postmasters.includes(each));
        // An update restarts one node after another, and apply none.
        expect.soft(kept, step).toEqual(step === 'apply' ? postmasters : []);
      }
      await expectArchiving(lab);
      await expectRecords?.();
      expect(await cluster.lostInFailover()).toEqual([]);
    },
  );
}
