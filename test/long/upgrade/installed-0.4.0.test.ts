// The upgrade of hosts that the first release with a second repository, a probe and a fire drill installed.
// recorded-hosts.test.ts gives the files of every release to the planner.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { installedByRelease } from './installed-by-release.ts';
import { createRecords, expectArchiving, SECTIONS } from './installed-records.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

test.skipIf(machinesMissing() ?? !historyHasRelease('0.4.0'))(
  'a cluster that release 0.4.0 installed is updated and applied, keeps its records, archives, and fails over',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async () => {
    const { lab, ...cluster } = await installedByRelease('0.4.0', SECTIONS);
    const expectRecords = await createRecords(lab);
    for (const step of ['update', 'apply'] as const) {
      const postmasters = await cluster.postmasters();
      await cluster[step]();
      const kept = (await cluster.postmasters()).filter((each) => postmasters.includes(each));
      // The update restarts every server, and apply none.
      expect.soft(kept, step).toEqual(step === 'apply' ? postmasters : []);
    }
    await expectArchiving(lab);
    await expectRecords();
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);
