// A cluster with two repositories, one of which hangs or is lost.
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { bootstrapWithBackups, repositoryOf } from '../../../lab/backup/repository.ts';
import type { BackupStatus } from '../../../src/features/repository/status.ts';
import {
  backupJson,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  useSmallSegments,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl, refusal, restore, scratchDirectory } from '../../support/restores.ts';
import { hasServer, startMinio } from '../../support/storage-servers.ts';

const WAIT_MS = 60_000;

async function start(repository: object) {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
  await useSmallSegments(cluster);
  await bootstrapWithBackups(cluster, { backlog_max: '12MB', clone_replicas: true, drill: { amcheck: false } });
  const second = {
    repository,
    passphrase: 'open sesame',
    schedule: { full: 'off', diff: 'off', drill: 'off' },
    retention: { full: 1 },
  };
  for (const member of cluster.members) await member.edit({ kornak: { backup: { second } } });
  const leader = cluster.member('a');
  const replica = cluster.member('b');
  leader.start();
  await cluster.primary(START_MS_MAX);
  replica.start();
  await cluster.streaming(1, START_MS_MAX);
  return { cluster, leader, replica };
}

function statusWhen(member: TestMember, what: string, holds: (status: BackupStatus) => unknown): Promise<BackupStatus> {
  const look = async (): Promise<BackupStatus> => {
    const status = await backupStatus(member);
    if (holds(status)) return status;
    throw new Error(JSON.stringify(status));
  };
  return until(what, look, WAIT_MS);
}

function isReady(status: BackupStatus | undefined): boolean {
  return status?.listing !== null && status?.members.every(({ problem }) => problem === null) === true;
}

const bothReady = (member: TestMember) =>
  statusWhen(member, 'both are ready', (it) => isReady(it) && isReady(it.second));
const backlog = ({ dataDir }: TestMember): number =>
  readdirSync(`${dataDir}/pg_wal/archive_status`).filter((name) => name.endsWith('.ready')).length;

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', { timeout: 600_000 }, () => {
  test.skipIf(!hasServer('minio'))(
    'a hanging repository catches up, or is suspended and gets a full backup',
    async () => {
      const { s3, signal } = await startMinio();
      const { cluster, leader, replica } = await start({ s3 });
      await bothReady(leader);
      const before = await backupJson(leader, 'create', '--repo', 'second');
      expect(before).toMatchObject({ ok: true, member: replica.name });

      signal('SIGSTOP');
      const [, last] = await writeSegments(leader, 2);
      await until(
        'the first has the WAL',
        async () => (await repositoryFiles(cluster, new RegExp(`${last}-`)))[0],
        WAIT_MS,
      );
      expect(await backupJson(leader, 'create')).toMatchObject({ ok: true });
      signal('SIGCONT');
      await until('the second has caught up', () => backlog(leader) === 0, WAIT_MS);
      expect(await backupJson(leader, 'list')).toMatchObject({
        encrypted: false,
        gaps: [],
        second: { encrypted: true, gaps: [] },
      });

      signal('SIGSTOP');
      await writeSegments(leader, 14);
      await statusWhen(leader, 'it is suspended', ({ problems }) => problems.some(({ code }) => code === 'KN0133'));
      await until('no WAL waits', () => backlog(leader) === 0, WAIT_MS);
      await ctl(leader, 'switchover', '--candidate', replica.name, '--force');
      // As if the promotion had come before the replica copied the suspension.
      await cluster.healthy();
      const dir = `${replica.dataDir}.kornak/features/backup/second`;
      const isDue = () => {
        rmSync(`${dir}/archive-suspended`, { force: true });
        return existsSync(`${dir}/archive-suspension-due`);
      };
      await until('the new primary has learned of the suspension', isDue, WAIT_MS);
      await writeSegments(replica, 2);
      await until('no WAL waits on the new primary', () => backlog(replica) === 0, WAIT_MS);

      signal('SIGCONT');
      const after = await statusWhen(
        replica,
        'it has a new backup',
        (it) => it.second?.suspension === undefined && it.running === null,
      );
      expect(after.second?.listing).toMatchObject({ backups: [{ type: 'full', timeline: 2, state: 'ok' }], gaps: [] });
      expect(after.listing).toMatchObject({ backups: [{ timeline: 1 }], gaps: [] });
      expect(await cluster.storeDump()).not.toMatch(new RegExp(`open sesame|${s3.key_secret}`));
    },
  );

  test('when the first is lost, the second serves drills, clones and restores, and the first starts over', async () => {
    const { cluster, leader, replica } = await start({ path: scratchDirectory() });
    await bothReady(leader);
    const { label } = await backupJson(leader, 'create', '--repo', 'second');
    await writeSegments(leader, 1);
    const [mark] = await leader.sql('select clock_timestamp()::text as at');
    await ctl(leader, 'backup', 'create');
    await writeSegments(leader, 1);
    expect((await restore(leader, '--inspect', '--to-time', String(mark?.['at']))).plan.backup.label).toBe(label);
    await ctl(leader, 'restore', '--end-inspection');

    await until('no WAL waits', () => backlog(leader) === 0, WAIT_MS);
    chmodSync(join(repositoryOf(cluster), 'backup'), 0);
    expect(await refusal(leader, '--latest', '--dry-run')).toBe('KN0135');
    chmodSync(join(repositoryOf(cluster), 'backup'), 0o700);
    for (const name of ['archive', 'backup'])
      rmSync(join(repositoryOf(cluster), name), { recursive: true, maxRetries: 5 });
    await writeSegments(leader, 1);
    expect(await backupJson(leader, 'list')).toMatchObject({ code: 'KN0124', second: { backups: [{ label }] } });
    expect(await backupJson(leader, 'list', '--stanza', 'demo', '--repo', 'second')).toMatchObject({
      backups: [{ label }],
    });
    expect(await backupJson(leader, 'drill', '--repo', 'second')).toMatchObject({ ok: true, label });
    await ctl(leader, 'reinit', 'demo', replica.name, '--force', '--wait');
    await cluster.healthy();
    expect(readFileSync(`${replica.dataDir}/backup_label.old`, 'utf8')).toContain('pgBackRest');
    await leader.sql("select pg_create_restore_point('before')");
    await leader.sql('drop table marks');
    const { plan } = await restore(leader, '--to-name', 'before', '--member', leader.name);
    expect(plan.notes).toContainEqual(expect.stringContaining('KN0124'));
    expect(await leader.sql('select from marks')).toHaveLength(3);

    await ctl(leader, 'backup', 'create', '--repo', 'first', '--start-over');
    await statusWhen(leader, 'no problem is left', ({ problems }) => problems.length === 0);
  });
});
