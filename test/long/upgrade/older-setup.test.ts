// The upgrade that the changelog prescribes, on hosts that an older release installed. Release 0.1.0 had no setup.
import { expect, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { installedByRelease } from './installed-by-release.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from './released-checkout.ts';

test.skipIf(machinesMissing() ?? !historyHasRelease('0.2.0')).each(['0.2.0', '0.3.0'] as const)(
  'a cluster that release %s installed is updated, applied and fails over without losing a commit',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async (version) => {
    const cluster = await installedByRelease(version);
    await cluster.update();
    await cluster.apply();
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);
