import { describe, expect, test } from 'vitest';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import type { ProbeRun } from '../../../src/features/probe/status.ts';
import { until } from '../../../src/local/wait.ts';
import { ProbedCluster, WITHIN_MS } from './probed-cluster.ts';

describe.skipIf(installedMissing())('the probe of an installed cluster', { timeout: 300_000 }, () => {
  const probed = new ProbedCluster(
    'probe: { interval: 1, timeout: 3 }\nbackup: { repository: { path: /run/lab/backups } }',
  );

  test('commits only after others have written', async () => {
    const primary = await probed.cluster.primary();
    const written = (): Promise<string> => primary.sql('SELECT written_at FROM kornak_probe.heartbeat', 'kornak_probe');
    // Autovacuum may still analyze the new catalogs.
    const idle = await until('the probe stays idle after a checkpoint', async () => {
      const before = await written();
      await primary.sql('CHECKPOINT; SELECT pg_switch_wal()');
      await probed.logins(9);
      return (await written()) === before && before;
    });
    await primary.sql('CREATE TABLE orders ()');
    await until('the probe has committed', async () => (await written()) > idle);
    expect(await probed.metric(await probed.prober(), 'kornak_probe_write_available')).toBe(1);
  });

  test('has a role that cannot read its password or create anything', async () => {
    const primary = await probed.cluster.primary();
    for (const statement of ['TABLE kornak_probe.login', 'CREATE TABLE kornak_probe.t ()', 'CREATE ROLE r'])
      await expect(primary.sql(`SET ROLE kornak_probe; ${statement}`, 'kornak_probe')).rejects.toThrow(
        'permission denied',
      );
  });

  test('creates its database and its role again', async () => {
    const primary = await probed.cluster.primary();
    await primary.sql('DROP DATABASE kornak_probe WITH (FORCE); DROP ROLE kornak_probe');
    const hasRow = async () =>
      (await primary.sql('SELECT count(*) FROM kornak_probe.heartbeat', 'kornak_probe')) === '1';
    await until('the probe commits again', hasRow, WITHIN_MS);
    expect((await probed.allWork()).history?.outages).toEqual([]);
  });

  test('ends a restore, which repairs the roles and reports the endpoint that fails', async () => {
    const { cluster } = probed;
    const primary = await cluster.primary();
    await primary.run('install -d -o postgres -g postgres /run/lab/backups');
    await until('a backup succeeds', () => primary.run('kornakctl backup create'), WITHIN_MS);
    await primary.sql(`ALTER ROLE kornak_pgbouncer PASSWORD 'earlier'; ALTER ROLE kornak_probe PASSWORD 'earlier';
      ALTER ROLE shop PASSWORD 'earlier'; CREATE USER colleague`);
    await primary.sql("SELECT pg_create_restore_point('target')");
    await primary.sql(`ALTER ROLE shop PASSWORD '${cluster.password}'; DROP USER colleague`);
    await primary.run('kornakctl probe --repair');
    await cluster.at('pg3').stop('kornak-pgbouncer');
    const output = await primary.run('kornakctl restore --to-name target --force');
    expect(output).toContain('reset the login of role kornak_pgbouncer');
    expect(output).toContain('"colleague" was dropped or renamed');
    expect(output).toMatch(/8 of 9 endpoints work, and a commit took/);
    expect(output).toMatch(new RegExp(`KN0594.*${cluster.at('pg3').address}:6432`));
    expect(await cluster.sql(cluster.url(cluster.at('pg1').address, 6432), 'SELECT 1')).toBe('1');
    await cluster.at('pg3').start('kornak-pgbouncer');
  });

  test("records the loss of the primary's machine, and names it", async () => {
    const primary = await probed.cluster.healthy();
    const prober = await probed.prober();
    await probed.allWork();
    const cutAt = new Date().toISOString();
    await primary.cut();
    const { endpoints, history } = await probed.statusWhen(
      'only that host fails',
      (status) =>
        (status.history?.outages.at(-1)?.ended_at ?? '') > cutAt &&
        status.endpoints.length > 0 &&
        status.endpoints.every(({ host, state }) => (state === 'failing') === (host === primary.name)),
    );
    expect(endpoints.flatMap(({ failure }) => failure?.hop ?? [])).toEqual(['network', 'network', 'network']);
    expect(history?.outages.at(-1)?.planned).toBeUndefined();
    const { code, stdout } = await prober.try('kornakctl probe --json');
    expect((JSON.parse(stdout) as ProbeRun).endpoints.filter(({ state }) => state === 'ok')).toHaveLength(6);
    expect(code).toBe(1);
  });
});
