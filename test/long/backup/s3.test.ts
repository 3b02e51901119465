// An encrypted repository in S3: schedules, cloning, and a failover while the service hangs.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { argumentsOf, liveProcesses } from '../../../src/local/process/processes.ts';
import { backupJson, backupsReady, backupStatus, HAS_PGBACKREST, writeSegments } from '../../support/backups.ts';
import { startPair } from '../../support/cluster-fixtures.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { RCLONE, S3_KEYS, type S3Server, startS3 } from '../../support/s3-server.ts';

let cluster: TestCluster;
let s3: S3Server;
let leader: TestMember;
let replica: TestMember;

const configure = (member: TestMember, backup: object) =>
  member.api('/config', { method: 'PATCH', body: { kornak: { backup } } });

async function replicaHasEveryRow(): Promise<void> {
  const { length } = await leader.sql('select from marks');
  await until('the replica has every row', async () => (await replica.sql('select from marks')).length === length);
}

describe.skipIf(!HAS_PGBACKREST || RCLONE === undefined)('with pgBackRest and rclone installed', () => {
  beforeAll(async () => {
    cluster = await prepareCluster({ members: ['a', 'b'] });
    s3 = await startS3(cluster.dir);
    const file = join(cluster.dir, 'passphrase');
    await writeFile(file, 'open sesame\n');
    await bootstrapWithBackups(cluster, {
      repository: { path: null, s3: s3.settings },
      passphrase_file: file,
      clone_replicas: true,
    });
    for (const member of cluster.members) await member.edit({ kornak: { backup: { repository: { s3: S3_KEYS } } } });
    ({ leader, replica } = await startPair(cluster));
    await backupsReady(leader);
  });
  afterAll(async () => {
    await s3.stop();
    await cluster.stop();
  });

  test('a replica backs up, a second backup is refused meanwhile, and no secret leaks', async () => {
    const { task } = await backupJson(leader, 'create', '--no-wait');
    expect(await leader.api('/kornak/backup/backups', { method: 'POST', body: {} })).toMatchObject({
      status: 409,
      json: { code: 'KN0140' },
    });
    const seen = new Set<string>();
    const ended = await until(
      'the backup ends',
      async () => {
        for (const { pid } of liveProcesses()) seen.add(argumentsOf(pid).join(' '));
        const { json } = await leader.api(`/kornak/backup/tasks/${task?.id}`);
        return json['state'] !== 'running' && json;
      },
      60_000,
    );
    expect(ended).toMatchObject({ state: 'succeeded', result: { member: replica.name } });
    const exposed = [
      ...[...seen].filter((line) => !line.includes('serve s3')),
      await cluster.storeDump(),
      await leader.log(),
      await replica.log(),
    ].join('\n');
    expect([S3_KEYS.key_secret, 'open sesame'].filter((secret) => exposed.includes(secret))).toEqual([]);
  });

  test('a rebuilt replica restores from the repository', async () => {
    await writeSegments(leader, 3);
    await until('the primary has announced the backup', async () => /"clone_from": ?"/.test(await cluster.storeDump()));
    await leader.ctl('reinit', 'demo', replica.name, '--force', '--wait');
    await cluster.healthy();
    expect(await readFile(join(replica.dataDir, 'backup_label.old'), 'utf8')).toContain('pgBackRest');
    await replicaHasEveryRow();
    await backupsReady(leader);
  });

  test('a hanging repository is asked once during a failover, and the new primary takes over the schedule', async () => {
    await configure(leader, { schedule: { incr: '*/20 * * * * *' } });
    s3.signal('SIGSTOP');
    await writeSegments(leader, 2);
    await replicaHasEveryRow();
    const log = () => readFile(`${replica.dataDir}.kornak/postgres.log`, 'utf8');
    const before = (await log()).length;
    await leader.killNode();
    await cluster.primary(30_000, leader);
    const promotion = (await log()).slice(before).split('received promote request')[1];
    expect(promotion?.split('did not deliver').length).toBeLessThanOrEqual(2);
    s3.signal('SIGCONT');
    const status = await until(
      'the new primary has backed up',
      async () => {
        const found = await backupStatus(replica);
        return found.last_backup?.timeline === 2 && found;
      },
      90_000,
    );
    expect(status.listing?.gaps).toEqual([]);
  });

  test('wrong keys are reported as such', async () => {
    await configure(replica, { schedule: { incr: 'off' } });
    await replica.edit({ kornak: { backup: { repository: { s3: { key_secret: 'wrong' } } } } });
    await replica.api('/reload', { method: 'POST' });
    await until('the list fails', async () => (await backupJson(replica, 'list')).code === 'KN0125');
  });
});
