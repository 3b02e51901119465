// Setup's files run without an operator while the clock jumps a year at a time. The tests build on each other.
// It tests dates, and not five years of work: etcd, the kernel and monotonic timers keep the real clock.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canFakeTime } from '../../../lab/faults/machine.ts';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { fakeClockVariables, setFakeClock, useFakeClock } from '../../../lab/installed/fake-clock.ts';
import { type InstalledNode, OPERATOR_DIR } from '../../../lab/installed/node.ts';
import { passwordHashText } from '../../../src/config/values/password-hash.ts';
import { DAY_MS } from '../../../src/core/basics/magnitudes.ts';
import { RETAINED_BYTES } from '../../../src/core/layout/journal.ts';
import { HISTORY_MAX } from '../../../src/core/operations/admission.ts';
import { newPasswordHash } from '../../../src/features/dashboard/server/passwords.ts';
import { KEPT_MS, TIERS } from '../../../src/features/history/tiers.ts';
import type { DoctorReport } from '../../../src/features/monitor/doctor/report.ts';
import type { BackupStatus } from '../../../src/features/repository/status.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { Inbox } from '../../support/installed-alerts.ts';
import { until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const CLUSTER_FILE = `backup: { repository: { path: ${OPERATOR_DIR}/backups } }
dashboard: { users: { viewer: { password: { secret: viewer } } } }
alerts:
  delay: 5
  collect_interval: 5
  disk_used_percent: 100
  channels: [{ command: 'tee -a /var/lib/postgresql/sent' }]`;
const YEARS = [1, 2, 3, 4, 5];
const CURL = 'curl -sSf --max-time 10 --cacert /etc/kornak/tls/ca.crt';
const WITH_CLOCK = fakeClockVariables().join(' ');
const START_MS = Date.now();

/** What may grow up to a limit. Five jumps reach only that of the operations, where a running one and its step do not count. */
const HISTORIES: readonly { readonly pattern: RegExp; readonly count?: number; readonly bytes?: number }[] = [
  { pattern: /\/operations\/records\//, count: HISTORY_MAX + 2 },
  { pattern: /\/events\//, bytes: RETAINED_BYTES.events },
  { pattern: /\/audit\//, bytes: RETAINED_BYTES.audit },
  { pattern: /\/checksums\/members\//, count: 3 },
  { pattern: /\/backup\/tasks\//, count: 3 * 50 },
  ...TIERS.map(({ stepMs, keptMs, fileMs, bytesMax }) => ({
    pattern: new RegExp(` features/history/load-${stepMs / 1000}s\\.`),
    count: 3 * (keptMs / fileMs + 1),
    bytes: 3 * bytesMax,
  })),
  ...['marks', 'sizes', 'texts'].map((name) => ({
    pattern: new RegExp(` features/history/${name}\\.`),
    count: 3 * (KEPT_MS / DAY_MS + 1),
  })),
  { pattern: / postgres\.log$/, bytes: 3 * 32 * 2 ** 20 },
];

/** Sizes in bytes, by path or key. */
type Sizes = readonly (readonly [string, number])[];

const total = (sizes: Sizes): number => sizes.reduce((sum, [, bytes]) => sum + bytes, 0);
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 100_000, interval: 1_000 });

/** A Sunday at noon, when the full backup and the drill are due. */
function sundayAfter(years: number): Date {
  const date = new Date(START_MS + years * 366 * 86_400_000);
  date.setUTCDate(date.getUTCDate() + 7 - date.getUTCDay());
  date.setUTCHours(12, 0, 0, 0);
  return date;
}

async function backupStatus(node: InstalledNode): Promise<BackupStatus> {
  const login = '-u "kornak:$(cat /etc/kornak/secrets/restapi.password)"';
  return JSON.parse(
    await node.run(`${CURL} ${login} https://${node.address}:8008/kornak/backup/status`),
  ) as BackupStatus;
}

async function etcdKeys(node: InstalledNode): Promise<Sizes> {
  const request = `cd /etc/kornak/tls; ${CURL} --cert etcd.crt --key etcd.key --data @- https://${node.address}:2379/v3/kv/range`;
  const answer = await node.run(request, JSON.stringify({ key: btoa('\0'), range_end: btoa('\0') }));
  const { kvs } = JSON.parse(answer) as { kvs: { key: string; value?: string }[] };
  return kvs.map(({ key, value = '' }) => [atob(key), atob(value).length]);
}

async function stateFiles(node: InstalledNode): Promise<Sizes> {
  const list = String.raw`find /var/lib/postgresql/*/shop.kornak -ignore_readdir_race -type f -printf '%s %P\n'`;
  return (await node.run(list)).split('\n').map((line) => [line.replace(/^\d+/, node.name), Number.parseInt(line, 10)]);
}

describe.skipIf(installedMissing() !== undefined || !canFakeTime() || !HAS_PGBACKREST)(
  'a cluster that is left alone',
  { timeout: 240_000 },
  () => {
    let cluster: InstalledCluster;
    let primary: InstalledNode;
    let inbox: Inbox;
    const stored = new Map<number, { readonly files: Sizes; readonly keys: Sizes }>();

    /** The application verifies the certificate with the same clock. Returns the output, or else the error. */
    async function application(address: string, port: number, sql: string): Promise<string> {
      const psql = ['psql', '-XAtq', cluster.url(address, port), '-c', sql];
      const { stdout, stderr } = await cluster.onApp(['env', ...fakeClockVariables(cluster.dir), ...psql]);
      return stdout.trim() || stderr;
    }

    async function doctor(): Promise<DoctorReport> {
      return JSON.parse(
        (await primary.try(`${WITH_CLOCK} kornakctl doctor --json --timeout 20s`)).stdout,
      ) as DoctorReport;
    }

    beforeAll(async () => {
      cluster = await InstalledCluster.create(CLUSTER_FILE, undefined, {
        async beforeBoot(prepared) {
          await runChecked(['install', '-d', '-o', 'postgres', `${prepared.dir}/backups`]);
          await useFakeClock(prepared);
        },
        secrets: { viewer: passwordHashText(await newPasswordHash('unused')) },
      });
      primary = await cluster.primary();
      inbox = new Inbox(cluster);
      await cluster.sql(cluster.url(primary.address, 5000), 'CREATE TABLE orders (year int, port int)');
      await until(
        'the schedules have started',
        async () => (await etcdKeys(primary)).some(([key]) => key.endsWith('/schedules/drill')),
        90_000,
      );
    }, 240_000);
    afterAll(() => cluster.remove());

    test.each(YEARS)('accepts writes, takes a backup and passes its drill after year %d', async (year) => {
      const now = sundayAfter(year);
      const today = now.toISOString().slice(0, 10);
      await setFakeClock(cluster, now);
      for (const port of [5000, 6432]) {
        const insert = `INSERT INTO orders VALUES (${year}, ${port}) RETURNING (now() AT TIME ZONE 'UTC')::date`;
        await eventually(() => application(cluster.at(`pg${(year % 3) + 1}`).address, port, insert)).toBe(today);
      }
      const finished = { finished_at: expect.stringContaining(today) as string };
      await eventually(() => backupStatus(primary)).toMatchObject({
        last_backup: finished,
        last_drill: { ...finished, ok: true },
        running: null,
      });
      expect((await cluster.primary()).name).toBe(primary.name);
      stored.set(year, {
        files: (await Promise.all(cluster.nodes.map(stateFiles))).flat(),
        keys: await etcdKeys(primary),
      });
    });

    test('has certificates that etcd would accept at that date', async () => {
      const verify = `openssl verify -attime ${sundayAfter(5).getTime() / 1000} -CAfile etcd/ca.crt etcd/server.crt tls/etcd.crt`;
      for (const node of cluster.nodes) expect(await node.try(`cd /etc/kornak; ${verify}`)).toMatchObject({ code: 0 });
    });

    test("only warns about the dashboard's certificate, and keeps reminding", async () => {
      const { findings, notes } = await doctor();
      expect(findings.filter(({ severity }) => severity === 'critical')).toEqual([]);
      expect(findings.filter(({ id }) => id === 'certificate-expiring')).toMatchObject(
        cluster.nodes.map(() => ({ summary: expect.stringContaining('dashboard.crt') as string })),
      );
      expect(notes.map(({ id }) => id)).toContain('support-ended');
      const reminders = inbox
        .all()
        .filter(({ alerts }) => alerts?.some(({ alert }) => alert === 'certificate_expiring'));
      expect(reminders.length).toBeGreaterThan(0);
    });

    test('has expired its old backups, and restores every order from the last one', async () => {
      const { last_backup: last, listing } = await backupStatus(primary);
      expect.soft(listing?.backups.filter(({ type }) => type === 'full')).toHaveLength(2);
      const wal = await primary.sql('SELECT pg_walfile_name(pg_switch_wal())');
      await eventually(() => primary.sql(`SELECT last_archived_wal >= '${wal}' FROM pg_stat_archiver`)).toBe('t');
      const opened = await primary.run(
        `${WITH_CLOCK} kornakctl restore --inspect --latest --backup ${last?.label} --port 5433 --force --json`,
      );
      const copy = `host=${/"socket_dir": ?"([^"]+)"/.exec(opened)?.[1]} port=5433 dbname=shop`;
      expect(await primary.sql('SELECT count(DISTINCT orders) FROM orders', copy), LOST_COMMIT).toBe(
        String(2 * YEARS.length),
      );
    });

    test("warns in the CA's last year, and names its expiry first", async () => {
      await setFakeClock(cluster, sundayAfter(9));
      await inbox.receives('ca_expiring');
      await setFakeClock(cluster, sundayAfter(10));
      const report = await doctor();
      expect(report.findings[0]?.condition).toBe('certificate_expired');
      expect(JSON.stringify(report)).not.toContain('setup recover');
      expect(await application(primary.address, 5432, 'SELECT 1')).toContain('certificate verify failed');
      await inbox.receives('certificate_expired');
    });

    test('has not kept growing, except for histories that are within their limits', () => {
      const after = (year: number): Sizes => [...(stored.get(year)?.files ?? []), ...(stored.get(year)?.keys ?? [])];
      for (const { pattern, count = Infinity, bytes = Infinity } of HISTORIES) {
        const kept = after(5).filter(([name]) => pattern.test(name));
        expect.soft(kept.length, pattern.source).toBeLessThanOrEqual(count);
        expect.soft(total(kept), pattern.source).toBeLessThanOrEqual(bytes);
      }
      const rest = (year: number) =>
        after(year).filter(([name]) => !HISTORIES.some(({ pattern }) => pattern.test(name)));
      const listing = JSON.stringify(rest(5));
      // A temporary file can add to one year's count, but a leak adds to each.
      expect(
        [3, 4, 5].map((year) => rest(year).length > rest(year - 1).length),
        listing,
      ).toContain(false);
      expect(total(rest(5)), listing).toBeLessThan(1.2 * total(rest(3)));
    });
  },
);
