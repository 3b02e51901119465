// Reserves and the measurement of space, on servers without an agent.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import type { VolumeHealth } from '../../../src/core/model/health.ts';
import { REPLICATION_ERRORS } from '../../../src/errors/replication.ts';
import { releaseReserves, resizeReserve } from '../../../src/features/disk/reserve-file.ts';
import { reservePlaces } from '../../../src/features/disk/reserve-places.ts';
import { WalRemover } from '../../../src/features/disk/wal-backlog.ts';
import type { LocalMember } from '../../../src/features/feature.ts';
import { withUsage } from '../../../src/features/health/facts/disk-usage.ts';
import { DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { WalRoomWatch } from '../../../src/postgres/observe/storage/wal-room-watch.ts';
import type { JobContext } from '../../../src/postgres/jobs/context/job-context.ts';
import { recoverCrash } from '../../../src/postgres/jobs/server/recover-crash.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { volumeOf } from '../../../src/system/disk-space.ts';
import { LoneServer, smallDisk, TASK, withQuery } from '../../support/lone-server.ts';
import { realClock } from '../../support/real-clock.ts';
import { leaveFree } from '../../support/tight-disk.ts';

const MB = 2 ** 20;

async function serverOnDisk(): Promise<{ disk: string; server: LoneServer; member: LocalMember }> {
  const disk = smallDisk(300);
  const parameters = { archive_command: 'true', max_wal_size: '4MB', min_wal_size: '2MB' };
  const server = await LoneServer.start(DEBIAN_MAJOR, `${disk}/data`, parameters);
  const own = { stateDir: `${server.dir}/state`, status: () => ({ isPrimary: true, state: 'running' }) };
  return { disk, server, member: { ...server.restoreHost().member, ...own } as LocalMember };
}

describe.skipIf(loopDisksRefused())('on a small disk', () => {
  test('each file system has one reserve, which a full disk can release', async () => {
    const { disk, server, member } = await serverOnDisk();
    const other = smallDisk(64);
    await runChecked(['install', '-d', '-o', 'postgres', `${other}/space`]);
    await server.sql(`create tablespace extra location '${other}/space'`);
    const places = await reservePlaces(member);
    const paths = places.flatMap(({ path, use }) => (use === 'none' ? [] : path));
    expect(paths).toEqual([`${disk}/data.disk-reserve`, `${other}/space.disk-reserve`]);

    const work = { runAs: member.runAs, deadline: deadlineIn(realClock, 60_000) };
    // A sparse copy has the size, but reserves nothing.
    await runChecked(['truncate', '--size=8M', `${other}/space.disk-reserve`]);
    for (const { path } of places) await resizeReserve(path, 8 * MB, work);
    await server.run('pg_basebackup', '-D', `${server.dir}/base`, '-Ft', '-N', '-Xf', '--checkpoint=fast');
    expect(await runChecked(['tar', '-tf', `${server.dir}/base/base.tar`])).not.toContain('reserve');

    leaveFree(other, 1);
    await releaseReserves(member, true);
    expect((await volumeOf(other)).freeBytes).toBeLessThan(2 * MB);
    await releaseReserves(member, false);
    expect((await volumeOf(other)).freeBytes).toBeGreaterThan(7 * MB);
    expect(places.map(({ path }) => statSync(path).size)).toEqual(places.map(() => 0));

    rmSync(`${disk}/data.disk-reserve`);
    writeFileSync(`${disk}/precious`, 'rows');
    symlinkSync(`${disk}/precious`, `${disk}/data.disk-reserve`);
    await releaseReserves(member, false);
    expect(readFileSync(`${disk}/precious`, 'utf8')).toBe('rows');
  });

  test('tables and temporary files are named, and the latter count as room for WAL', async () => {
    const { disk, server, member } = await serverOnDisk();
    const usageAt = async (percent: number) =>
      (await withUsage(member, [{ path: disk, uses: ['data'], total_bytes: 100, free_bytes: 100 - percent }]))[0]
        ?.usage;
    await server.sql(`create unlogged table audit (line text); alter table audit alter line set storage external;
      insert into audit select repeat('x', 1000000) from generate_series(1, 30)`);
    expect(await usageAt(50)).toEqual([]);
    await withQuery(server.target, async (query) => {
      const [{ pid } = {}] = await query('select pg_backend_pid() as pid');
      await query("declare report cursor with hold for select repeat('x', 1000000) || g from generate_series(1, 60) g");
      await expect
        .poll(async () => (await usageAt(90))?.slice(0, 2), { timeout: 20_000 })
        .toMatchObject([
          { kind: 'temporary', pid, name: expect.stringContaining('user postgres') as string },
          { kind: 'table', name: 'table audit in database postgres' },
        ]);
      const watch = new WalRoomWatch({ clock: realClock, dataDir: server.dataDir });
      watch.note({ state: 'ok' } as VolumeHealth);
      const room = await until('the room is measured', () => watch.bytes);
      expect(room - (await volumeOf(disk)).freeBytes).toBeGreaterThan(50 * MB);
    });
    await server.pgCtl('stop');
    expect((await usageAt(100))?.[0]?.name).toBe('table audit in database postgres');
  });

  test('a crash recovery that fails on a full disk does not condemn the data', async () => {
    const { disk, server, member } = await serverOnDisk();
    await server.sql("create table t with (fillfactor = 10) as select repeat('x', 500) from generate_series(1, 1000)");
    const file = await server.sql("select pg_relation_filepath('t') as value");
    await server.run('pg_ctl', 'stop', '-mi', '-D', server.dataDir);
    // The table had not reached the disk, so the recovery needs 8 MB.
    writeFileSync(`${server.dataDir}/${file}`, '');
    leaveFree(disk, 1);
    const context = {
      options: { ...member, configDir: server.dataDir },
      binaries: server.restoreHost().binaries,
      deadline: deadlineIn(realClock, 60_000),
      postmaster: { find: () => undefined },
      progress: () => undefined,
    } as unknown as JobContext;
    await expect(recoverCrash(context)).rejects.toMatchObject({ problem: { code: REPLICATION_ERRORS.noSpace.code } });
    leaveFree(disk);
    await recoverCrash(context);
  });

  test('a checkpoint removes archived WAL, but only when that helps', async () => {
    const { disk, server, member } = await serverOnDisk();
    const walDir = `${server.dataDir}/pg_wal`;
    const statements = [] as string[];
    const sql: LocalMember['sql'] = (options, work) =>
      member.sql(options, (query) => work((text) => query(text).finally(() => statements.push(text))));
    const hasCheckpointed = () =>
      new WalRemover({ ...member, sql }, TASK.signal).run(0).then(() => statements.includes('CHECKPOINT'));
    await server.sql("select pg_create_physical_replication_slot('holder', true)");
    await server.sql("select pg_create_restore_point('x'), pg_switch_wal() from generate_series(1, 40)");
    await until('all is archived', () => !readdirSync(`${walDir}/archive_status`).join().includes('ready'));
    await server.sql('checkpoint');
    leaveFree(disk, 20);
    expect(await hasCheckpointed()).toBe(false);
    await server.sql("select pg_drop_replication_slot('holder')");
    leaveFree(disk);
    expect(await hasCheckpointed()).toBe(false);
    const [oldest] = readdirSync(walDir).toSorted();
    leaveFree(disk, 20);
    expect([await hasCheckpointed(), existsSync(`${walDir}/${oldest}`)]).toEqual([true, false]);
  });
});
