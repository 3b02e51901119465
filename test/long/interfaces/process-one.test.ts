// The agent as the first process of a container, which inherits every orphan.
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { kornakCommand, prepareCluster, until } from '../../support/kornak-cluster.ts';

const OWN_PIDS = ['--pid', '--kill-child', '--mount-proc'];
const withRights = test.skipIf(spawnSync('unshare', [...OWN_PIDS, 'true']).status !== 0);

withRights('as process 1 it reaps orphans, starts a killed server again and obeys SIGTERM', async () => {
  const cluster = await prepareCluster({
    members: ['a'],
    command:
      () =>
      (...args) => ['unshare', ...OWN_PIDS, ...kornakCommand(...args)],
  });
  onTestFinished(() => cluster.stop());
  cluster.startAll();
  const member = await cluster.primary();
  expect(await member.log()).not.toContain('cannot reap');
  const startedAt = async () => (await member.sql('select pg_postmaster_start_time()::text as at'))[0]?.['at'];
  const before = await startedAt();
  await member.sql("copy (select 1) to program 'kill -9 $(head -1 postmaster.pid)'").catch(() => undefined);
  await until('another server runs', async () => (await startedAt()) !== before);
  // The program ends at once and orphans its background job. A zombie would keep its entry in /proc.
  await member.sql("copy (select 1) to program 'cat; sleep 0.2 & echo $! > orphan.pid'");
  const orphan = "select pg_stat_file('/proc/' || rtrim(pg_read_file('orphan.pid'), E'\\n'), true) is null as gone";
  await until('the orphan is reaped', async () => (await member.sql(orphan))[0]?.['gone'] === true);
  const outer = member.agentPid;
  process.kill(Number.parseInt(await readFile(`/proc/${outer}/task/${outer}/children`, 'utf8'), 10), 'SIGTERM');
  await expect.poll(() => member.exitCode, { timeout: 30_000 }).toBe(0);
});
