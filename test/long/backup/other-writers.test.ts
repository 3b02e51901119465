// Others write into the repository: a team's own backup job, and a restored copy.
import { renameSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  writeSegments,
} from '../../support/backups.ts';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { shopCluster } from '../../support/realistic-database.ts';
import { restore, scratchDirectory } from '../../support/restores.ts';

async function start() {
  const backup = { retention: { full: 1 }, schedule: { full: 'off', diff: 'off' } };
  const cluster = await shopCluster({ members: ['a'], backup });
  const socketDir = scratchDirectory();
  const postgresql = {
    parameters: { unix_socket_directories: socketDir },
    pg_hba: ['local all all peer', 'host all,replication all 127.0.0.1/32 scram-sha-256'],
  };
  for (const member of cluster.members) await member.edit({ postgresql });
  const [primary] = await startMembers(cluster);
  await backupsReady(primary);
  return { cluster, primary, socketDir };
}

function pgBackRest({ dataDir }: TestMember, ...args: readonly string[]): Promise<string> {
  return runChecked([...AS_POSTGRES, 'sh', `${dataDir}.kornak/features/backup/pgbackrest`, ...args]);
}

function checkReports(member: TestMember, alert: string): Promise<unknown> {
  return until(`check reports ${alert}`, async () => (await member.ctl('check')).stdout.includes(alert));
}

describe.skipIf(!HAS_PGBACKREST)('a repository that others write to', { timeout: 180_000 }, () => {
  test("backups of a team's own job are reported, and expire only on request", async () => {
    const { primary, socketDir } = await start();
    for (const type of ['full', 'full'])
      await pgBackRest(primary, 'backup', `--type=${type}`, `--pg1-socket-path=${socketDir}`);
    await backupJson(primary, 'list');
    await checkReports(primary, 'expiry_failing');
    expect((await backupStatus(primary)).problems).toMatchObject([{ code: BACKUP_ERRORS.neverExpired.code }]);
    expect((await backupJson(primary, 'list')).backups).toHaveLength(2);
    expect((await backupJson(primary, 'expire')).expired).toHaveLength(1);
    expect((await backupStatus(primary)).problems).toEqual([]);
  });

  test("another server's timeline is reported, and a restore without a leader does not follow it", async () => {
    const { cluster, primary } = await start();
    await backupJson(primary, 'create');
    const [fork = ''] = await writeSegments(primary, 1);
    const dir = scratchDirectory();
    const copy = fork.replace('00000001', '00000002');
    const lsn = (await primary.sql('select pg_current_wal_lsn() - 1 as lsn'))[0]?.['lsn'];
    const script = `printf '1\\t%s\\tno recovery target specified\\n' "$1" > "$2"; cp "$3" "$4"`;
    const files = [`${dir}/00000002.history`, `${primary.dataDir}/pg_wal/${fork}`, `${dir}/${copy}`] as const;
    await runChecked([...AS_POSTGRES, 'sh', '-c', script, 'sh', String(lsn), ...files]);
    for (const file of [files[0], files[2]]) await pgBackRest(primary, '--no-archive-async', 'archive-push', file);
    const [, last = ''] = await writeSegments(primary, 2);
    await until('the WAL is archived', async () => (await repositoryFiles(cluster, new RegExp(last))).length > 0);
    await backupJson(primary, 'list');
    await checkReports(primary, 'foreign_timeline');
    await until('the timeline is recorded', () => cluster.storeValue('kornak/features/backup/foreign'));

    primary.signal('SIGTERM');
    await primary.exited();
    renameSync(primary.dataDir, `${primary.dataDir}.lost`);
    primary.start();
    await until('the agent answers', async () => (await backupStatus(primary)).configured);
    const { plan } = await restore(primary, '--latest');
    expect(plan).toMatchObject({ timeline: 1, notes: expect.arrayContaining([expect.stringContaining('timeline 2')]) });
    expect(await primary.sql('table marks')).toHaveLength(3);
  });
});
