// Backups in clusters that cannot do everything: a Patroni member, a closed port, a full repository, and WAL that nobody kept.
import { createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  breakArchiving,
  HAS_PGBACKREST,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { expectEvent } from '../../support/events.ts';
import { until } from '../../support/kornak-cluster.ts';
import { fitForPatroni, patroniCommand, patroniMissing } from '../../support/patroni-member.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { join } from 'node:path';

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', () => {
  test.skipIf(patroniMissing() !== undefined)(
    'a Patroni member keeps streaming, and is reported as unable to archive',
    async () => {
      const cluster = await ownCluster({
        members: ['kornak', 'patroni'],
        dcs: { loop_wait: 1, kornak: LONG_LEASE },
        command: (name) => (name === 'patroni' ? patroniCommand : undefined),
      });
      const kornak = cluster.member('kornak');
      const patroni = cluster.member('patroni');
      await bootstrapWithBackups(cluster);
      await fitForPatroni(patroni);
      kornak.start();
      await cluster.primary();
      patroni.start();
      await cluster.streaming();
      expect(await backupJson(kornak, 'create')).toMatchObject({ ok: true, member: 'kornak' });
      await until('the status names the member', async () =>
        (await backupStatus(kornak)).problems.some(({ code }) => code === 'KN0108'),
      );
      expect([await patroni.show('archive_mode'), await patroni.show('restore_command')]).toEqual(['off', '']);
    },
  );

  test('the primary backs up if the replica cannot, and a gap that cannot be filled is followed by a backup', async () => {
    const [port] = await freePorts(1);
    const squatter = createServer().listen({ host: '127.0.0.1', port });
    onTestFinished(() => void squatter.close());
    const parameters = { wal_keep_size: '16MB', min_wal_size: '32MB' };
    const cluster = await ownCluster({ members: ['a', 'b'], dcs: { postgresql: { use_slots: false, parameters } } });
    await bootstrapWithBackups(cluster, { port, keep_unarchived_wal: '16MB' });
    const { leader, replica } = await startPair(cluster);
    await backupsReady(leader);
    expect(await backupJson(leader, 'create')).toMatchObject({
      member: leader.name,
      notes: [expect.stringContaining('EADDRINUSE')],
    });
    expect(await backupJson(leader, 'create', '--member', replica.name)).toMatchObject({ code: 'KN0146' });
    await breakArchiving(leader);
    const [first] = await writeSegments(leader, 6);
    await until('the primary reports the failure', async () => (await backupStatus(leader)).archive?.failing);
    await until('the replica has given up the first segment', async () => {
      for (const member of [leader, replica]) await member.sql('checkpoint');
      await leader.sql('insert into marks default values');
      return (await replica.sql('select from pg_ls_waldir() where name = $1', [first])).length === 0;
    });
    await leader.killNode();
    await cluster.primary(30_000, leader);
    await until(
      'a backup covers the gap',
      async () => (await backupStatus(replica)).listing?.gaps[0]?.is_covered,
      60_000,
    );
    await expectEvent(replica, 'WAL is missing from the archive');
  });

  test.skipIf(loopDisksRefused() !== undefined)(
    'a full disk fails a backup or a drill, and the earlier backup stays good',
    async () => {
      const cluster = await ownCluster({ members: ['a'], dcs: { kornak: LONG_LEASE } });
      const disk = new LoopDisk(join(cluster.dir, 'image'), join(cluster.dir, 'disk'), 'postgres', { sizeMiB: 40 });
      onTestFinished(() => disk.dispose());
      await bootstrapWithBackups(cluster, { repository: { path: join(disk.path, 'repository') } });
      const primary = cluster.member('a');
      await primary.edit({ kornak: { backup: { drill: { directory: disk.path } } } });
      primary.start();
      await backupsReady(await cluster.healthy());
      const { backup } = await backupJson(primary, 'create');
      expect(await backupJson(primary, 'drill')).toMatchObject({ code: 'KN0160' });
      // More than the few MB that stay free.
      await primary.sql('create table filler as select md5(n::text) from generate_series(1, 400000) as n');
      await disk.fill();
      expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0121' });
      expect(await backupJson(primary, 'list')).toMatchObject({ backups: [{ label: backup?.label, state: 'ok' }] });
      await writeSegments(primary, 1);
    },
  );
});
