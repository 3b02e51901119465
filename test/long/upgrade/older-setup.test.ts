// The upgrade that the changelog prescribes, on hosts that the first release with a setup installed.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

test.skipIf(machinesMissing() ?? !historyHasRelease('0.2.0'))(
  'a cluster that release 0.2.0 installed is updated, applied and fails over without losing a commit',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async () => {
    const cluster = await installedByRelease('0.2.0');
    await cluster.update();
    await cluster.apply();
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);
