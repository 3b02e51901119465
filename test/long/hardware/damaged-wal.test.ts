import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { type BytePlace, flipBit, writeWalRecord } from '../../../lab/hardware/bit-flips.ts';
import { hardwareMissing } from '../../../lab/hardware/hardware.ts';
import { selectedDebian } from '../../../lab/machines/images.ts';
import { startWriter } from '../../support/cluster-fixtures.ts';
import { type HardwareCluster, shareHardware } from '../../support/hardware-cluster.ts';

async function valueOf(member: TestMember, expression: string): Promise<string> {
  return String((await member.sql(`select (${expression})::text as value`))[0]?.['value']);
}

const timelineOf = (member: TestMember) => valueOf(member, 'left(pg_walfile_name(pg_current_wal_lsn()), 8)');

async function setAside({ dataDir }: TestMember): Promise<number> {
  return (await readdir(dirname(dataDir))).filter((name) => name.includes('.diverged-')).length;
}

async function crashBackend(member: TestMember): Promise<void> {
  await expect(member.sql(`copy (select) to program 'kill -9 $PPID'`)).rejects.toThrow(/terminated|ECONNRESET/);
}

/** Writes a record and then a table, which every member replays and etcd records as confirmed. */
async function recordBefore(table: string, { cluster, primary }: HardwareCluster): Promise<BytePlace> {
  for (const member of [primary, ...cluster.others(primary)]) await member.sql('checkpoint');
  const place = await writeWalRecord(primary);
  await primary.sql(`create table ${table} as select generate_series(1, 500)`);
  const lsn = Number(await valueOf(primary, `'${place.endLsn}'::pg_lsn - '0/0'`));
  await until('etcd records the position', async () => {
    await writeWalRecord(primary);
    return Number(/"confirmed":.*"lsn":(\d+)/.exec((await cluster.storeValue('kornak/last')) ?? '')?.[1]) > lsn;
  });
  await expectEverywhere(table, cluster.members);
  return place;
}

async function expectEverywhere(table: string, members: readonly TestMember[]): Promise<void> {
  for (const member of members)
    await expect.poll(() => valueOf(member, `select count(*) from ${table}`), { timeout: 15_000 }).toBe('500');
}

/** The tier runs this file with both sets of programs. */
const mode = selectedDebian() === 13 ? 'quorum' : 'on';

describe.skipIf(hardwareMissing() !== undefined)(`damaged WAL in mode ${mode}`, () => {
  const healthy = shareHardware(mode, { loop_wait: 1 });

  test('an intact primary restarts in place after the crash of a backend', async () => {
    const { cluster, primary } = await healthy();
    const writer = await startWriter(cluster);
    const timeline = await timelineOf(primary);
    expect(await primary.show('restart_after_crash')).toBe('off');
    expect(await primary.show('wal_compression')).toBe('lz4');
    await crashBackend(primary);
    await until('the agent checks the WAL', async () => (await primary.log()).includes('checking its WAL'));
    expect(await until('the primary is back', () => timelineOf(primary))).toBe(timeline);
    await writer.acknowledges();
    expect(await writer.lost()).toEqual([]);
  });

  test('a damaged primary is replaced and cloned after the crash of a backend', async () => {
    const it = await healthy();
    const before = await setAside(it.primary);
    await flipBit(it.primary, await recordBefore('backend', it));
    await crashBackend(it.primary);
    await it.cluster.primary(30_000, it.primary);
    await healthy();
    await expectEverywhere('backend', it.cluster.members);
    expect(await setAside(it.primary)).toBe(before + 1);
  });

  test('a damaged last leader that boots first waits for the standbys', async () => {
    const it = await healthy();
    const { cluster, hardware, primary } = it;
    const place = await recordBefore('outage', it);
    await hardware.cutPower(...cluster.members);
    await flipBit(primary, place);
    await hardware.bootWithoutAgent(...cluster.members);
    await hardware.boot(primary);
    await until('it reports the loss', async () =>
      (await cluster.storeValue(`members/${primary.name}`))?.includes('"lost"'),
    );
    await hardware.boot(...cluster.members);
    expect((await healthy()).primary.name).not.toBe(primary.name);
    await expectEverywhere('outage', cluster.members);
  });

  test.each(['after', 'before'])(
    'a standby with damage %s its minimum recovery point fetches the WAL',
    async (where) => {
      const it = await healthy();
      const { cluster, hardware, primary, standby, third } = it;
      const place = await recordBefore(`damage_${where}`, it);
      // Without a new checkpoint record, this only advances the minimum recovery point.
      if (where === 'before') await standby.sql('checkpoint');
      await hardware.cutPower(primary, standby);
      await flipBit(standby, place);
      await hardware.boot(standby);
      await cluster.primary(60_000, primary);
      await expectEverywhere(`damage_${where}`, [standby, third]);
      await hardware.boot(primary);
    },
  );

  test('a power cut inside a large record is no loss, and the last leader starts alone', async () => {
    const { cluster, hardware, primary } = await healthy();
    const before = await setAside(primary);
    const walWriter = Number(
      await valueOf(primary, `select pid from pg_stat_activity where backend_type = 'walwriter'`),
    );
    await primary.sql('select pg_switch_wal()');
    await until('the WAL writer is stopped while it holds no lock', async () => {
      process.kill(walWriter, 'SIGSTOP');
      const waitsFor = await valueOf(primary, `select wait_event from pg_stat_activity where pid = ${walWriter}`);
      if (waitsFor !== 'WalWriterMain') process.kill(walWriter, 'SIGCONT');
      return waitsFor === 'WalWriterMain';
    });
    // The backend flushes the segment that it fills. Nothing flushes the rest of the record.
    const end = Number(await valueOf(primary, `pg_logical_emit_message(false, 't', repeat('x', 25000000)) - '0/0'`));
    const inside = end - (end % 2 ** 24);
    await until('a position inside the record is published', async () =>
      (await cluster.storeValue('status'))?.includes(`"optime":${inside}`),
    );
    await hardware.cutPower(...cluster.members);
    await hardware.bootWithoutAgent(...cluster.members);
    await hardware.boot(primary);
    await cluster.primary(60_000);
    await hardware.boot(...cluster.members);
    expect((await healthy()).primary.name).toBe(primary.name);
    expect(await setAside(primary)).toBe(before);
  });

  if (mode === 'on')
    test('with restart_after_crash on, standbys that are ahead keep their rows until a reinit', async () => {
      const it = await healthy();
      const { cluster, primary, standby, third } = it;
      await primary.sql('alter system set restart_after_crash = on');
      await primary.sql('select pg_reload_conf()');
      await flipBit(primary, await recordBefore('ahead', it));
      await crashBackend(primary);
      for (const { name } of [standby, third])
        await until(`${name} is ahead`, async () => (await cluster.storeValue(`members/${name}`))?.includes('"ahead"'));
      await expectEverywhere('ahead', [standby, third]);
      for (const member of [standby, third])
        expect((await member.api('/reinitialize', { method: 'POST', body: { force: true } })).status).toBe(200);
      await until('the data is set aside', async () => !(await cluster.storeDump()).includes('"ahead"'));
      await healthy();
    });
});
