// The charts, the client addresses and Grafana's queries, on the cluster that setup installs.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { BACKUP_STATUS } from '../../../src/features/repository/status.ts';
import type { Sample } from '../../../src/features/history/model.ts';
import { SESSION_LIST } from '../../../src/features/monitor/sessions/sessions.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { until } from '../../support/kornak-cluster.ts';
import { HAS_PROMETHEUS, queriesOf } from '../../support/prometheus.ts';

describe.skipIf(installedMissing() ?? !(HAS_PROMETHEUS && HAS_PGBACKREST))('the installed cluster', () => {
  let cluster: InstalledCluster;

  beforeAll(async () => {
    cluster = await InstalledCluster.create(
      'alerts: { enabled: true }\nbackup: { prefer_replica: false, repository: { path: /var/lib/postgresql/backups } }',
    );
  });
  afterAll(() => cluster?.remove());

  function startOnApp(...command: readonly string[]): void {
    const program = launch({
      command: [...cluster.app.launchPrefix, ...command],
      env: { PGPASSWORD: cluster.password },
      orphanSignal: 'KILL',
    });
    onTestFinished(async () => {
      program.signal('SIGKILL');
      await program.ended;
    });
  }

  async function get(url: string, config = ''): Promise<unknown> {
    const curl = ['curl', '-sS', '--max-time', '20', '--noproxy', '*', '--cacert', cluster.caFile, '--config', '-'];
    return JSON.parse((await cluster.onApp([...curl, url], { input: config })).stdout);
  }

  function feature({ address }: InstalledNode, path: string): Promise<unknown> {
    const password = readFileSync(join(cluster.dir, 'shop.secrets/restapi.password'), 'utf8').trim();
    return get(`https://${address}:8008/kornak/${path}`, `user = "kornak:${password}"`);
  }

  test("sessions show the client's address behind each host's PgBouncer", async () => {
    for (const { name, address } of cluster.nodes)
      startOnApp('psql', `${cluster.url(address, 6432)}&application_name=${name}`, '-c', 'SELECT pg_sleep(60)');
    const primary = await cluster.primary();
    const rows = await until(
      'all three clients are known',
      async () => {
        const known = SESSION_LIST.parse(await feature(primary, 'monitor/sessions')).rows.filter(
          (row) => row.user === 'shop' && row.pool_client,
        );
        return known.length === 3 ? known : undefined;
      },
      45_000,
    );
    for (const row of rows) expect(row.pool_client).toEqual({ address: '10.0.0.5', router: row.application });
    expect(await cluster.at('pg3').run('kornakctl sessions')).toContain('10.0.0.5 via pg2');
  });

  test("the charts have the probe's commits, the wait for the standby, and the machines", async () => {
    const primary = await cluster.primary();
    await primary.sql('CREATE TABLE orders (id int)');
    const samples = await until(
      'both latencies are sampled',
      async () => {
        await primary.sql('INSERT INTO orders VALUES (1)');
        const found = (await feature(primary, 'dashboard/history')) as readonly Sample[];
        const lines = new Set(found.flatMap(({ commitMs = {} }) => Object.keys(commitMs)));
        return lines.has('Commit') && lines.size > 1 ? found : undefined;
      },
      45_000,
    );
    for (const field of ['cpuPercent', 'memoryPercent'] as const)
      expect(
        samples.some((sample) => (sample[field]?.[primary.name] ?? 0) > 0),
        field,
      ).toBe(true);
  });

  test('every Grafana query for backups, proxies and the probe returns data', async () => {
    const primary = await cluster.primary();
    const dir = join(cluster.dir, 'monitoring');
    await primary.run(`kornakctl monitoring generate monitoring --no-exporter --ca-file ${cluster.caFile}`);
    startOnApp(
      'prometheus',
      `--config.file=${dir}/prometheus.yml`,
      `--storage.tsdb.path=${dir}/tsdb`,
      '--web.listen-address=127.0.0.1:9090',
    );
    await until(
      'the first backup is complete',
      async () => BACKUP_STATUS.parse(await feature(primary, 'backup/status')).last_backup !== null,
      120_000,
    );
    await primary.run(`kornakctl backup drill --member ${primary.name}`);
    for (const name of ['clients', 'backups'])
      for (const expr of queriesOf(readFileSync(join(dir, `dashboards/kornak-${name}.json`), 'utf8'), 'shop')) {
        const url = `http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(expr)}`;
        await until(expr, async () => /"value":\[[\d.]+,"\d/.test(JSON.stringify(await get(url))), 45_000);
      }
  });
});
