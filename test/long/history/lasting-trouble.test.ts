// Four buyers with a connection each, and no PgBouncer: no queue is visible, and no request fails.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { INCIDENTS, runBuyers, stockShop } from '../../../lab/shop/incidents.ts';
import { quickAlerts } from '../../support/alert-cluster.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const INCIDENT_MS = 85_000;

test('one alert lasts through two incidents and a restart of the agent', { timeout: 480_000 }, async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const cluster = await ownCluster({
    members: ['pg1', 'pg2'],
    dcs: { synchronous_mode: true, kornak: LONG_LEASE },
    more: () => ({ kornak: { alerts: quickAlerts(http, { collect_interval: 30 }) } }),
    parameters: { shared_preload_libraries: 'pg_stat_statements' },
  });
  const { leader: primary, replica } = await startPair(cluster);
  await stockShop(primary);
  await cluster.synchronous();
  const sent = () => http.notifications().filter(({ alert }) => alert === 'requests_failing');
  const closed = new AbortController();
  const buyers = runBuyers(primary, closed.signal);
  await sleep(45_000);

  await INCIDENTS['a slow standby']({ primary, replica }, INCIDENT_MS);
  expect.soft(sent()[0]?.summary).toContain(`Commits waited for the standby ${replica.name}`);

  const lock = INCIDENTS["a migration's lock"]({ primary, replica }, INCIDENT_MS);
  primary.signal('SIGKILL');
  await primary.exited();
  primary.start();
  await lock;
  expect
    .soft((await primary.api('/kornak/monitor/status')).text)
    .toMatch(/requests wait at a time.*A lock held by migrate .* blocked up to 4 sessions/);
  expect.soft(sent().map(({ status }) => status)).not.toContain('resolved');

  await until('the alert is resolved', () => sent().at(-1)?.status === 'resolved', 90_000);
  expect(new Set(sent().map(({ id }) => id)).size).toBe(1);
  closed.abort();
  await buyers;
});
