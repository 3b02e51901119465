// Faults that keep the application from logging in or writing, without a failover. The probe has its default timing.
import { describe, expect, test } from 'vitest';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { PAGER, ProbedCluster } from './probed-cluster.ts';

describe.skipIf(installedMissing())('check is critical, and a notification is sent', { timeout: 300_000 }, () => {
  const probed = new ProbedCluster(`proxy: { virtual_ip: 10.0.0.100 }\nalerts: { delay: 1, ${PAGER} }`);

  test("a wrong password for PgBouncer's lookup role", async () => {
    const primary = await probed.cluster.primary();
    await probed.expectOutage(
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
    await probed.expectOutage(/pg_hba.conf rejects/, edit('scram-sha-256', 'reject'), edit('reject', 'scram-sha-256'));
  });

  test("a wrong password in PgBouncer's file", async () => {
    const edit = (script: string) => () =>
      Promise.all(
        probed.cluster.nodes.map(async (node) => {
          await node.run(`sed -i '${script}' /etc/kornak/secrets/pgbouncer-users.txt`);
          await node.signal('kornak-pgbouncer', 'SIGHUP');
        }),
      );
    await probed.expectOutage(/PgBouncer does not let clients in/, edit('s/" "/" "wrong/'), edit('s/" "wrong/" "/'));
  });

  test('a primary that is read-only by default', async () => {
    const primary = await probed.cluster.primary();
    const set = (value: string) => () =>
      primary.run(`kornakctl edit-config --force --pg default_transaction_read_only=${value}`);
    await probed.expectOutage(/the primary is read-only/, set('on'), set('off'));
  });

  test('a strict cluster without a standby, in which nobody else writes', async () => {
    const primary = await probed.cluster.primary();
    const replicas = probed.cluster.nodes.filter((node) => node !== primary);
    await primary.run('kornakctl edit-config --force --set synchronous_mode_strict=true');
    await probed.expectOutage(
      /not confirmed by a synchronous standby|commits are blocked/,
      () => Promise.all(replicas.map((node) => node.stop('kornak'))),
      async () => {
        const waiting = "usename = 'kornak_probe' AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock')";
        expect(Number(await primary.sql(`SELECT count(*) FROM pg_stat_activity WHERE ${waiting}`))).toBeLessThan(2);
        await Promise.all(replicas.map((node) => node.start('kornak')));
      },
    );
  });
});
