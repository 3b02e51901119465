// Switchovers and rolling restarts with their operation records, in a cluster whose third member replays an hour late.
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { shellCommand } from '../../../src/system/shell-quote.ts';
import { LONG_LEASE, shareCluster } from '../../support/cluster-fixtures.ts';
import { type TestCluster, until } from '../../support/kornak-cluster.ts';

const DELAYED = {
  tags: { nofailover: true, nosync: true },
  postgresql: { recovery_conf: { recovery_min_apply_delay: '1h' } },
};

let cluster: TestCluster;
shareCluster(
  {
    dcs: { loop_wait: 2, synchronous_mode: true, synchronous_mode_strict: true, kornak: LONG_LEASE },
  },
  async (started) => {
    cluster = started;
    await cluster.member('c').edit(DELAYED);
    cluster.startAll();
    const leader = await cluster.streaming();
    await cluster.synchronous();
    await leader.sql('create table orders (id int)');
  },
);

/** Oldest first. */
async function records(): Promise<OperationRecord[]> {
  const values = (await cluster.storeDump()).match(/(?<=\/operations\/records\/\S+ ).*/g) ?? [];
  return values.map((value) => JSON.parse(value) as OperationRecord);
}

/** The records that `action` adds, once they have all ended. */
async function recordsOf(action: () => Promise<unknown>): Promise<OperationRecord[]> {
  await until('the leader has a synchronous standby', async () => {
    const { leader, sync_standby: standby } = JSON.parse((await cluster.storeValue('sync')) ?? '{}');
    if (leader !== (await cluster.storeValue('leader')) || !standby) return false;
    // In strict mode, /sync names the old primary before it has started again.
    return (await cluster.member(standby).api('/replica?replication_state=streaming')).status === 200;
  });
  const before = (await records()).length;
  await action();
  return until(
    'the operations have ended',
    async () => {
      const added = (await records()).slice(before);
      return added.length > 0 && added.every(({ state }) => state !== 'running') ? added : undefined;
    },
    90_000,
  );
}

test('kornakctl switchover returns when the new primary accepts writes, and leaves one record', async () => {
  const added = await recordsOf(async () => {
    const { stdout } = await cluster.ctl('switchover', '--force');
    const primary = cluster.member(/Successfully switched over to "(\w)"/.exec(stdout)?.[1] ?? stdout);
    await primary.sql('insert into orders values (1)');
  });
  expect(added).toMatchObject([
    { kind: 'switchover', state: 'succeeded', requested_by: expect.stringContaining('kornakctl') },
  ]);
});

test.each([
  { inMs: undefined, status: 200 },
  { inMs: 3_000, status: 202 },
])('the leader records a switchover that REST answers with $status', async ({ inMs, status }) => {
  const leader = await cluster.primary();
  const added = await recordsOf(async () => {
    const body = { leader: leader.name, scheduled_at: inMs && new Date(Date.now() + inMs).toISOString() };
    expect(await leader.api('/switchover', { method: 'POST', body })).toMatchObject({ status });
  });
  expect(added).toMatchObject([{ kind: 'switchover', state: 'succeeded', member: leader.name }]);
});

test('a rolling restart outlives its terminal, and restarts a delayed replica without ending its delay', async () => {
  const began = new Date();
  const added = await recordsOf(async () => {
    const { product, file } = cluster.member('a');
    const command = shellCommand(
      ...product.ctl(file, 'restart', cluster.scope, '--rolling', '--force', '--timeout', '40'),
    );
    const terminal = spawn('script', ['-qec', command, '/dev/null'], { stdio: ['pipe', 'ignore', 'inherit'] });
    onTestFinished(() => void terminal.kill('SIGKILL'));
    await until('the restart has begun', async () => (await records()).at(-1)?.kind === 'rolling restart');
    terminal.kill('SIGKILL');
  });
  expect(added.flatMap(({ problem }) => problem ?? [])).toEqual([]);
  expect(added).toMatchObject([{ state: 'succeeded' }, { kind: 'switchover', parent: added[0]?.id }]);
  for (const member of cluster.members)
    expect(await member.sql('select pg_postmaster_start_time() > $1 as restarted', [began])).toEqual([
      { restarted: true },
    ]);
  expect(await cluster.member('c').sql("select to_regclass('orders') as found")).toEqual([{ found: null }]);
});
