// A standby that restarts during a transaction with over 64 savepoints accepts no connections until the primary writes again.
import { expect, test } from 'vitest';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const LONG_JOB = `do $$ begin
  for i in 1..100 loop begin insert into imported values (i); exception when others then null; end; end loop;
  perform pg_sleep(600);
end $$`;

/** Cuts the power of all members during the job, and starts only the standbys. */
async function loseThePrimary(cluster: TestCluster, voters: number) {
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
  await writer.acknowledges();
  await Promise.all([leader, ...standbys].map((member) => member.killNode()));
  for (const standby of standbys) standby.start();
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

async function loggedEnd(member: TestMember): Promise<bigint> {
  const { stdout } = await member.ctl('logs', '--member', member.name);
  const [, high, low] = [...stdout.matchAll(/ at ([0-9A-F]+)\/([0-9A-F]+)/g)].at(-1) ?? [];
  return BigInt(`0x${high}${low?.padStart(8, '0')}`);
}

function type(command: string | undefined): Promise<string> {
  return runChecked([...AS_POSTGRES, 'env', '--chdir=/', 'sh', '-c', command ?? 'false']);
}

test('the plan names the synchronous standby, and its command loses nothing', async () => {
  const cluster = await ownCluster({ dcs: { synchronous_mode: true } });
  const { standbys, writer } = await loseThePrimary(cluster, 1);
  const [asked] = standbys as [TestMember];
  const [command] = (await advice(asked, 1)).values();
  expect((await asked.ctl('recover', '--plan')).stdout).toContain('Safe candidate');
  await type(command);
  await writer.acknowledges(90_000);
  expect(await writer.lost()).toEqual([]);
});

test('in quorum mode, the plan says how to compare the standbys, and that loses nothing', async () => {
  const cluster = await ownCluster({ dcs: { synchronous_mode: 'quorum' } });
  const { standbys, writer } = await loseThePrimary(cluster, 2);
  const [b, c] = standbys as [TestMember, TestMember];
  const commands = await advice(b, 2);
  const best = (await loggedEnd(b)) >= (await loggedEnd(c)) ? b : c;
  await type(commands.get(best.name));
  await writer.acknowledges(90_000);
  expect(await writer.lost()).toEqual([]);
});
