// Faults that leave every member healthy and the application without a way to log in. The probe has its default timing.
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
});
