// A primary crashes, and its pg_waldump does not work.
import { chmodSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { flipBit, writeWalRecord } from '../../../lab/hardware/bit-flips.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { LONG_LEASE, ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

function programsWithBrokenWaldump(): string {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-bin-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  chmodSync(dir, 0o755);
  for (const name of readdirSync(DEBIAN_BIN_DIR))
    symlinkSync(name === 'pg_waldump' ? '/bin/false' : join(DEBIAN_BIN_DIR, name), join(dir, name));
  return dir;
}

async function crashBackend(member: TestMember): Promise<void> {
  await expect(member.sql(`copy (select) to program 'kill -9 $PPID'`)).rejects.toThrow(/terminated|ECONNRESET/);
}

test('a synchronous standby takes over; without one, the primary recovers and reports it', async () => {
  const binDir = programsWithBrokenWaldump();
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true, kornak: LONG_LEASE } });
  for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir } });
  await startMembers(cluster);
  const first = await cluster.healthy();
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  await first.sql('checkpoint');
  const place = await writeWalRecord(first);
  await first.sql('create table later as select generate_series(1, 500)');
  await flipBit(first, place);
  await crashBackend(first);
  const second = await cluster.primary(30_000, first);
  expect(await second.sql('select count(*)::int as rows from later'), LOST_COMMIT).toEqual([{ rows: 500 }]);
  await cluster.healthy(60_000);
  expect(await first.log()).toMatch(/KN8326.*rule=K55.*KN8320/s);

  await first.killNode();
  await writer.acknowledges(60_000);
  await crashBackend(second);
  await until('the failed check is published', async () =>
    (await cluster.storeValue(`members/${second.name}`))?.includes('"wal_unchecked":true'),
  );
  await writer.acknowledges(60_000);
  expect(await writer.lost()).toEqual([]);
}, 180_000);
