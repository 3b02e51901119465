// Kept backups through the life of a cluster, in a directory and in a bucket. kept.test.ts also has the newest pgBackRest.
import { describe, expect, test } from 'vitest';
import { backupSettings } from '../../../lab/backup/repository.ts';
import { REPOSITORY_NAMES } from '../../../src/config/features/backup.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  useSmallSegments,
} from '../../support/backups.ts';
import { ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt } from '../../support/lone-server.ts';
import { clusterOn, lacksVersion, startUpgrade, upgrade } from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { ctl, orderCount, restore } from '../../support/restores.ts';
import { hasServer, startMinio } from '../../support/storage-servers.ts';

const ORDER = 'insert into orders default values';
const ORDINARY = { full: 1, days_after_restore: 0 };
const OFF = { full: 'off', diff: 'off', drill: 'off' };

async function failOverTwice(cluster: TestCluster): Promise<TestMember> {
  for (let count = 0; count < 2; count += 1) {
    const leader = await cluster.healthy();
    await cluster.synchronous();
    await leader.sql(ORDER);
    await leader.killNode();
    await cluster.primary(60_000, leader);
    leader.start();
  }
  return cluster.healthy();
}

/** Takes a new backup, which leaves only the kept one beside it, and opens that one. */
async function expectKept(primary: TestMember): Promise<void> {
  await backupsReady(primary);
  for (const repo of REPOSITORY_NAMES) {
    await ctl(primary, 'backup', 'create', '--repo', repo);
    const { backups = [], before_upgrade: earlier = [], gaps } = await backupJson(primary, 'list', '--repo', repo);
    expect([gaps, ...earlier, ...backups]).toMatchObject([[], { timeline: 3, end_only: true }, { state: 'ok' }]);
    const { socket_dir: host, port } = (await restore(primary, '--inspect', '--backup', `in-${repo}`)).result;
    expect(await valueAt({ host, port }, 'select count(*) as value from orders')).toBe('2');
    await ctl(primary, 'restore', '--end-inspection');
  }
}

/** A new member without the yearly retention, and without a record of the upgrade. */
async function rebuilt(backup: object): Promise<TestMember> {
  const more = () => ({ bootstrap: null, kornak: { backup } });
  const cluster = await ownCluster({ members: ['x'], more });
  await cluster.member('x').edit({ postgresql: { bin_dir: binDirOf(14) } });
  cluster.startAll();
  await until('the agent is registered', async () => (await cluster.storeDump()).includes('/members/x {"'));
  await restore(cluster.member('x'), '--latest', '--take-over-archive');
  return cluster.healthy();
}

const isSkipped = !HAS_PGBACKREST || !hasServer('minio') || lacksVersion(13, 14);

describe.skipIf(isSkipped)('a kept backup', { timeout: 900_000 }, () => {
  test('from timeline 3 restores after two failovers, a restore, a major upgrade and a rebuild', async () => {
    const { s3 } = await startMinio();
    const cluster = await clusterOn(13, { members: ['a', 'b'], dcs: { synchronous_mode: true, kornak: {} } });
    const second = { repository: { s3 }, schedule: OFF, retention: ORDINARY };
    const backup = await backupSettings(cluster, { retention: ORDINARY, second });
    for (const member of cluster.members) await member.edit({ kornak: { backup } });
    await useSmallSegments(cluster);
    const [first] = await startMembers(cluster);
    await first.sql('create table orders (id serial)');
    await backupsReady(first);
    let primary = await failOverTwice(cluster);
    await backupsReady(primary);
    for (const repo of REPOSITORY_NAMES) await ctl(primary, 'backup', 'create', '--repo', repo, '--keep', `in-${repo}`);
    await ctl(primary, 'edit-config', '--force', '--set', 'kornak.backup.retention.yearly=7');
    await until('the yearly mark is stored', async () => (await backupStatus(primary)).last_backup?.kept?.length === 2);

    primary = await failOverTwice(cluster);
    await expectKept(primary);
    expect(await repositoryFiles(cluster, /archive.*\/(00000003\.history|00000004)/)).toEqual([]);

    await restore(primary, '--backup', 'in-second');
    primary = await cluster.healthy();
    for (const member of cluster.members) expect(await orderCount(member)).toBe(2);
    await primary.sql(ORDER);
    await backupsReady(primary);
    for (const repo of REPOSITORY_NAMES) await ctl(primary, 'backup', 'create', '--repo', repo, '--type', 'diff');

    expect((await (await startUpgrade(primary, 14))()).problem).toBeUndefined();
    await upgrade(primary, '--finish');
    await until(
      'the backup after the upgrade has ended',
      async () => {
        const status = await backupStatus(primary);
        return status.last_backup !== null && status.running === null;
      },
      120_000,
    );
    await expectKept(await cluster.healthy());

    for (const member of cluster.members) await member.abort();
    await expectKept(await rebuilt(backup));
  });
});
