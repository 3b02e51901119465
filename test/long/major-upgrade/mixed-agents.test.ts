// A major upgrade while one member runs the previous release of Kornak.
import { expect, test } from 'vitest';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { clusterOn, flagsFor, lacksVersion, upgrade, versionOf } from '../../support/major-upgrade.ts';
import { switchOver } from '../../support/routing.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease } from '../upgrade/released-checkout.ts';

test.skipIf(lacksVersion(16, 17, 18) || !historyHasRelease('0.13.0'))(
  'the replica is linked, whichever member runs release 0.13.0',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = kornakAt(await buildRelease('0.13.0'));
    const cluster = await clusterOn(16, {
      members: ['a', 'b'],
      dcs: { synchronous_mode: true },
      product: (name) => (name === 'a' ? release : undefined),
    });
    let [primary] = await startMembers(cluster);
    await cluster.synchronous();
    const writer = await startWriter(cluster);

    for (const version of [17, 18]) {
      const { members = [] } = await upgrade(primary, ...flagsFor(version));
      expect(members.map(({ action }) => action).toSorted()).toEqual(['link', 'upgrade']);
      expect(await versionOf(cluster)).toBe(version);
      await upgrade(primary, '--finish');
      await cluster.synchronous();
      primary = await switchOver(cluster);
      await writer.acknowledges();
      expect(await writer.lost()).toEqual([]);
    }
  },
);
