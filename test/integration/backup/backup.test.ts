import { describe, expect, test } from 'vitest';
import { bootstrapWithBackups, repositoryOf } from '../../../lab/backup/repository.ts';
import { backupJson, backupsReady, breakArchiving, HAS_PGBACKREST, writeSegments } from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { expectEvent } from '../../support/events.ts';
import { until } from '../../support/kornak-cluster.ts';
import { createShop, realisticParameters } from '../../support/realistic-database.ts';

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', () => {
  test('a backup from a replica stays restorable after a failover that left WAL unarchived', async () => {
    const cluster = await ownCluster({
      members: ['a', 'b'],
      dcs: {
        kornak: LONG_LEASE,
        postgresql: { parameters: { ...realisticParameters(), wal_keep_size: '16MB', min_wal_size: '32MB' } },
      },
    });
    await bootstrapWithBackups(cluster, { drill: { sql: 'select count(*) = 6 from marks' } });
    const { leader, replica } = await startPair(cluster);
    await createShop(leader);
    await backupsReady(leader);
    const { backup, ...created } = await backupJson(leader, 'create');
    expect(created).toMatchObject({ ok: true, member: replica.name, notes: [] });

    await breakArchiving(leader);
    await writeSegments(leader, 6);
    const [flushed] = await leader.sql('checkpoint').then(() => leader.sql('select pg_current_wal_lsn()::text as lsn'));
    await until('the replica has replayed everything', async () => {
      const [row] = await replica.sql('select pg_last_wal_replay_lsn() >= $1 as done', [flushed?.['lsn']]);
      return row?.['done'] === true;
    });
    // This restartpoint would remove the unarchived segments if nothing kept them.
    await replica.sql('checkpoint');
    await leader.ctl('switchover', '--force');
    await cluster.primary(undefined, leader);
    await leader.killNode();

    expect(await backupJson(replica, 'drill')).toMatchObject({
      ok: true,
      label: backup?.label,
      amcheck: 'passed',
      queries: 1,
    });
    await expectEvent(replica, /archived \d+ missing WAL files/);
    expect((await replica.api('/metrics')).text).toMatch(/^kornak_archive_gaps\{.*\} 0$/m);

    await replica.shutDown();
    await cluster.etcd.stop();
    const { stdout } = await replica.ctl('backup', 'list');
    expect(stdout).toContain(`Repository ${repositoryOf(cluster)}, stanza demo`);
    expect(stdout).toMatch(new RegExp(`${backup?.label} .* ok `));
    expect(stdout.match(/^(Restorable from|Missing)/gm)).toEqual(['Restorable from']);
  });
});
