// With the default delays and thresholds, load and planned work page nobody, and an outage still does.
import { availableParallelism } from 'node:os';
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { BusyLoad, busyOptions } from '../../../lab/busy/busy-load.ts';
import { untilProtected } from '../../../lab/cluster/protection.ts';
import { proxiesFor } from '../../../lab/proxy/cluster-proxies.ts';
import { launch } from '../../../src/local/process/launch.ts';
import type { Proxies } from '../../../src/local/proxy/proxies.ts';
import { missingProxies } from '../../../src/local/proxy/proxy-program.ts';
import { alertsStatus, expectResolved, nextFiring, quiet } from '../../support/alert-cluster.ts';
import { backupJson, backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { shareCluster } from '../../support/cluster-fixtures.ts';
import { Doctor } from '../../support/doctor.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const SATURATION_MS = 1_000 * Number(process.env['KORNAK_TEST_SATURATION_SECONDS'] ?? 60);
const BURNERS_PER_CORE = 2;
const WITHIN_MS = 120_000;

const http = await startHttpReceiver();
afterAll(() => http.close());

let cluster: TestCluster;
let primary: TestMember;
let load: BusyLoad | undefined;
let proxies: Proxies | undefined;

const pages = () => http.notifications().filter(({ severity }) => severity !== 'info');
const stopClients = () => Promise.all([load?.stop(), proxies?.stop()]);

async function start(prepared: TestCluster): Promise<void> {
  cluster = prepared;
  load = new BusyLoad(cluster);
  await bootstrapWithBackups(cluster);
  cluster.startAll();
  await load.start();
  const leader = await cluster.healthy();
  proxies = await proxiesFor(cluster);
  await Promise.all([proxies.start(), backupsReady(leader).then(() => backupJson(leader, 'create'))]);
}

/** Waits until nothing is left that could still fire. `check` makes every member take new readings. */
async function settled(): Promise<void> {
  await until(
    'check reports OK',
    async () => {
      const { code, stdout } = await cluster.ctl('check');
      if (code !== 0) throw new Error(stdout);
      return true;
    },
    WITHIN_MS,
  );
  await Promise.all(cluster.members.map(quiet));
}

async function expectNoPage(...command: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await cluster.ctl(...command, '--force');
  expect(code, stdout + stderr).toBe(0);
  await untilProtected(cluster);
  expect(pages()).toEqual([]);
  await settled();
  expect(pages()).toEqual([]);
}

describe.skipIf(!HAS_PGBACKREST || missingProxies().length > 0)('a busy cluster with backups and proxies', () => {
  // The disk of the test machine may be nearly full. The short window ends the `restored` notice.
  const alerts = { channels: [{ webhook: { url: `${http.url}/hook` } }], disk_used_percent: 100, failover_window: 10 };
  shareCluster(busyOptions({ dcs: { synchronous_mode: true }, more: () => ({ kornak: { alerts } }) }), start);
  beforeEach(({ onTestFailed }) => onTestFailed(async () => void (await stopClients())));
  afterAll(stopClients);

  describe('pages nobody', () => {
    beforeEach(async () => {
      await load?.ready();
      ({ primary } = await untilProtected(cluster));
      await settled();
      http.requests.length = 0;
    });

    test(
      'while all cores are saturated, and doctor advises no restart',
      { timeout: SATURATION_MS + WITHIN_MS },
      async () => {
        for (let count = 0; count < BURNERS_PER_CORE * availableParallelism(); count += 1) {
          const burner = launch({ command: ['sh', '-c', 'while :; do :; done'], orphanSignal: 'KILL' });
          onTestFinished(() => burner.signal('SIGKILL'));
        }
        const doctor = new Doctor(primary.file);
        const endMs = performance.now() + SATURATION_MS;
        for (let round = 0; performance.now() < endMs; round += 1) {
          // The short timeout stands for a host that is slower still.
          const { findings } = await doctor.report('--timeout', round % 2 === 0 ? '10s' : '1s');
          // The lab trusts its subscriber.
          expect(findings.filter(({ id, severity }) => severity === 'critical' && id !== 'hba-trust')).toEqual([]);
          expect(
            findings.filter(({ fix, commands }) => /restart|systemctl/i.test([fix, ...commands].join(' '))),
          ).toEqual([]);
          expect(http.notifications()).toEqual([]);
        }
      },
    );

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
