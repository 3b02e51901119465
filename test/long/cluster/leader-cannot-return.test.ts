import { appendFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT, SECOND_PRIMARY } from '../../support/violations.ts';

test('a standby replaces a leader whose agent stopped in maintenance mode, and the old primary acknowledges nothing more', async () => {
  const dcs = { synchronous_mode: true, loop_wait: 2, kornak: { leader_ttl: 8 } };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  expect(await cluster.ctl('pause', '--wait')).toMatchObject({ code: 0 });
  await until(
    'the guard is disarmed',
    async () => !(await leader.api('/kornak/explain')).text.includes('guard_left_ms'),
  );
  leader.signal('SIGTERM');
  await leader.exited();
  await leader.sql('CREATE TABLE kept AS SELECT 1 AS n');
  await replica.api('/config', { method: 'PATCH', body: { pause: null } });

  expect(await cluster.primary(60_000, leader)).toBe(replica);
  expect(await replica.sql('SELECT n FROM kept'), LOST_COMMIT).toEqual([{ n: 1 }]);
  const client = leader.client(60_000);
  client.on('error', () => undefined);
  onTestFinished(() => client.end());
  await client.connect();
  const commit = client.query('INSERT INTO kept VALUES (2)').then(
    () => 'acknowledged',
    () => 'failed',
  );
  const waiting = "SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
  await until('the commit waits for a standby', async () => (await leader.sql(waiting)).length === 1);

  leader.start();
  expect(await commit, SECOND_PRIMARY).toBe('failed');
});

async function removeWal(dataDir: string): Promise<void> {
  const walDir = join(dataDir, 'pg_wal');
  for (const name of await readdir(walDir)) if (/^[0-9A-F]{24}$/.test(name)) await rm(join(walDir, name));
}

const breakSettings = (dataDir: string) => appendFile(join(dataDir, 'postgresql.auto.conf'), 'this is no setting\n');

test.each([
  ['cannot start', breakSettings, 'start failed'],
  ['has lost its WAL', removeWal, '"lost"'],
])('a replica whose agent was restarted replaces a crashed primary that %s', async (_, damage, state) => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { loop_wait: 2, kornak: { leader_ttl: 8 } } });
  const { leader, replica } = await startPair(cluster);
  replica.signal('SIGTERM');
  await replica.exited();
  await damage(leader.dataDir);
  await leader.killPostgres();
  await expect
    .poll(() => cluster.storeValue(`members/${leader.name}`), { timeout: 30_000, interval: 250 })
    .toContain(state);
  expect((await cluster.ctl('list')).stdout).toContain('has no primary');

  replica.start();
  expect(await cluster.primary(60_000, leader)).toBe(replica);
});
