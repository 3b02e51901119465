// Restores from a pgBackRest repository. test/integration/restore has the plain case.
import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { repositoryOf } from '../../../lab/backup/repository.ts';
import { backupsReady, HAS_PGBACKREST, repositoryFiles, writeSegments } from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, TestMember, until } from '../../support/kornak-cluster.ts';
import {
  ctl,
  expectStateAt,
  failOverAndDrop,
  now,
  orderCount,
  refusal,
  restore,
  scratchDirectory,
  withRepository,
} from '../../support/restores.ts';
import { RCLONE, S3_KEYS, startS3 } from '../../support/s3-server.ts';

/** A new cluster with the same etcd and repository. Its REST API has another login. */
async function clusterBeside(source: TestCluster) {
  const backup = { repository: { path: repositoryOf(source) }, prefer_replica: false };
  const more = () => ({ etcd3: { hosts: source.etcd.endpoints.map((url) => url.replace('http://', '')) } });
  const fresh = await ownCluster({
    scope: 'fresh',
    members: ['x', 'y'],
    dcs: { kornak: { ...LONG_LEASE, backup } },
    more,
  });
  const [leader] = await startMembers(fresh);
  await backupsReady(leader);
  return { fresh, leader };
}

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', () => {
  test.skipIf(RCLONE === undefined)('restores in place from an encrypted repository in S3', async () => {
    const s3 = await startS3(scratchDirectory());
    onTestFinished(() => s3.stop());
    const more = () => ({ kornak: { backup: { passphrase: 'a passphrase', repository: { s3: S3_KEYS } } } });
    const { leader } = await withRepository({ members: ['a'], more }, { repository: { path: null, s3: s3.settings } });
    await leader.sql('delete from orders where id > 500');
    const target = await now(leader);
    await leader.sql('drop table orders');

    await restore(leader, '--to-time', target);

    expect(await orderCount(leader)).toBe(500);
  });

  test('restores as a new cluster, which archives into its own stanza only', async () => {
    const backedUp = await withRepository({ dcs: { synchronous_mode: true } });
    const accident = await failOverAndDrop(backedUp);
    const source = backedUp.cluster;
    const { fresh, leader } = await clusterBeside(source);

    const { plan, result } = await restore(leader, '--from-cluster', 'demo', '--to-time', accident.target);

    expect(plan.mode).toBe('new_cluster');
    await fresh.healthy();
    for (const member of fresh.members) await expectStateAt(member, accident);
    expect(await orderCount(accident.primary)).toBe('no table');
    await until('the new cluster can back up', () => ctl(leader, 'backup', 'create').then(() => true), 60_000);
    const timeline = String(result.timeline).padStart(8, '0');
    expect(await repositoryFiles(source, new RegExp(`archive/demo/.*/${timeline}`))).toEqual([]);
  });

  test("a copy has the original's last commit, although the original refuses its login", async () => {
    const original = await withRepository({ members: ['a'] });
    const { leader } = await clusterBeside(original.cluster);
    await original.leader.sql('select pg_switch_wal()');
    await original.leader.sql('delete from orders where id > 500');

    await restore(leader, '--from-cluster', 'demo', '--latest');

    expect(await leader.log()).toContain('status code=401');
    expect(await orderCount(leader)).toBe(500);
  });

  test('rebuilds a cluster whose members and etcd are all lost', async () => {
    const { cluster: lost, leader } = await withRepository({ members: ['a'] });
    await leader.sql('delete from orders where id > 500');
    const [segment] = await writeSegments(leader, 1);
    await until(
      'the WAL is archived',
      async () => (await repositoryFiles(lost, new RegExp(`/${segment}-\\w+\\.zst$`))).length > 0,
    );
    await leader.abort();
    const more = () => ({ bootstrap: null, kornak: { backup: { repository: { path: repositoryOf(lost) } } } });
    const cluster = await ownCluster({ members: ['x', 'y'], more });
    cluster.startAll();
    await until(
      'both agents are registered',
      async () => (await cluster.storeDump()).match(/\/members\/[xy] \{"/g)?.length === 2,
    );

    expect(await refusal(cluster.member('x'), '--latest')).toBe('KN0223');
    await restore(cluster.member('x'), '--latest', '--take-over-archive');

    await cluster.healthy();
    for (const member of cluster.members) expect(await orderCount(member)).toBe(500);
  });

  test('tries an older backup for a restore point, and can reach the timeline that a restore has left', async () => {
    const { leader, dir } = await withRepository({ members: ['a'] });
    await leader.sql("select pg_create_restore_point('early')");
    await leader.sql('delete from orders where id > 500');
    const later = await now(leader);
    await leader.sql('drop table orders');
    await ctl(leader, 'backup', 'create');

    await restore(leader, '--to-name', 'early');
    expect(await orderCount(leader)).toBe(1000);

    expect(await refusal(leader, '--to-time', later)).toBe('KN0224');
    const { port } = (await restore(leader, '--inspect', '--to-time', later, '--timeline', '1')).result;
    expect(await orderCount(new TestMember({ name: 'copy', dir, port, apiPort: 0 }))).toBe(500);
    await ctl(leader, 'restore', '--end-inspection');

    await leader.sql('delete from orders where id > 900');
    await restore(leader, '--latest');
    expect(await orderCount(leader)).toBe(900);
  });

  test('a damaged or unusable repository is reported, and the cluster keeps running', async () => {
    const { cluster, leader } = await withRepository({ members: ['a'] });
    const started = await leader.sql('select pg_postmaster_start_time()');
    const withLocal = async (backup: object): Promise<string> => {
      await leader.edit({ kornak: { backup } });
      await ctl(leader, 'reload', 'demo', '--force');
      const code = await until(
        'the setting applies',
        async () => /KN\d{4}/.exec((await leader.ctl('restore', '--latest', '--dry-run')).stderr)?.[0],
      );
      await leader.edit({ kornak: { backup: null } });
      await ctl(leader, 'reload', 'demo', '--force');
      await until('the setting is gone', () => ctl(leader, 'restore', '--latest', '--dry-run').then(() => true));
      return code;
    };

    expect(await withLocal({ passphrase: 'not the passphrase' })).toBe('KN0122');
    expect(await withLocal({ program: '/nonexistent/pgbackrest' })).toBe('KN0104');
    expect(await refusal(leader, '--latest', '--from-cluster', 'other')).toBe('KN0124');

    const repository = repositoryOf(cluster);
    renameSync(repository, `${repository}.away`);
    expect(await refusal(leader, '--latest')).toMatch(/KN012[04]/);
    renameSync(`${repository}.away`, repository);

    for (const path of await repositoryFiles(cluster, /\/bundle\//)) writeFileSync(path, 'damaged');
    expect(await refusal(leader, '--latest')).toBe('KN0128');

    expect(await leader.sql('select pg_postmaster_start_time()')).toEqual(started);
    expect(readdirSync(leader.dir).filter((name) => name.includes('restore'))).toEqual([]);
  });
});
