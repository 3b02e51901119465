// Situations in which a protection, or the lack of one, must not leave the cluster without a usable primary.
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { runChecked } from '../../../src/local/process/run.ts';
import { binDirCandidates } from '../../../src/postgres/access/programs/binaries.ts';
import { LONG_LEASE, ownCluster, startMembers, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const dcs = { synchronous_mode: true, loop_wait: 2, kornak: LONG_LEASE };

function asPostgres(...command: readonly string[]): Promise<string> {
  const prefix = process.getuid?.() === 0 ? ['setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups'] : [];
  return runChecked([...prefix, ...command]);
}

async function stop(member: TestMember): Promise<void> {
  member.signal('SIGTERM');
  await member.exited();
}

async function oldCopies({ dataDir }: TestMember): Promise<number> {
  return (await readdir(dirname(dataDir))).filter((name) => name.includes('.diverged-')).length;
}

async function renameBase(members: readonly TestMember[], from: string, to: string): Promise<void> {
  await Promise.all(members.map(({ dataDir }) => rename(join(dataDir, from), join(dataDir, to))));
}

/** A primary that has noticed the deletion of the database `obsolete`. Its only replica may not lead. */
async function withoutDatabase(cluster: TestCluster): Promise<{ leader: TestMember; replica: TestMember }> {
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  await leader.sql('create database obsolete', [], 30_000);
  await leader.sql('checkpoint');
  const [row] = await leader.sql(`select oid from pg_database where datname = 'obsolete'`);
  // What is missing at the agent's first check does not count, and nothing shows when that has run.
  await until('the primary has run for 3 s', async () => {
    const [age] = await leader.sql(`select now() - pg_postmaster_start_time() > '3 s' as is_old`);
    return age?.['is_old'] === true;
  });
  await rm(join(leader.dataDir, 'base', String(row?.['oid'])), { recursive: true });
  await until(
    'the loss is published',
    async () => (await cluster.storeValue('members/a'))?.includes('"files"'),
    60_000,
  );
  return { leader, replica };
}

const TAGGED_PAIR = {
  members: ['a', 'b'],
  dcs,
  more: (name: string) => (name === 'b' ? { tags: { nofailover: true } } : {}),
};

test('one deleted database does not keep the others down', async () => {
  const cluster = await ownCluster(TAGGED_PAIR);
  const { leader } = await withoutDatabase(cluster);
  const writer = await startWriter(cluster);
  await stop(leader);
  leader.start();
  await cluster.healthy(90_000);
  await writer.acknowledges();
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('a primary that has lost a database keeps its lock through a restart', async () => {
  const cluster = await ownCluster(TAGGED_PAIR);
  const { leader } = await withoutDatabase(cluster);
  expect(await cluster.ctl('restart', cluster.scope, 'a', '--force')).toMatchObject({ code: 0 });
  await cluster.healthy(90_000);
  expect(await leader.log()).not.toContain('not renewing the leader lease');
});

test('a primary that has lost a database is cloned again once that is dropped', async () => {
  const cluster = await ownCluster(TAGGED_PAIR);
  const { leader, replica } = await withoutDatabase(cluster);
  const writer = await startWriter(cluster);
  await stop(replica);
  await rm(replica.dataDir, { recursive: true });
  replica.start();
  await until('the clone waits', async () => (await replica.log()).includes('before cloning'), 60_000);
  expect(await readdir(replica.dataDir).catch(() => [])).toEqual([]);
  await leader.sql('drop database obsolete', [], 60_000);
  expect((await cluster.healthy(90_000)).name).toBe('a');
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('while the replica is absent, the command that recover --plan prints ends the wait', async () => {
  const cluster = await ownCluster(TAGGED_PAIR);
  const { leader, replica } = await withoutDatabase(cluster);
  const writer = await startWriter(cluster);
  await replica.killNode();
  await leader.killNode();
  await until(
    'the key of the replica has expired',
    async () => (await cluster.storeValue('members/b')) === undefined,
    60_000,
  );
  leader.start();
  const command = await until('the plan has a command', async () => {
    const { stdout } = await cluster.ctl('recover', '--plan');
    return stdout.includes('a has lost files') ? /"kornakctl (failover [^"]*)"/.exec(stdout)?.[1] : undefined;
  });
  expect(await leader.postgresPids()).toEqual([]);
  expect(await cluster.ctl(...command.split(' '))).toMatchObject({ code: 0 });
  await writer.acknowledges(60_000);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('a primary whose files are back waits for its absent standby, and then starts', async () => {
  const kornak = { leader_ttl: 10, last_leader_wait: 0 };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { ...dcs, ttl: 20, retry_timeout: 5, kornak } });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  // The agent must find both faults at once. After dropping the standby, it would have no successor and keep running.
  leader.signal('SIGSTOP');
  await replica.killNode();
  await renameBase([leader], 'base', 'base.old');
  leader.signal('SIGCONT');
  await until('the server is killed', async () => (await leader.postgresPids()).length === 0);
  await renameBase([leader], 'base.old', 'base');
  await until('the start is held', async () => (await leader.log()).includes('rule=K40'));
  await until(
    'the standby is absent',
    async () => (await cluster.storeValue(`members/${replica.name}`)) === undefined,
    60_000,
  );
  expect((await cluster.primary(90_000)).name).toBe(leader.name);
  await writer.acknowledges(60_000);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('a quorum cluster serves again when renamed files are back on all hosts', async () => {
  const cluster = await ownCluster({ dcs: { ...dcs, synchronous_mode: 'quorum' } });
  await startMembers(cluster);
  await until('both standbys are in /sync', async () => (await cluster.storeValue('sync'))?.includes('"quorum":1'));
  const writer = await startWriter(cluster);
  await renameBase(cluster.members, 'base', 'base.old');
  for (const { name } of cluster.members)
    await until(`${name} reports the loss`, async () =>
      (await cluster.storeValue(`members/${name}`))?.includes('"files"'),
    );
  for (const { dataDir } of cluster.members) await runChecked(['chmod', '-R', 'go=', join(dataDir, 'base.old')]);
  await renameBase(cluster.members, 'base.old', 'base');
  await cluster.healthy(120_000);
  await writer.acknowledges();
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('a former primary without checksums is cloned after a failover, but not after a switchover', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader, replica } = await startPair(cluster);
  await leader.sql('create table orders as select generate_series(1, 50000) as id');
  await leader.sql('vacuum freeze');
  await cluster.synchronous();
  await stop(leader);
  await cluster.primary(60_000, leader);
  await asPostgres(join(binDirCandidates()[0] ?? '', 'pg_checksums'), '--disable', '--no-sync', leader.dataDir);
  leader.start();
  const switchTo = async ({ name }: TestMember): Promise<void> => {
    await cluster.healthy(90_000);
    await cluster.synchronous();
    expect(await cluster.ctl('switchover', '--candidate', name, '--force')).toMatchObject({ code: 0 });
    expect((await cluster.healthy(90_000)).name).toBe(name);
  };
  for (const member of [leader, replica, leader]) await switchTo(member);
  expect([await oldCopies(leader), await leader.show('data_checksums')]).toEqual([0, 'off']);

  // These pages get no valid checksum, and a rewind would not copy them.
  await leader.sql('update orders set id = id + 1');
  await leader.sql('vacuum freeze');
  await leader.sql('checkpoint');
  await cluster.synchronous();
  await leader.killNode();
  await cluster.primary(60_000, leader);
  leader.start();
  await cluster.healthy(120_000);
  expect(await leader.sql('select count(*)::int as rows from orders')).toEqual([{ rows: 50_000 }]);
  expect([await oldCopies(leader), await leader.show('data_checksums')]).toEqual([1, 'on']);
});

test('a primary that cannot fork stays, and the switchover that doctor advises works', async () => {
  const cluster = await ownCluster({ dcs });
  const [first] = await startMembers(cluster);
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  const [pid = ''] = (await readFile(join(first.dataDir, 'postmaster.pid'), 'utf8')).split('\n');
  await asPostgres('prlimit', '--pid', pid, '--nproc=1:');
  const report = await until(
    'doctor quotes the error',
    async () => {
      const { stdout } = await cluster.ctl('doctor');
      return stdout.includes('every new session fails: could not fork') && stdout;
    },
    90_000,
  );
  expect(await cluster.storeValue('leader')).toBe(first.name);
  const [, advice = ''] = /kornakctl (switchover .*)/.exec(report) ?? [];
  expect(await cluster.ctl(...advice.split(' '), '--force')).toMatchObject({ code: 0 });
  const second = await cluster.primary(90_000, first);
  await writer.acknowledges();
  expect((await cluster.healthy(90_000)).name).toBe(second.name);
  expect([await oldCopies(first), (await first.log()).includes('running pg_rewind')]).toEqual([0, false]);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});
