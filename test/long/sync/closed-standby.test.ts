// A standby that restarts during a transaction with over 64 savepoints accepts no connections until the primary writes again.
import { readFile, rm } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { lsnFromText } from '../../../src/core/model/lsn.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { ownCluster, startMembers, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { runKornak } from '../../support/run-kornak.ts';

const LONG_JOB = `do $$ begin
  for i in 1..100 loop begin insert into imported values (i); exception when others then null; end; end loop;
  perform pg_sleep(600);
end $$`;

/** Cuts the power of the primary and the first standbys during the job, and starts only those standbys. Of two voters, the first lacks the last commits. */
async function loseThePrimary(cluster: TestCluster, voters: number, restarted = 2) {
  const [leader, ...standbys] = await startMembers(cluster);
  await cluster.synchronous(voters);
  const writer = await startWriter(cluster);
  await leader.sql('create table imported (id int)');
  void leader.sql(LONG_JOB, [], 600_000).catch(() => undefined);
  await until('the job sleeps', async () =>
    (await leader.sql(`select from pg_stat_activity where wait_event = 'PgSleep'`)).at(0),
  );
  await leader.sql('checkpoint');
  const [{ lsn } = {}] = await leader.sql('select pg_current_wal_lsn()::text as lsn');
  for (const standby of standbys) {
    await until(`${standby.name} has replayed the checkpoint`, async () =>
      (await standby.sql('select where pg_last_wal_replay_lsn() >= $1', [lsn])).at(0),
    );
    await standby.sql('checkpoint');
  }
  const [receiver] = voters > 1 ? await (standbys[0] as TestMember).sql('select pid from pg_stat_wal_receiver') : [];
  if (receiver) process.kill(Number(receiver['pid']), 'SIGSTOP');
  await writer.acknowledges();
  if (receiver) process.kill(Number(receiver['pid']), 'SIGKILL');
  await Promise.all([leader, ...standbys.slice(0, restarted)].map((member) => member.killNode()));
  for (const standby of standbys.slice(0, restarted)) standby.start();
  return { standbys, writer };
}

/** The printed commands by member, once there are that many. */
function advice(asked: TestMember, count: number): Promise<Map<string, string>> {
  const ask = async () => {
    const { stdout } = await asked.ctl('recover', '--plan');
    const found = [...stdout.matchAll(/To promote (\S+) now, run this on its machine.*?: (.+)/g)];
    return found.length === count && new Map(found.map(([, name = '', command = '']) => [name, command]));
  };
  return until('the plan has commands', ask, 120_000);
}

async function endOfWal(member: TestMember): Promise<bigint> {
  const { stdout } = await runKornak(['--wal-position', member.file]);
  const [, lsn = ''] = new RegExp(`^WAL position of ${member.name}: timeline 1, LSN (\\S+)\n$`).exec(stdout) ?? [];
  return lsnFromText(lsn) ?? expect.fail(`no position in: ${stdout}`);
}

/** Types the plan's steps on that member. */
async function promote(cluster: TestCluster, member: TestMember, command: string | undefined): Promise<void> {
  const { stdout: plan } = await member.ctl('recover', '--plan');
  const type = (name: string) =>
    member.ctl(name, ...(new RegExp(`"kornakctl ${name} (.*?)"`).exec(plan)?.[1] ?? expect.fail(plan)).split(' '));
  expect(await type('pause')).toMatchObject({ code: 0 });
  if (command?.startsWith('SELECT')) await member.sql(command, [], 60_000);
  else await runChecked([...AS_POSTGRES, 'env', '--chdir=/', 'sh', '-c', command ?? 'false']);
  await until('it is the leader', async () => (await cluster.storeValue('leader')) === member.name);
  expect(await type('resume')).toMatchObject({ code: 0 });
  await cluster.streaming(1, 90_000);
  expect(await member.log()).not.toContain('postgres.fenced');
}

test('the plan names the synchronous standby, and its command loses nothing', async () => {
  const cluster = await ownCluster({ dcs: { synchronous_mode: true } });
  const { standbys, writer } = await loseThePrimary(cluster, 1);
  const [asked] = standbys as [TestMember];
  const [[name = '', command] = []] = await advice(asked, 1);
  expect((await asked.ctl('recover', '--plan')).stdout).toContain('Safe candidate');
  await promote(cluster, cluster.member(name), command);
  await writer.acknowledges(90_000);
  expect(await writer.lost()).toEqual([]);
});

test.each([
  { best: 'closed', restarted: 2 },
  { best: 'open', restarted: 1 },
])('in quorum mode, comparing the standbys loses nothing if the best one is $best', async ({ restarted }) => {
  const cluster = await ownCluster({ dcs: { synchronous_mode: 'quorum' } });
  const { standbys, writer } = await loseThePrimary(cluster, 2, restarted);
  const [behind, ahead] = standbys as [TestMember, TestMember];
  const commands = await advice(behind, 2);
  expect((await behind.ctl('recover', '--plan')).stdout).toContain('kornak --wal-position FILE');
  const end = await endOfWal(ahead);
  // A closed standby fetches the WAL that it lacks from an open one.
  expect(await endOfWal(behind)).toBeLessThanOrEqual(restarted === 1 ? end : end - 1n);
  await promote(cluster, ahead, commands.get(ahead.name));
  await writer.acknowledges(90_000);
  expect(await writer.lost()).toEqual([]);
  const [, promotedAt = ''] = (await readFile(`${ahead.dataDir}/pg_wal/00000002.history`, 'utf8')).split('\t');
  expect(lsnFromText(promotedAt)).toBe(end);
});

test('a standby that has lost WAL which it had replayed gives no position', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'] });
  const { leader, replica } = await startPair(cluster);
  await leader.sql('select pg_switch_wal()');
  await leader.sql('create table later (id int)');
  const [{ segment } = {}] = await leader.sql('select pg_walfile_name(pg_current_wal_lsn()) as segment');
  await until('the table is replayed', async () => (await replica.sql(`select where to_regclass('later') > 0`)).at(0));
  await replica.shutDown();
  expect(await runKornak(['--wal-position', replica.file])).toMatchObject({ code: 0 });
  await rm(`${replica.dataDir}/pg_wal/${String(segment)}`);
  const { code, stdout, stderr } = await runKornak(['--wal-position', replica.file]);
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toContain(AGENT_ERRORS.walEndUnknown.code);
  expect(stderr).toContain('was replayed up to');
});
