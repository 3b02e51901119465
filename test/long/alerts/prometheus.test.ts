// The generated files with a real Prometheus, postgres-exporter and Alertmanager, on a cluster that has no channels.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../src/local/network/ports.ts';
import { findProgram, launch } from '../../../src/local/process/launch.ts';
import { run } from '../../../src/local/process/run.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, until } from '../../support/kornak-cluster.ts';
import { HAS_PROMETHEUS, queriesOf, scratchDirectory } from '../../support/prometheus.ts';

const EXPORTER = 'prometheus-postgres-exporter';
const ALERTMANAGER = 'prometheus-alertmanager';
const isInstalled = HAS_PROMETHEUS && [EXPORTER, ALERTMANAGER].every((name) => findProgram(name) !== undefined);

function start(command: readonly string[], port: number, env?: NodeJS.ProcessEnv): void {
  const program = launch({
    command: [...command, `--web.listen-address=127.0.0.1:${port}`],
    env,
    orphanSignal: 'KILL',
  });
  onTestFinished(async () => {
    program.signal('SIGKILL');
    await program.ended;
  });
}

test.skipIf(!isInstalled)('every dashboard query returns data, and a total outage reaches Alertmanager', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
  const { leader } = await startPair(cluster);
  const dir = scratchDirectory();
  const [port = 0, exporterPort = 0, managerPort = 0] = await freePorts(3);
  const generate = [
    'monitoring',
    'generate',
    dir,
    '--exporter-port',
    String(exporterPort),
    '--alertmanager',
    `127.0.0.1:${managerPort}`,
  ];
  const file = join(dir, 'prometheus.yml');
  writeFileSync(file, '# my own\n');
  expect(await cluster.ctl(...generate)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('KN0511') as string,
  });
  expect(await cluster.ctl(...generate, '--force')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('alerts.enabled=true') as string,
  });
  await cluster.ctl(
    'edit-config',
    '--force',
    '-s',
    'kornak.alerts.enabled=true',
    '-s',
    'kornak.alerts.disk_used_percent=100',
  );

  // A rate needs two samples.
  writeFileSync(file, readFileSync(file, 'utf8').replace('scrape_interval: 30s', 'scrape_interval: 5s'));
  writeFileSync(
    join(dir, 'manager.yml'),
    JSON.stringify({ route: { receiver: 'none' }, receivers: [{ name: 'none' }] }),
  );
  start(
    [ALERTMANAGER, `--config.file=${dir}/manager.yml`, `--storage.path=${dir}/manager`, '--cluster.listen-address='],
    managerPort,
  );
  start([EXPORTER], exporterPort, {
    DATA_SOURCE_NAME: `postgresql://postgres:${PASSWORDS.superuser}@127.0.0.1:${leader.port}/postgres?sslmode=disable`,
  });
  start(['prometheus', `--config.file=${file}`, `--storage.tsdb.path=${dir}/tsdb`], port);
  const query = async (expr: string): Promise<readonly { value: [number, string] }[]> => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(expr)}`);
    const body = (await response.json()) as { data?: { result: { value: [number, string] }[] }; error?: string };
    if (body.data === undefined) throw new Error(body.error);
    return body.data.result;
  };
  const queries = ['cluster', 'postgresql'].flatMap((name) =>
    queriesOf(readFileSync(join(dir, 'dashboards', `kornak-${name}.json`), 'utf8'), 'demo'),
  );
  expect(queries.length).toBeGreaterThan(20);
  for (const expr of queries)
    await until(expr, async () => (await query(expr)).some(({ value }) => Number.isFinite(Number(value[1]))), 45_000);
  expect(await query('ALERTS{alertstate="firing"}')).toEqual([]);
  const { stderr } = await run(['promtool', 'check', 'metrics'], { input: (await leader.api('/metrics')).text });
  expect(stderr.split('\n').filter((line) => line !== '' && !line.startsWith('patroni_xlog_'))).toEqual([]);

  await Promise.all(cluster.members.map((member) => member.killNode()));
  await until(
    'Alertmanager has the alert',
    async () =>
      (await (await fetch(`http://127.0.0.1:${managerPort}/api/v2/alerts`)).text()).includes('KornakNoPrimary'),
    60_000,
  );
});
