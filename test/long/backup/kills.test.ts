// Kills each process that takes part in a backup or a drill, and interrupts each phase.
// The next run must succeed without any repair.
import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { TaskRecord } from '../../../src/core/model/task.ts';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { argumentsOf, liveProcesses, signalAll } from '../../../src/local/process/processes.ts';
import { holdsWithin } from '../../../src/local/wait.ts';
import {
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  killFeatureHost,
  repositoryFiles,
  useSmallSegments,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, shareCluster, startPair } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const KILLS: Readonly<Record<string, (primary: TestMember, replica: TestMember) => unknown>> = {
  pgBackRest: () => signalAll(running(/^backup$/), 'SIGKILL'),
  "the primary's feature host": killFeatureHost,
  "the replica's feature host": (_, replica) => killFeatureHost(replica),
  "the primary's agent": (primary) => primary.killAgent().then(() => primary.start()),
  "the primary's PostgreSQL": (primary) => primary.killPostgres(),
  "the replica's PostgreSQL": (_, replica) => replica.killPostgres(),
};
/** A short phase can pass between two looks. */
const ATTEMPTS = 4;
const TASK_MS = 60_000;

let cluster: TestCluster;

/** This cluster's processes with such an argument. */
function running(argument: RegExp) {
  return liveProcesses().filter(({ pid }) => {
    const args = argumentsOf(pid);
    return args.some((each) => each.includes(cluster.dir)) && args.some((each) => argument.test(each));
  });
}

async function tasksOf(member: TestMember): Promise<readonly TaskRecord[]> {
  const { status, text } = await member.api('/kornak/backup/tasks');
  return status === 200 ? (JSON.parse(text) as readonly TaskRecord[]) : [];
}

/** Returns a function that reads the task. */
async function begin(primary: TestMember, path: string): Promise<() => Promise<TaskRecord | undefined>> {
  const { json } = await until('the operation starts', async () => {
    const reply = await primary.api(`/kornak/backup${path}`, { method: 'POST', body: {} });
    if (reply.status !== 202) throw new Error(reply.text);
    return reply;
  });
  return async () => (await tasksOf(primary)).find(({ id }) => id === json['id']);
}

function ended(task: () => Promise<TaskRecord | undefined>): Promise<TaskRecord> {
  return until('the task has ended', () => task().then((now) => now?.state !== 'running' && now), TASK_MS);
}

async function expectSuccess(primary: TestMember, path: string): Promise<void> {
  const { state, problem } = await ended(await begin(primary, path));
  expect({ state, problem }, path).toEqual({ state: 'succeeded', problem: undefined });
}

/** Starts an operation, and returns its task once the replica's part of it is in the phase. */
async function runUntil(primary: TestMember, replica: TestMember, path: string, phase: string) {
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const task = await begin(primary, path);
    let isInPhase = false;
    const isDecided = async (): Promise<boolean> => {
      const [part] = await tasksOf(replica);
      isInPhase = part?.state === 'running' && part.progress?.phase === phase;
      return part?.state === 'running' ? isInPhase : (await task())?.state !== 'running';
    };
    await holdsWithin(isDecided, TASK_MS);
    if (isInPhase) return task;
  }
  throw new Error(`${replica.name} was never seen ${phase}: ${JSON.stringify((await tasksOf(primary))[0])}`);
}

/** Returns the primary once the cluster is ready for backups again. */
async function interrupt(path: string, phase: string, victim: string): Promise<TestMember> {
  const primary = await cluster.healthy();
  const [replica = primary] = cluster.others(primary);
  await backupsReady(primary);
  await backupsReady(replica);
  const task = await runUntil(primary, replica, path, phase);
  await KILLS[victim]?.(primary, replica);
  await ended(task);
  const leftovers = /^(backup|restore|server)(:\w+)?$|kornak-scratch/;
  await until('nothing of it is left running', () => running(leftovers).length === 0);
  const next = await cluster.healthy();
  await backupsReady(next);
  return next;
}

describe.skipIf(!HAS_PGBACKREST)('with pgBackRest installed', () => {
  shareCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } }, async (fresh) => {
    cluster = fresh;
    await useSmallSegments(cluster);
    await bootstrapWithBackups(cluster);
    const { leader } = await startPair(cluster);
    // Progress is reported for each file that is too large for a bundle, and the largest ones are copied first.
    await leader.sql('create table filler as select md5(n::text) from generate_series(1, 50000) as n');
    await backupsReady(leader);
    await expectSuccess(leader, '/backups');
  });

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

  // The phase decides what is left in the repository, and the victim decides who has to clean up.
  test.each([
    ['starting the backup', 'pgBackRest'],
    ['starting the backup', "the primary's agent"],
    ...Object.keys(KILLS).map((victim): [string, string] => ['copying files', victim]),
    ['waiting for the WAL archive', 'pgBackRest'],
    ['waiting for the WAL archive', "the primary's PostgreSQL"],
  ])('a backup that is %s can be repeated after killing %s', async (phase, victim) => {
    const primary = await interrupt('/backups', phase, victim);
    await expectSuccess(primary, '/backups');
    await expectSuccess(primary, '/verify');
  });

  test.each([
    ['restoring files', "the replica's feature host"],
    ['replaying WAL', "the primary's feature host"],
    ['running pg_amcheck', "the replica's feature host"],
  ])('a drill that is %s leaves nothing behind after killing %s', async (phase, victim) => {
    const primary = await interrupt('/drill', phase, victim);
    const scratch = cluster.members.map(
      ({ dataDir, name }) => `${dataDir}.kornak/features/backup/kornak-drill-demo-${name}`,
    );
    await until('the scratch directory is gone', () => !scratch.some((dir) => existsSync(dir)));
    expect((await backupStatus(primary)).listing?.backups.filter(({ state }) => state !== 'ok')).toEqual([]);
  });

  test('afterwards, a drill passes', async () => {
    await expectSuccess(await cluster.healthy(), '/drill');
  });
});
