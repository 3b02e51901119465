// A standby cluster whose backup settings name its source's stanza.
import { describe, expect, test } from 'vitest';
import { bootstrapWithBackups, repositoryOf } from '../../../lab/backup/repository.ts';
import { alertsStatus } from '../../support/alert-cluster.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { ctl, withRepository } from '../../support/restores.ts';

async function withStandby() {
  const { cluster: source, leader } = await withRepository({ members: ['a'] });
  const dcs = { kornak: LONG_LEASE, standby_cluster: { host: '127.0.0.1', port: leader.port } };
  const cluster = await ownCluster({ scope: 'standby', members: ['s'], dcs });
  await bootstrapWithBackups(cluster, {
    repository: { path: repositoryOf(source) },
    stanza: 'demo',
    retention: { full: 1 },
  });
  const standby = cluster.member('s');
  standby.start();
  await until(
    'it has read the stanza',
    async () => (await cluster.storeValue('kornak/features/backup/standby'))?.includes('seen'),
    60_000,
  );
  return { source, leader, standby };
}

describe.skipIf(!HAS_PGBACKREST)('a promoted standby cluster', () => {
  test("leaves its source's stanza alone and alerts, until it gets a new one", async () => {
    const { source, standby } = await withStandby();
    const backups = await repositoryFiles(source, /\/backup\/demo\//);

    expect(await standby.ctl('promote-cluster', '--force')).toMatchObject({ code: 0 });

    await writeSegments(standby, 2);
    await until(
      'the alert fires',
      async () => (await alertsStatus(standby)).alerts.some(({ alert }) => alert === 'archive_held'),
      90_000,
    );
    expect((await standby.ctl('alerts', 'list', '--json')).stdout).toContain('archive_held');
    for (const command of ['create', 'expire'])
      expect(await backupJson(standby, command)).toMatchObject({ code: 'KN0113' });
    await ctl(standby, 'edit-config', '--force', '-s', 'kornak.backup.stanza=own');
    await backupsReady(standby);
    expect(await backupJson(standby, 'create')).toMatchObject({ ok: true, expired: [] });
    expect(await backupJson(standby, 'take-over', '--force')).toMatchObject({ stanza: 'own', was_held: false });
    expect(await repositoryFiles(source, /\/archive\/demo\/.*\/00000002/)).toEqual([]);
    expect(await repositoryFiles(source, /\/backup\/demo\//)).toEqual(backups);
  });

  test('also holds its WAL if backups are turned on only after the promotion', async () => {
    const { cluster: source, leader } = await withRepository({ members: ['a'] });
    const dcs = { kornak: LONG_LEASE, standby_cluster: { host: '127.0.0.1', port: leader.port } };
    const standby = (await ownCluster({ members: ['s'], dcs })).member('s');
    standby.start();
    await until('it is the standby leader', async () => (await standby.api('/standby-leader')).status === 200, 60_000);
    await ctl(standby, 'promote-cluster', '--force');

    await ctl(standby, 'edit-config', '--force', '-s', `kornak.backup.repository.path=${repositoryOf(source)}`);
    await until('a restart is pending', async () => (await standby.api('/patroni')).json['pending_restart'] === true);
    await ctl(standby, 'restart', 'demo', '--force');

    await writeSegments(standby, 1);
    await until('it reports the hold', async () => (await backupStatus(standby)).problems[0]?.code === 'KN0113');
    expect(await repositoryFiles(source, /\/archive\/demo\/.*\/00000002/)).toEqual([]);
    expect(await backupJson(standby, 'take-over', '--force')).toMatchObject({ was_held: true });
    expect(await backupJson(standby, 'create')).toMatchObject({ ok: true });
  });

  test('continues the archive with --take-over-archive', async () => {
    const { leader, standby } = await withStandby();
    await leader.shutDown();

    await ctl(standby, 'promote-cluster', '--force', '--take-over-archive');

    await writeSegments(standby, 2);
    expect(await backupJson(standby, 'drill')).toMatchObject({ ok: true });
    expect((await backupJson(standby, 'create')).expired).toHaveLength(1);
    expect((await backupStatus(standby)).problems).toEqual([]);
  });
});
