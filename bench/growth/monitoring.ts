// How long the commands that watch a cluster take with many databases, on the cluster that setup installs.
import { InstalledCluster, installedMissing } from '../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import type { CheckResult } from '../../src/features/alerts/cli/check-result.ts';
import type { DoctorReport } from '../../src/features/monitor/doctor/report.ts';
import { until } from '../../src/local/wait.ts';
import { type GrowthParts, record, type Trial } from './trial.ts';

const TARGET_MS = 10_000;
const REPLAY_MS = 300_000;
const BEHIND = 'select count(*) from pg_stat_replication where pg_current_wal_lsn() - replay_lsn > 1e6';

export const MONITORING_PARTS: GrowthParts = {
  databases: { unit: 'databases', sizes: [30, 300], measure: measureMonitoring },
};

async function measureMonitoring(trial: Trial): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(missing);
  const cluster = await InstalledCluster.create();
  try {
    const primary = await cluster.healthy();
    await createDatabases(primary, trial.size);
    for (let run = 0; run < trial.runs; run += 1)
      for (const [step, ask] of Object.entries(questions(cluster, primary))) {
        const startMs = performance.now();
        const omissions = await ask();
        record(trial, step, { tookMs: performance.now() - startMs, targetMs: TARGET_MS, omissions: omissions.length });
        trial.say(`  left out: ${omissions.join('; ') || 'nothing'}`);
      }
  } finally {
    await cluster.remove();
  }
}

/** Each has an unlogged table with a row, and about 400 relations of the catalog. */
async function createDatabases(primary: InstalledNode, count: number): Promise<void> {
  await primary.sql('create unlogged table carts as select 1', 'template1');
  for (let number = 1; number <= count; number += 1) await primary.sql(`create database tenant${number} owner shop`);
  await until('the replicas have caught up', async () => (await primary.sql(BEHIND)) === '0', REPLAY_MS);
}

/** Each resolves with what its answer says was left out, and rejects without an answer. */
function questions(cluster: InstalledCluster, node: InstalledNode): Record<string, () => Promise<readonly string[]>> {
  const json = async (command: string): Promise<unknown> =>
    JSON.parse((await node.try(`kornakctl ${command} --json`)).stdout);
  return {
    doctor: async () => ((await json('doctor')) as DoctorReport).skipped.map(({ subject }) => subject),
    check: async () => ((await json('check')) as CheckResult).skipped ?? [],
    metrics: () => cluster.api(node, '/metrics').then(() => []),
    probe: () => node.run('kornakctl probe').then(() => []),
    'switchover plan': async () =>
      (await node.run('kornakctl switchover --dry-run --force 2>&1')).match(/could not look.*/g) ?? [],
  };
}
