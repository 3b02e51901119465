// Faults that leave every member healthy and the application without a way to write. The probe has its default timing.
import { describe, expect, test } from 'vitest';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { until } from '../../../src/local/wait.ts';
import { PAGER, ProbedCluster, WITHIN_MS } from './probed-cluster.ts';

describe.skipIf(installedMissing())('check is critical, and the pager is told', { timeout: 300_000 }, () => {
  const probed = new ProbedCluster(`proxy: { virtual_ip: 10.0.0.100 }\nalerts: { delay: 1, ${PAGER} }`);

  type Step = () => Promise<unknown>;

  async function expectOutage(cause: RegExp, fault: Step, repair: Step): Promise<void> {
    const primary = await probed.cluster.primary();
    const earlier = probed.pages().length;
    const page = (status: string) => {
      const find = () =>
        probed.pages().find((it, at) => at >= earlier && it.alert === 'writes_failing' && it.status === status);
      return until(`the pager gets "${status}"`, find, WITHIN_MS);
    };
    await fault();
    const faultMs = performance.now();
    try {
      await probed.statusWhen('the probe reports it', (status) =>
        cause.test(JSON.stringify({ ...status, history: null })),
      );
      const firing = await page('firing');
      const check = await primary.try('kornakctl check --timeout 30');
      console.info(`${((performance.now() - faultMs) / 1000).toFixed(1)} s after the fault: ${check.stdout}`);
      expect(firing.severity).toBe('critical');
      expect(firing.summary).toMatch(cause);
      expect(check.stdout).toMatch(cause);
      expect(check.code).toBe(2);
    } finally {
      await repair();
    }
    expect((await probed.allWork()).history?.outages.at(-1)?.cause).toMatch(cause);
    await page('resolved');
    expect(await primary.sql('SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)')).toBe('00000001');
  }

  test("a wrong password for PgBouncer's lookup role", async () => {
    const primary = await probed.cluster.primary();
    await expectOutage(
      /PgBouncer does not let clients in/,
      () => primary.sql("ALTER ROLE kornak_pgbouncer PASSWORD 'wrong'"),
      async () => expect(await primary.run('kornakctl probe --repair')).toContain('12 of 12 endpoints work'),
    );
  });

  test('a pg_hba that rejects the proxies', async () => {
    const primary = await probed.cluster.primary();
    const edit = (from: string, to: string) => async () => {
      await primary.run(`sed -i '/hostssl all all/s/${from}/${to}/' /etc/kornak/kornak.yml`);
      await primary.signal('kornak', 'SIGHUP');
    };
    await expectOutage(/pg_hba.conf rejects/, edit('scram-sha-256', 'reject'), edit('reject', 'scram-sha-256'));
  });

  test('a primary that is read-only by default', async () => {
    const primary = await probed.cluster.primary();
    const set = (value: string) => () =>
      primary.run(`kornakctl edit-config --force --pg default_transaction_read_only=${value}`);
    await expectOutage(/the primary is read-only/, set('on'), set('off'));
  });

  test('a strict cluster without a standby, in which nobody else writes', async () => {
    const primary = await probed.cluster.primary();
    const replicas = probed.cluster.nodes.filter((node) => node !== primary);
    await primary.run('kornakctl edit-config --force --set synchronous_mode_strict=true');
    await expectOutage(
      /not confirmed by a synchronous standby/,
      () => Promise.all(replicas.map((node) => node.stop('kornak'))),
      async () => {
        const waiting = "usename = 'kornak_probe' AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock')";
        expect(Number(await primary.sql(`SELECT count(*) FROM pg_stat_activity WHERE ${waiting}`))).toBeLessThan(2);
        await Promise.all(replicas.map((node) => node.start('kornak')));
      },
    );
  });

  test("a wrong password in PgBouncer's file", async () => {
    const edit = (script: string) => () =>
      Promise.all(
        probed.cluster.nodes.map((node) => node.run(`sed -i '${script}' /etc/kornak/secrets/pgbouncer-users.txt`)),
      );
    await expectOutage(/PgBouncer does not let clients in/, edit('s/" "/" "wrong/'), edit('s/" "wrong/" "/'));
  });
});
