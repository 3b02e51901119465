// The upgrade of hosts that releases 0.4.0 and later installed. installed-by-team.ts has the usual order from 0.7.0.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { createRecords, expectArchiving, SECTIONS } from './installed-records.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

test.skipIf(machinesMissing() ?? !historyHasRelease('0.4.0')).each([
  { version: '0.4.0', steps: ['update', 'apply'] },
  { version: '0.4.0', steps: ['apply', 'update', 'apply'] },
  { version: '0.5.0', steps: ['update', 'apply'] },
  { version: '0.5.0', steps: ['apply', 'update', 'apply'] },
  { version: '0.6.0', steps: ['update', 'apply'] },
  { version: '0.6.0', steps: ['apply', 'update', 'apply'] },
  { version: '0.7.0', steps: ['apply', 'update', 'apply'] },
  { version: '0.8.0', steps: ['apply', 'update', 'apply'] },
] as const)(
  'a cluster that release $version installed goes through $steps, archives, and fails over',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async ({ version, steps }) => {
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
