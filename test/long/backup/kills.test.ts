// Kills each process that takes part in a backup or a drill, in each phase. The next run must succeed without any repair.
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TaskRecord } from '../../../src/core/model/task.ts';
import { bootstrapWithBackups } from '../../../src/lab/backup/repository.ts';
import { argumentsOf, liveProcesses, signalAll } from '../../../src/lab/process/processes.ts';
import { holdsWithin } from '../../../src/lab/wait.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, startPair } from '../../support/cluster-fixtures.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

let cluster: TestCluster;

/** This cluster's processes with such an argument. */
function running(argument: RegExp) {
  const isOurs = (args: readonly string[]): boolean => args.some((each) => each.includes(cluster.dir));
  return liveProcesses().filter(
    ({ pid }) => isOurs(argumentsOf(pid)) && argumentsOf(pid).some((each) => argument.test(each)),
  );
}

function killHost(member: TestMember): void {
  signalAll(
    member.processes().jobs.filter(({ pid }) => argumentsOf(pid).some((each) => each.endsWith('features.js'))),
    'SIGKILL',
  );
}

const KILLS: Readonly<Record<string, (primary: TestMember, replica: TestMember) => unknown>> = {
  pgBackRest: () => signalAll(running(/^(backup|restore)$/), 'SIGKILL'),
  "the primary's feature host": killHost,
  "the replica's feature host": (_, replica) => killHost(replica),
  "the primary's agent": (primary) => primary.killAgent().then(() => primary.start()),
  "the primary's PostgreSQL": (primary) => primary.killPostgres(),
  "the replica's PostgreSQL": (_, replica) => replica.killPostgres(),
};

async function interrupt(path: string, phase: string, victim: string): Promise<TestMember> {
  const primary = await cluster.healthy();
  await backupsReady(primary);
  const { json } = await until('the operation starts', async () => {
    const reply = await primary.api(`/kornak/backup${path}`, { method: 'POST', body: {} });
    return reply.status === 202 && reply;
  });
  const task = async () =>
    (await primary.api(`/kornak/backup/tasks/${String(json['id'])}`)).json as unknown as TaskRecord;
  // A short phase can pass between two looks. The kill then hits a later one.
  await holdsWithin(
    async () => task().then(({ state, progress }) => state !== 'running' || progress?.phase.startsWith(phase) === true),
    60_000,
  );
  await KILLS[victim]?.(primary, cluster.others(primary)[0] ?? primary);
  await until(
    'the task has ended',
    async () => ['succeeded', 'failed', 'interrupted'].includes((await task()).state),
    90_000,
  );
  await until('nothing of it is left running', () => running(/^(backup|restore|server)$|kornak-scratch/).length === 0);
  return cluster.healthy();
}

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', () => {
  beforeAll(async () => {
    cluster = await prepareCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
    await bootstrapWithBackups(cluster);
    const { leader } = await startPair(cluster);
    await leader.sql('create table filler as select md5(n::text) from generate_series(1, 500000) as n');
    await backupsReady(leader);
    await backupJson(leader, 'create');
  });
  afterAll(() => cluster.stop());

  test('WAL is archived while the agent and the feature host are down', async () => {
    const primary = await cluster.healthy();
    await primary.killAgent();
    const [name] = await writeSegments(primary, 1);
    await until(
      'the segment is archived',
      async () => (await repositoryFiles(cluster, new RegExp(`${name}-.*zst$`))).length > 0,
    );
    primary.start();
  });

  describe.each(['starting the backup', 'copying files', 'waiting for the WAL archive'])(
    'a backup that is %s',
    (phase) => {
      test.each(Object.keys(KILLS))('can be repeated after killing %s', async (victim) => {
        const primary = await interrupt('/backups', phase, victim);
        await backupsReady(primary);
        expect(await backupJson(primary, 'create')).toMatchObject({ ok: true });
        expect(await backupJson(primary, 'verify')).toMatchObject({ ok: true });
      });
    },
  );

  describe.each(['restoring files', 'replaying WAL', 'running pg_amcheck'])('a drill that is %s', (phase) => {
    test.each(["the primary's feature host", "the replica's feature host"])(
      'leaves nothing behind after killing %s',
      async (victim) => {
        const primary = await interrupt('/drill', phase, victim);
        const scratch = cluster.members.map(
          ({ dataDir, name }) => `${dataDir}.kornak/features/backup/kornak-drill-demo-${name}`,
        );
        await until('the scratch directory is gone', () => !scratch.some((dir) => existsSync(dir)));
        await backupsReady(primary);
        expect((await backupStatus(primary)).listing?.backups.filter(({ state }) => state !== 'ok')).toEqual([]);
      },
    );
  });

  test('afterwards, a drill passes', async () => {
    expect(await backupJson(await cluster.healthy(), 'drill')).toMatchObject({ ok: true });
  });
});
