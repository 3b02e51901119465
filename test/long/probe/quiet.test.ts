// What must page nobody, with the default timing of the probe and the alerts.
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { starveCpu } from '../../../lab/faults/cpu-load.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { until } from '../../../src/local/wait.ts';
import { PAGER, ProbedCluster } from './probed-cluster.ts';

const SATURATION_MS = 1000 * Number(process.env['KORNAK_TEST_SATURATION_SECONDS'] ?? 45);

describe.skipIf(installedMissing())('nobody is paged', { timeout: 300_000 + SATURATION_MS }, () => {
  const probed = new ProbedCluster(`proxy: { virtual_ip: 10.0.0.100 }\nalerts: { ${PAGER} }`);
  const fired = () => probed.pages().filter(({ status }) => status === 'firing');

  test('by the installation, although the pager works', async () => {
    await probed.cluster.at('pg1').run('kornakctl alerts test');
    expect(probed.pages().map(({ status }) => status)).toContain('test');
    expect(fired()).toEqual([]);
  });

  test('by saturated cores, while the application writes', async () => {
    const { cluster } = probed;
    const primary = await cluster.primary();
    const url = cluster.url('10.0.0.100', 6432);
    await cluster.sql(url, 'CREATE TABLE orders (id serial)');
    const stop = starveCpu();
    try {
      for (const endMs = performance.now() + SATURATION_MS; performance.now() < endMs; await sleep(2_000))
        await cluster.sql(url, 'INSERT INTO orders DEFAULT VALUES');
    } finally {
      stop();
    }
    await probed.logins(4);
    await until('check finds no problem', () => primary.run('kornakctl check'));
    expect(await cluster.primary()).toBe(primary);
    expect(fired()).toEqual([]);
  });
});
