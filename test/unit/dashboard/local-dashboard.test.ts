import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { Hub } from '../../../src/features/dashboard/hub.ts';
import { openSource } from '../../../src/features/dashboard/cli/local-dashboard.ts';
import { ClusterMonitor } from '../../../src/features/dashboard/state/cluster-monitor.ts';
import { aSession } from '../ctl/a-session.ts';
import { runCtl } from '../ctl/run-ctl.ts';

const URLS = { pg1: 'http://pg1.test:8008/patroni', pg2: 'http://pg2.test:8008/patroni' };

/** Members without failsafe mode. */
function api({ url }: ApiCall): ApiReply {
  const { hostname, pathname } = new URL(url);
  const name = hostname.replace('.test', '');
  const body = {
    '/patroni': { state: 'running', role: name === 'pg1' ? 'primary' : 'replica', patroni: { scope: 'shop', name } },
    '/kornak/explain': { last_known: { leader: 'pg1', members: URLS } },
  }[pathname];
  return { kind: 'answered', status: body === undefined ? 502 : 200, body: JSON.stringify(body ?? {}) };
}

test.each([
  ["a member's file", { ownApiUrl: URLS.pg2 }, []],
  ['--member-url', {}, ['http://pg2.test:8008']],
])('finds the members through %s while etcd is down', async (_, scenario, memberUrls) => {
  const session = aSession({ ...scenario, api, etcdDownFrom: 1 });
  const monitor = new ClusterMonitor(await openSource('shop', session, memberUrls), new Hub());
  await monitor.refresh();
  monitor.stop();
  expect(monitor.overview()).toMatchObject({ leader: 'pg1', members: [{ name: 'pg1' }, { name: 'pg2' }] });
});

test('suggests --member-url if it finds no member while etcd is down', async () => {
  const session = aSession({ etcdDownFrom: 1 });
  await openSource('shop', session, []);
  expect(session.terminal.talkLines.join('\n')).toMatch(/KN0610[^]*--member-url/);
});

test('refuses a cluster that etcd does not have', async () => {
  const { code, session } = await runCtl(['dashboard', 'unknown', '--member-url', 'http://pg2.test:8008']);
  expect([code, session.terminal.outLines]).toEqual([1, []]);
});
