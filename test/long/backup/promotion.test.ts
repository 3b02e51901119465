// What a change of leader asks the backup repository, and when it waits for the answer.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import {
  backupsReady,
  backupStatus,
  gatedPgBackRest,
  HAS_PGBACKREST,
  repositoryFiles,
  useSmallSegments,
  writeSegments,
} from '../../support/backups.ts';
import { ownCluster } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { scratchDirectory } from '../../support/restores.ts';

const dirOf = (member: TestMember) => `${member.dataDir}.kornak/features/backup`;
const listOf = (member: TestMember) => `${dirOf(member)}/archive-timelines.json`;
/** The script leaves this file when the repository has failed, or has not answered within the whole time limit. */
const failureOf = (member: TestMember) => `${dirOf(member)}/restore-wal.failed`;

async function start(dcs: object) {
  const cluster = await ownCluster({ dcs });
  const a = cluster.member('a');
  const b = cluster.member('b');
  const c = cluster.member('c');
  const gate = gatedPgBackRest(scratchDirectory(), 'archive-get', 'waits');
  await useSmallSegments(cluster);
  await bootstrapWithBackups(cluster);
  for (const member of cluster.members) await member.edit({ kornak: { backup: { program: gate.program } } });
  await c.edit({ tags: { nofailover: true } });
  a.start();
  await cluster.primary();
  for (const replica of [b, c]) replica.start();
  await cluster.healthy();
  await backupsReady(a);
  await until('b has listed the archive', () => existsSync(listOf(b)));
  return { cluster, a, b, c, gate };
}

async function startSynchronous() {
  const started = await start({ synchronous_mode: true });
  await until('b is synchronous', async () => (await started.cluster.storeValue('sync'))?.includes('"b"'));
  return started;
}

async function timelineOf(primary: TestMember) {
  return (await primary.sql('select left(pg_walfile_name(pg_current_wal_lsn()), 8)::int as value'))[0]?.['value'];
}

/** As a restored copy does if it archives into the cluster's stanza. */
async function archiveOtherTimeline(primary: TestMember) {
  const file = `${scratchDirectory()}/00000002.history`;
  writeFileSync(file, '1\t0/100000\tno recovery target specified\n');
  await runChecked([...AS_POSTGRES, 'sh', `${dirOf(primary)}/pgbackrest`, '--no-archive-async', 'archive-push', file]);
}

/** Returns the number of rows that only the primary and the archive have. */
async function archiveWithheldRows({ cluster, a }: Awaited<ReturnType<typeof start>>) {
  await a.sql("alter role current_user set synchronous_commit = 'local'");
  for (const { pid } of await a.sql('select pid from pg_stat_replication')) process.kill(Number(pid), 'SIGSTOP');
  const names = await writeSegments(a, 2);
  await until(
    'the segments are archived',
    async () => (await repositoryFiles(cluster, new RegExp(names.join('|')))).length === 2,
  );
  return names.length;
}

describe.skipIf(!HAS_PGBACKREST)('the primary dies', { timeout: 180_000 }, () => {
  test('neither the promotion nor the other replica waits for a repository that hangs', async () => {
    const { cluster, a, b, c, gate } = await startSynchronous();
    await writeSegments(a, 1);
    // The replicas have started before the stanza existed.
    for (const member of [b, c]) rmSync(failureOf(member), { force: true });
    gate.close();
    await a.killNode();
    expect(await cluster.primary(60_000, a)).toBe(b);
    await until('c is synchronous', async () => (await cluster.storeValue('sync'))?.includes('"c"'));
    expect(gate.isReached()).toBe(true);
    expect([b, c].filter((member) => existsSync(failureOf(member))).map(({ name }) => name)).toEqual([]);
    expect(await timelineOf(b)).toBe(2);
  });

  test('a timeline that the archive had earlier is not reused, although the repository now hangs', async () => {
    const { cluster, a, b, c, gate } = await startSynchronous();
    await archiveOtherTimeline(a);
    await b.api('/kornak/backup/backups');
    await until('b knows the timeline', () => readFileSync(listOf(b), 'utf8').includes('[2]'));
    gate.close();
    await a.killNode();
    expect(await timelineOf(await cluster.primary(60_000, a))).toBe(3);
    gate.open();
    await b.sql('create table later ()');
    await until('c follows', () => c.sql('table later'));
  });

  test("another server's timeline stops no restart, with or without a leader, and a nostream member follows the real one", async () => {
    const { cluster, a, b, c } = await startSynchronous();
    await archiveOtherTimeline(a);
    await c.edit({ tags: { nostream: true } });
    for (const replica of [b, c]) {
      await replica.killNode();
      replica.start();
      await until(`${replica.name} runs`, () => replica.sql('select'));
    }
    await a.api('/kornak/backup/backups');
    expect((await backupStatus(a)).problems.map(({ code }) => code)).toContain('KN0176');
    await until('b is synchronous', async () => (await b.api('/sync')).status === 200);
    await Promise.all([a.killNode(), b.killNode()]);
    b.start();
    expect(await timelineOf(await cluster.primary(90_000, a))).toBe(3);
    await b.sql('create table later ()');
    await writeSegments(b, 1);
    await until('c follows', () => c.sql('table later'), 60_000);
  });

  test('a timeline that has only just been archived is not reused', async () => {
    const { cluster, a, b } = await startSynchronous();
    await archiveOtherTimeline(a);
    // With a list, the answer would count only if it came before the election had ended.
    rmSync(listOf(b));
    await a.killNode();
    expect(await timelineOf(await cluster.primary(60_000, a))).toBe(3);
  });

  test('an asynchronous standby replays the WAL that only the archive has', async () => {
    const started = await start({ maximum_lag_on_failover: 2 ** 30 });
    const rows = await archiveWithheldRows(started);
    await started.a.killNode();
    expect(await (await started.cluster.primary(60_000, started.a)).sql('table marks')).toHaveLength(rows);
  });

  test('so does a synchronous standby that lacks commits which did not wait for it', async () => {
    const started = await start({ synchronous_mode: true, synchronous_mode_strict: true, synchronous_node_count: 2 });
    await until('both are synchronous', async () => (await started.cluster.storeValue('sync'))?.includes('b,c'));
    const rows = await archiveWithheldRows(started);
    await started.a.killNode();
    expect(await (await started.cluster.primary(60_000, started.a)).sql('table marks')).toHaveLength(rows);
  });
});
