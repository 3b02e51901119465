// Warming and the preparation of a switchover on a real cluster, and the loss of either machine in each step.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { runChecked } from '../../../src/local/process/run.ts';
import { shareCluster, START_MS_MAX, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const WITHIN_MS = 120_000;
const BLOCK_BYTES = 512;

let cluster: TestCluster;

shareCluster(
  {
    members: ['a', 'b', 'c'],
    inMemory: false,
    dcs: { synchronous_mode: true, kornak: { cache: { warm: true } } },
    parameters: { shared_buffers: '128MB' },
  },
  async (started) => {
    cluster = started;
    cluster.startAll();
    const primary = await cluster.streaming(2, START_MS_MAX);
    await primary.sql(
      `create extension pg_prewarm; create table goods with (fillfactor = 10) as select repeat('x', 700) from generate_series(1, 4000)`,
    );
  },
);

async function roles() {
  const primary = await cluster.healthy(WITHIN_MS);
  const [row] = await primary.sql(`select application_name as name from pg_stat_replication where sync_state = 'sync'`);
  const standby = cluster.member(String(row?.['name']));
  const replica = cluster.others(primary).find((each) => each !== standby) ?? standby;
  await primary.sql(`select pg_prewarm('goods'); checkpoint`);
  return { primary, standby, replica };
}

const stateOf = async (member: TestMember, path = '') => (await member.api(`/kornak/cache${path}`)).json['state'];

async function goodsFile(member: TestMember): Promise<string> {
  return join(member.dataDir, String((await member.sql(`select pg_relation_filepath('goods') as path`))[0]?.['path']));
}

/** Rounded to whole percent, because the kernel may reclaim a page at any time. */
function percentReadFromDisk(file: string): number {
  const before = process.resourceUsage().fsRead;
  const { length } = readFileSync(file);
  return Math.round((100 * (process.resourceUsage().fsRead - before) * BLOCK_BYTES) / length);
}

/** Also proves that this file system shows the difference. */
async function evict(file: string): Promise<void> {
  const drop = () => runChecked(['dd', `of=${file}`, 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0']);
  await drop();
  expect(percentReadFromDisk(file)).toBeGreaterThan(50);
  await drop();
}

test('only the synchronous standby warms, and it does so again after a reboot', async () => {
  const { primary, standby, replica } = await roles();
  await until('the standby is warm', async () => (await stateOf(standby)) === 'warm', WITHIN_MS);
  expect([await stateOf(primary), await stateOf(replica)]).toEqual(['primary', 'unused']);
  const file = await goodsFile(standby);
  for (const member of [replica, standby]) {
    member.signal('SIGTERM');
    await member.exited();
  }
  await evict(file);
  standby.start();
  await until('the standby is warm again', async () => (await stateOf(standby)) === 'warm', WITHIN_MS);
  expect(percentReadFromDisk(file)).toBe(0);
  replica.start();
}, 300_000);

test('a switchover warms its candidate, also an asynchronous one', async () => {
  const { replica } = await roles();
  const file = await goodsFile(replica);
  await evict(file);
  const { code, stderr } = await cluster.ctl('switchover', '--candidate', replica.name, '--force');
  expect([code, stderr.includes('Warning'), percentReadFromDisk(file)]).toEqual([0, false, 0]);
});

/** Each keeps a step from ending, and returns what releases it. */
const HOLDS = {
  async warming(primary: TestMember) {
    await until('the database exists', async () => (await primary.api('/kornak/cache/buffers')).json['id'], WITHIN_MS);
    const client = new Client({ ...primary.target, database: 'kornak_probe' }).on('error', () => undefined);
    await client.connect();
    await client.query('begin; lock pg_proc in share mode');
    await primary.sql('insert into goods select * from goods limit 500');
    const isListing = async () => (await primary.api('/kornak/cache/buffers?urgent=true')).json['id'] === null;
    await until('the listing waits', isListing, WITHIN_MS);
    return () => client.end();
  },
  async checkpoints(primary: TestMember) {
    const [row] = await primary.sql(`select pid from pg_stat_activity where backend_type = 'checkpointer'`);
    const pid = Number(row?.['pid']);
    process.kill(pid, 'SIGSTOP');
    return async () => {
      if ((await primary.postgresPids()).includes(pid)) process.kill(pid, 'SIGCONT');
    };
  },
};

test.each([
  ['warming', 'standby'],
  ['warming', 'primary'],
  ['checkpoints', 'standby'],
  ['checkpoints', 'primary'],
] as const)(
  'during %s, the loss of the %s fails the command and loses no commit',
  async (step, role) => {
    const members = await roles();
    const { primary, standby } = members;
    const writer = await startWriter(cluster);
    const release = await HOLDS[step](primary);
    onTestFinished(release);
    const command = cluster.ctl('--strict-exit', 'switchover', '--candidate', standby.name, '--force');
    const worker = step === 'warming' ? standby : primary;
    await until('the step runs', async () => (await stateOf(worker, `/preparation/${step}`)) === 'running', WITHIN_MS);
    await members[role].killNode();
    await release();
    expect((await command).code).toBe(1);
    await writer.acknowledges(WITHIN_MS);
    members[role].start();
    expect((await cluster.healthy(WITHIN_MS)).name).toBe(role === 'primary' ? standby.name : primary.name);
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  },
  300_000,
);
