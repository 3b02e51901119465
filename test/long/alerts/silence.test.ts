// A timeout of the leader's agent is a warning. It is an outage if its PostgreSQL does not answer either.
import { expect, onTestFinished, test } from 'vitest';
import { expectResolved, nextFiring, quickAlerts, quiet } from '../../support/alert-cluster.ts';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

test('a blocked server, a silent agent, and a host that is silent together with etcd', async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const cluster = await ownCluster({
    members: ['a', 'b'],
    // Neither the leader lock nor the replica shows the outage while the test runs.
    dcs: { ttl: 200, kornak: { leader_ttl: 200 } },
    parameters: { wal_receiver_timeout: 0 },
    more: () => ({ kornak: { alerts: quickAlerts(http, { delay: 1, no_primary_delay: 1 }) } }),
  });
  const { leader, replica } = await startPair(cluster);
  await quiet(replica);

  const slow = nextFiring(http, 'postgres_slow', leader);
  const client = leader.client(120_000);
  await client.connect();
  await client.query('begin; alter view pg_stat_database set (security_barrier = false)');
  await slow;
  expect(await replica.ctl('check')).toMatchObject({ code: 1 });
  await client.end();
  await expectResolved(http, await slow);

  http.requests.length = 0;
  leader.signal('SIGSTOP');
  const { code, stdout } = await replica.ctl('check', '--timeout', '25s');
  expect([code, stdout]).toEqual([1, expect.stringContaining('did not answer in')]);
  expect(http.notifications().filter(({ severity }) => severity === 'critical')).toEqual([]);

  const outage = nextFiring(http, 'member_isolated', replica);
  for (const member of cluster.etcd.members) member.freeze();
  await leader.killPostgres('SIGSTOP');
  try {
    expect((await outage).summary).toContain('nor did its PostgreSQL');
    expect((await outage).severity).toBe('critical');
  } finally {
    await Promise.all([leader.killNode(), cluster.etcd.heal()]);
  }
});

test('a leader without an agent is an outage only when its PostgreSQL stops too', async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const cluster = await ownCluster({
    members: ['a', 'b'],
    dcs: { ttl: 200, kornak: { leader_ttl: 200 } },
    more: () => ({ kornak: { alerts: quickAlerts(http, { no_primary_delay: 5 }) } }),
  });
  const { leader, replica } = await startPair(cluster);
  await quiet(replica);

  http.requests.length = 0;
  leader.signal('SIGKILL');
  // Commits for three times the alert's delay.
  for (let count = 0; count < 15; count += 1) await leader.sql('select txid_current(), pg_sleep(1)');
  expect(http.notifications().filter(({ alert }) => alert === 'no_primary' || alert === 'member_isolated')).toEqual([]);

  const outage = nextFiring(http, 'no_primary');
  await leader.killNode();
  expect(await outage).toMatchObject({ severity: 'critical' });
});
