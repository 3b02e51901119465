// How long a major upgrade stops two synchronous members that have many files.
import { type Cluster, prepareCluster } from '../../lab/cluster/cluster.ts';
import { addEmptySegments, featureHostPeakMb } from '../../lab/cluster/many-files.ts';
import { binDir } from '../bin-dir.ts';
import { type GrowthParts, record, type Trial } from './trial.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { runChecked } from '../../src/local/process/run.ts';

const TO = 17;

interface Outcome {
  readonly stopped_ms: number;
  readonly pg_upgrade_ms: number;
  readonly members: readonly { readonly action: string }[];
}

export const UPGRADE_PARTS: GrowthParts = {
  upgrade: { unit: 'files', sizes: [100_000, 300_000, 1_000_000], measure: measureUpgrades },
};

async function measureUpgrades(trial: Trial): Promise<void> {
  for (let run = 0; run < trial.runs; run += 1) {
    const cluster = await prepareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true } });
    try {
      await upgradeOnce(trial, cluster);
    } finally {
      await cluster.stop();
    }
  }
}

async function upgradeOnce(trial: Trial, cluster: Cluster): Promise<void> {
  cluster.startAll();
  const leader = await cluster.streaming();
  await cluster.synchronous();
  await addEmptySegments(cluster, trial.size);
  const upgrade = async (flag: string): Promise<unknown> => {
    const command = KORNAK.ctl(leader.file, 'upgrade', flag, '--json', '--to', `${TO}`, '--bin-dir', binDir(TO));
    return JSON.parse(await runChecked(command, { timeoutMs: 1_800_000 }));
  };
  const { plan } = (await upgrade('--rehearse')) as { plan: { expected_wait_ms: number } };
  const { result } = (await upgrade('--force')) as { result: Outcome };
  if (!result.members.some(({ action }) => action === 'link')) throw new Error('the replica was not linked');
  record(trial, 'stop', {
    stoppedMs: result.stopped_ms,
    pgUpgradeMs: result.pg_upgrade_ms,
    targetMs: 2 * result.pg_upgrade_ms + 3_000,
    estimateMs: plan.expected_wait_ms,
    timesEstimate: result.stopped_ms / plan.expected_wait_ms,
    hostPeakMb: Math.max(...cluster.members.map(featureHostPeakMb)),
  });
}
