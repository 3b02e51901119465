import { expect, test } from 'vitest';
import { Hardware, HARDWARE_OPTIONS, hardwareMissing, MTU_HOLE } from '../../../lab/hardware/hardware.ts';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { ownCluster, START_MS_MAX, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { syncKey } from '../../support/sync-cluster.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

const LARGE_RECORD = `set synchronous_commit = local; select pg_logical_emit_message(true, 'test', repeat('x', 20000))`;

test.skipIf(hardwareMissing() !== undefined || !historyHasRelease(PREVIOUS_RELEASE))(
  'a leader replaces a stalled standby of the previous release, and resigns in favor of one',
  { timeout: BUILD_TIMEOUT_MS + 240_000 },
  async () => {
    const released = kornakAt(await buildRelease(PREVIOUS_RELEASE));
    const cluster = await ownCluster({
      ...HARDWARE_OPTIONS,
      dcs: { synchronous_mode: true },
      product: (name) => (name === 'a' ? undefined : released),
    });
    const hardware = new Hardware(cluster);
    await hardware.boot(cluster.member('a'));
    const primary = await cluster.primary(START_MS_MAX);
    await hardware.boot(...cluster.others(primary));
    await cluster.healthy(START_MS_MAX);
    const voterOtherThan = (other: string): Promise<string> =>
      until('/sync names a new standby', async () => {
        const name = (await syncKey(cluster))?.sync_standby ?? other;
        return name !== other && name;
      });
    const first = cluster.member(await voterOtherThan(''));
    const writer = await startWriter(cluster);

    await hardware.damageLink(primary, first, MTU_HOLE);
    await primary.sql(LARGE_RECORD);
    const second = cluster.member(await voterOtherThan(first.name));
    await hardware.repairLinks();
    const row = 'select from counted where n = -1';
    await primary.sql('insert into counted values (-1)');
    await until('the first standby has caught up', async () => (await first.sql(row)).length === 1);

    await hardware.damageLinks(primary, MTU_HOLE);
    await primary.sql(LARGE_RECORD);
    expect(await cluster.primary(40_000, primary)).toBe(second);
    await writer.acknowledges();
    expect(await writer.lost()).toEqual([]);
  },
);
