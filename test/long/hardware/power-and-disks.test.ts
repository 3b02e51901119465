import { readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { flipBit, writeWalRecord } from '../../../lab/hardware/bit-flips.ts';
import { hardwareMissing } from '../../../lab/hardware/hardware.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { run } from '../../../src/local/process/run.ts';
import { startWriter } from '../../support/cluster-fixtures.ts';
import { shareHardware } from '../../support/hardware-cluster.ts';

describe.skipIf(hardwareMissing() !== undefined)('power cuts and failing disks', () => {
  const healthy = shareHardware('on');

  test('a power cut of all members drops unsynced writes and no acknowledged commit', async () => {
    const { cluster, hardware, primary } = await healthy();
    const writer = await startWriter(cluster);
    const file = join(hardware.disk(primary).path, 'note');
    await writeFile(file, 'old', { flush: true });
    await writeFile(file, 'new', { flag: 'r+' });
    await hardware.cutPower(...cluster.members);
    expect(await readFile(file, 'utf8')).toBe('old');
    await hardware.boot(...cluster.members);
    await writer.acknowledges();
    expect(await writer.lost()).toEqual([]);
  });

  test('a flipped bit makes a WAL record unreadable', async () => {
    const { primary } = await healthy();
    const place = await writeWalRecord(primary);
    await primary.sql('select pg_switch_wal()');
    await flipBit(primary, place);
    const wal = join(primary.dataDir, 'pg_wal');
    const { stderr } = await run([join(DEBIAN_BIN_DIR, 'pg_waldump'), '-q', '-p', wal, basename(place.file)]);
    await flipBit(primary, place);
    expect(stderr).toContain('incorrect resource manager data checksum');
  });

  test('a primary whose disk fails is replaced, and rejoins after a reboot', async () => {
    const { cluster, hardware, primary } = await healthy();
    const writer = await startWriter(cluster);
    await hardware.disk(primary).break();
    await cluster.primary(60_000, primary);
    await writer.acknowledges();
    await hardware.cutPower(primary);
    await hardware.boot(primary);
    await healthy();
    expect(await writer.lost()).toEqual([]);
  });
});
