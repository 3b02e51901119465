import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { hardwareMissing, MTU_HOLE } from '../../../lab/hardware/hardware.ts';
import { signalPid } from '../../../src/local/process/processes.ts';
import { startWriter } from '../../support/cluster-fixtures.ts';
import { shareHardware } from '../../support/hardware-cluster.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { syncKey } from '../../support/sync-cluster.ts';

/** Well below wal_sender_timeout, after which PostgreSQL itself would end the stall. */
const WITHIN_MS = 40_000;
/** Longer than a primary takes to resign. */
const WATCH_MS = 12_000;

async function writeLargeRecord(primary: TestMember, bytes = 20_000): Promise<void> {
  await primary.sql(
    `set synchronous_commit = local; select pg_logical_emit_message(true, 'test', repeat('x', ${bytes}))`,
  );
}

describe.skipIf(hardwareMissing() !== undefined).each(['on', 'quorum'] as const)('synchronous_mode %s', (mode) => {
  const healthy = shareHardware(mode);

  const losses = [{ what: 'large packets', damage: MTU_HOLE }];
  if (mode === 'on') losses.push({ what: '30% of its packets', damage: { percent: 30 } });

  test.for(losses)('commits stop waiting for a standby that loses $what', async ({ damage }) => {
    const { cluster, hardware, primary, standby, third } = await healthy();
    const writer = await startWriter(cluster);
    await hardware.damageLink(primary, standby, damage);
    await writeLargeRecord(primary);
    await until(
      '/sync names the other standby',
      async () => (await syncKey(cluster))?.sync_standby?.includes(third.name),
      WITHIN_MS,
    );
    await writer.acknowledges(WITHIN_MS);
    await hardware.repairLinks();
    expect((await healthy()).primary).toBe(primary);
    expect(await writer.lost()).toEqual([]);
  });

  if (mode === 'on')
    test('standbys that stop reading WAL do not make the primary resign', async () => {
      const { cluster, primary } = await healthy();
      const rows = await Promise.all(
        cluster.others(primary).map((each) => each.sql('select pid from pg_stat_wal_receiver')),
      );
      const pids = rows.flat().map((row) => Number(row['pid']));
      expect(pids).toHaveLength(2);
      for (const pid of pids) signalPid(pid, 'SIGSTOP');
      await writeLargeRecord(primary, 20_000_000);
      await sleep(WATCH_MS);
      for (const pid of pids) signalPid(pid, 'SIGCONT');
      expect((await healthy()).primary).toBe(primary);
    });

  test('a primary whose link loses large packets resigns, and rejoins after the repair', async () => {
    const { cluster, hardware, primary } = await healthy();
    const writer = await startWriter(cluster);
    await hardware.damageLinks(primary, MTU_HOLE);
    await writeLargeRecord(primary);
    const successor = await cluster.primary(WITHIN_MS, primary);
    await writer.acknowledges();
    expect(await primary.log()).toContain('KN8210');
    await hardware.repairLinks();
    expect((await healthy()).primary).toBe(successor);
    expect(await writer.lost()).toEqual([]);
  });
});
