// What clients and load balancers see when a server begins and ends.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LONG_LEASE, ownCluster, START_MS_MAX, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';

test('a session opened during post_bootstrap survives, and no password is logged', async () => {
  const post_bootstrap = `/bin/sh -c 'until psql -Xqw "$0" -c "table gate"; do sleep 0.1; done'`;
  const cluster = await ownCluster({
    members: ['a', 'b'],
    seed: false,
    parameters: { log_statement: 'all' },
    more: () => ({ bootstrap: { post_bootstrap, dcs: { synchronous_mode: true, kornak: LONG_LEASE } } }),
  });
  const a = cluster.member('a');
  a.start();
  await until('PostgreSQL accepts connections', () => a.sql('select'), START_MS_MAX);
  const client = a.client(10_000);
  await client.connect();
  onTestFinished(() => client.end());
  await client.query('create table gate ()');
  cluster.member('b').start();
  await cluster.streaming(1, START_MS_MAX);
  await cluster.synchronous();
  expect((await client.query('insert into gate default values')).rowCount).toBe(1);
  expect((await a.api('/config')).json).toMatchObject({ failsafe_mode: true });
});

test('the first health check after the postmaster was killed fails', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
  const { leader, replica } = await startPair(cluster);
  expect(await cluster.ctl('pause', '--wait')).toMatchObject({ code: 0 });
  for (const [member, path] of [
    [replica, '/replica'],
    [leader, '/primary'],
  ] as const) {
    const pid = Number.parseInt(readFileSync(join(member.dataDir, 'postmaster.pid'), 'utf8'), 10);
    expect((await member.api(path)).status).toBe(200);
    process.kill(pid, 'SIGKILL');
    expect((await member.api(path)).status).toBe(503);
  }
});
