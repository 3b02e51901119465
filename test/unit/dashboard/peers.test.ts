import { expect, test, vi } from 'vitest';
import type { ApiCall } from '../../../src/api/client.ts';
import { Hub } from '../../../src/features/dashboard/hub.ts';
import { ClusterMonitor } from '../../../src/features/dashboard/state/cluster-monitor.ts';
import { ReportPoller } from '../../../src/features/dashboard/state/report-poller.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

test.each([
  ['https://db2.example.com:8009/', 'pg2.test', true],
  ['http://127.0.0.1:8009/', 'pg2.test', false],
  ['http://localhost:8009/', 'pg2.test', false],
  ['http://[::1]:8009/', 'pg2.test', false],
  ['http://127.0.0.1:8009/', '127.0.0.1', true],
  ['http://', 'pg2.test', false],
])('the dashboard at %s of a member whose API is on %s gets a link: %s', async (url, apiHost, isLinked) => {
  const cluster = new MockCluster();
  const hub = new Hub();
  cluster.members.pg2.data = { api_url: `http://${apiHost}:8008/patroni` };
  cluster.routes['GET /kornak/dashboard/status'] = (call) => ({
    url: call.url.includes('pg2') ? url : null,
    login_required: false,
    problem: null,
  });
  const mock = cluster.source();
  const callApi = (call: ApiCall) => mock.callApi({ ...call, url: call.url.replace(apiHost, 'pg2.test') });
  const source = { ...mock, callApi };
  const monitor = new ClusterMonitor(source, hub);
  await monitor.refresh();
  monitor.stop();
  hub.publish('overview', monitor.overview());

  new ReportPoller(source, monitor, hub).tick();
  expect(await vi.waitUntil(() => hub.latest('peers'))).toEqual(isLinked ? [{ name: 'pg2', url }] : []);
});
