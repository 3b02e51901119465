// With the default delays and thresholds, planned work pages nobody, and an outage still does.
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import type { BusyLoad } from '../../../lab/busy/busy-load.ts';
import { untilProtected } from '../../../lab/cluster/protection.ts';
import { alertsStatus, expectResolved, nextFiring } from '../../support/alert-cluster.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';
import { LACKS_PROGRAMS, readyPrimary, settled, shareBusyCluster, WITHIN_MS } from './busy-cluster.ts';

const http = await startHttpReceiver();
afterAll(() => http.close());

let cluster: TestCluster;
let primary: TestMember;
let load: BusyLoad;

const pages = () => http.notifications().filter(({ severity }) => severity !== 'info');

async function expectNoPage(...command: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await cluster.ctl(...command, '--force');
  expect(code, stdout + stderr).toBe(0);
  await untilProtected(cluster);
  expect(pages()).toEqual([]);
  await settled(cluster);
  expect(pages()).toEqual([]);
}

describe.skipIf(LACKS_PROGRAMS)('a busy cluster with backups and proxies', () => {
  shareBusyCluster(http, (started, itsLoad) => {
    cluster = started;
    load = itsLoad;
  });

  describe('pages nobody', () => {
    beforeEach(async () => {
      primary = await readyPrimary(cluster, load);
      http.requests.length = 0;
    });

    test('during a switchover', () => expectNoPage('switchover'));

    test('during a rolling restart', () => expectNoPage('restart', cluster.scope, '--rolling'));

    // It ends the subscription, which the tests above need.
    test('during a restore, whose held alerts stay visible', async () => {
      await primary.sql("select pg_create_restore_point('before')");
      const isListed = async () =>
        (await alertsStatus(primary)).pending.some((each) => each.held_by?.kind === 'restore');
      const isExported = async () => {
        const responses = await Promise.all(cluster.members.map((member) => member.api('/metrics')));
        return responses.some(({ text }) => /^kornak_alert_held\{.*\} 1$/m.test(text));
      };
      await Promise.all([
        expectNoPage('restore', '--to-name', 'before'),
        until('a held alert is listed', isListed, WITHIN_MS),
        until('a held alert is in the metrics', isExported, WITHIN_MS),
      ]);
    });
  });

  describe('sends no_primary if no replica can replace', () => {
    beforeEach(async () => {
      primary = await cluster.healthy();
      for (const replica of cluster.others(primary)) {
        await replica.edit({ tags: { nofailover: true } });
        replica.signal('SIGHUP');
        await until('the tag is published', async () =>
          (await cluster.storeValue(`members/${replica.name}`))?.includes('nofailover'),
        );
      }
    });

    test('a frozen primary', async () => {
      const firing = nextFiring(http, 'no_primary');
      await primary.killPostgres('SIGSTOP');
      expect((await firing).summary).toContain('PostgreSQL hangs');
      expect(await cluster.ctl('check')).toMatchObject({ code: 2 });
      await primary.killPostgres('SIGCONT');
      await expectResolved(http, await firing);
    });

    test('a primary that is lost during a rolling restart', async () => {
      const latest = async (): Promise<unknown> =>
        JSON.parse((await cluster.ctl('operations', 'show', '--json')).stdout);
      const holds = async () => (await cluster.storeDump()).split('member restart').length;
      const before = await holds();
      const firing = nextFiring(http, 'no_primary');
      const restart = cluster.ctl('restart', cluster.scope, '--rolling', '--force');
      await until('the first replica is being restarted', async () => (await holds()) > before);
      await primary.killNode();
      await firing;
      expect(await latest()).toMatchObject({ kind: 'rolling restart', state: 'running' });
      primary.start();
      await expectResolved(http, await firing);
      await restart;
    });
  });
});
