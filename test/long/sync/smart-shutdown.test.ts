// A plain "kill" asks the postmaster to admit nobody, and to wait for its open sessions.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownCluster, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';

function postmasterOf({ dataDir }: TestMember): number {
  return Number.parseInt(readFileSync(join(dataDir, 'postmaster.pid'), 'utf8'), 10);
}

test('a primary that gets SIGTERM does not wait for its sessions, and the cluster takes new ones again', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true } });
  const { leader } = await startPair(cluster);
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  const pid = postmasterOf(leader);
  process.kill(pid, 'SIGTERM');
  await until('another postmaster is the primary', async () => {
    const primary = await cluster.findPrimary();
    return primary !== undefined && postmasterOf(primary) !== pid;
  });
  await writer.acknowledges(60_000);
  expect(await writer.lost()).toEqual([]);
});

test('in maintenance mode, a smart shutdown lets a running statement finish', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { loop_wait: 1 } });
  const { leader } = await startPair(cluster);
  await leader.ctl('pause', '--wait');
  const statement = leader.sql('select 1 as done from pg_sleep(8)', [], 30_000);
  await until('the statement runs', async () =>
    (await leader.sql(`select from pg_stat_activity where wait_event = 'PgSleep'`)).at(0),
  );
  process.kill(postmasterOf(leader), 'SIGTERM');
  expect(await statement).toEqual([{ done: 1 }]);
});
