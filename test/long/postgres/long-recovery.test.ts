// Stretches a small recovery to a minute, by letting it replay one WAL segment every few seconds.
import { expect, onTestFinished, test } from 'vitest';
import { signal } from '../../../src/postgres/access/processes/kill-server.ts';
import { allProcesses, isAlive, type ProcessStat, title, workingDirectory } from '../../../src/system/process-table.ts';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { decides } from '../../support/decisions.ts';
import { until } from '../../support/kornak-cluster.ts';
import { sleep } from '../../support/real-clock.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const SEGMENTS = 30;
const ROWS = 80_000;

async function replayIn(dataDir: string): Promise<ProcessStat> {
  for (const endMs = performance.now() + 60_000; performance.now() < endMs; await sleep(10)) {
    const found = allProcesses().find(
      ({ pid }) => workingDirectory(pid) === dataDir && /startup +recovering/.test(title(pid)),
    );
    if (found !== undefined) return found;
  }
  throw new Error('recovery did not begin');
}

/** Returns a function that lets the process run freely again. */
function throttle({ pid }: ProcessStat): () => void {
  signal(pid, 'SIGSTOP');
  const pace = setInterval(() => {
    const before = title(pid);
    const untilMs = performance.now() + 1_000;
    signal(pid, 'SIGCONT');
    while (title(pid) === before && performance.now() < untilMs);
    signal(pid, 'SIGSTOP');
  }, 4_000);
  onTestFinished(() => clearInterval(pace));
  return () => {
    clearInterval(pace);
    signal(pid, 'SIGCONT');
  };
}

test('a long recovery is shown, is awaited for a bounded time, and continues under the new leader', async () => {
  const postgresql = { use_pg_rewind: true, parameters: { max_wal_size: '4GB' } };
  const cluster = await ownCluster({
    members: ['a', 'b'],
    dcs: { synchronous_mode: true, primary_start_timeout: 38, postgresql },
  });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  await leader.sql('CREATE TABLE t (n int)');
  for (let count = 0; count < SEGMENTS; count += 1) {
    await leader.sql('SELECT pg_switch_wal()');
    await leader.sql(`INSERT INTO t SELECT generate_series(1, ${ROWS})`);
  }
  await Promise.all([replica.killNode(), leader.killNode()]);
  await until('the leader lock has expired', async () => (await cluster.storeValue('leader')) === undefined, 40_000);
  const startedMs = performance.now();
  leader.start();
  const startup = await replayIn(leader.dataDir);
  const release = throttle(startup);
  replica.start();
  await decides(replica, 'V26', 30_000);
  expect((await cluster.ctl('list', cluster.scope)).stdout).toMatch(/\(starting\): replaying WAL \(\d+%, at segment 0/);

  await cluster.primary(60_000, leader);
  expect(performance.now() - startedMs).toBeGreaterThan(38_000);
  await until('the leader has published its role', async () =>
    /"role":"primary"/.test((await cluster.storeValue(`members/${replica.name}`)) ?? ''),
  );
  for (let count = 0; count < 2; count += 1) {
    const before = title(startup.pid);
    await until('the next segment is replayed', () => title(startup.pid) !== before);
  }
  expect(isAlive(startup)).toBe(true);
  expect(await replica.sql('SELECT count(*)::int AS n FROM t'), LOST_COMMIT).toEqual([{ n: SEGMENTS * ROWS }]);
  release();
  await cluster.streaming();
  expect(await leader.sql('SELECT count(*)::int AS n FROM t')).toEqual([{ n: SEGMENTS * ROWS }]);
}, 200_000);
