// Behavior in which the versions of pgBackRest differ.
import { open, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { repositoryOf } from '../../../lab/backup/repository.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_NEWEST_PGBACKREST,
  HAS_PGBACKREST,
  NEWEST_PGBACKREST,
  repositoryFiles,
  writeSegments,
} from '../../support/backups.ts';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { createShop, shopCluster } from '../../support/realistic-database.ts';

async function start(pgBackRest: string, backup: Readonly<Record<string, unknown>> = {}) {
  const cluster = await shopCluster({ members: ['a'], pgBackRest, backup });
  const [primary] = await startMembers(cluster);
  await createShop(primary);
  await backupsReady(primary);
  return { cluster, primary };
}

describe.skipIf(!HAS_PGBACKREST || !HAS_NEWEST_PGBACKREST)('with pgBackRest installed', () => {
  test('the retention applies although the oldest backup has page errors, and root can list the repository', async () => {
    const { cluster, primary } = await start(NEWEST_PGBACKREST, { retention: { diff: 1 } });
    await primary.sql('create table junk with (autovacuum_enabled = off) as select generate_series(1, 1000)');
    await primary.sql('checkpoint');
    const [row] = await primary.sql("select pg_relation_filepath('junk') as path");
    const file = await open(`${primary.dataDir}/${String(row?.['path'])}`, 'r+');
    await file.write('damage', 5000);
    await file.close();
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0148' });
    await primary.sql('drop table junk');
    await backupJson(primary, 'create');
    const { label } = await backupJson(primary, 'create', '--type', 'diff');

    expect(await backupJson(primary, 'create', '--type', 'diff')).toMatchObject({ expired: [label], notes: [] });

    const { backups } = await backupJson(primary, 'list', '--repository', repositoryOf(cluster));
    expect(backups?.map(({ state }) => state)).toEqual(['page_errors', 'ok', 'ok']);
  });

  test('archive_queue_max applies while one segment keeps failing', async () => {
    const { cluster, primary } = await start('pgbackrest', { archive_queue_max: '8MB' });
    await backupJson(primary, 'create');
    const [last = ''] = await writeSegments(primary, 1);
    const path = await until(
      'it is archived',
      async () => (await repositoryFiles(cluster, new RegExp(`${last}-.*zst$`)))[0],
    );
    const stuck = (BigInt(`0x${last}`) + 2n).toString(16).toUpperCase().padStart(24, '0');
    await writeFile(path.replace(last, stuck), 'another checksum');
    await writeSegments(primary, 4);
    await until('archiving fails', async () => (await backupStatus(primary)).archive?.failing);

    await writeSegments(primary, 8);

    await until('the queue is empty', async () => (await backupStatus(primary)).archive?.lag_segments === 0);
  });
});
