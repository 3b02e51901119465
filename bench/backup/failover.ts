// Compares the failover after a node has died with a working repository and with one that hangs.
import { closeSync, constants, openSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { bootstrapWithBackups, repositoryOf } from '../../lab/backup/repository.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import { type Fault, FAULTS } from '../failover/faults.ts';
import { once } from '../failover/once.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';
import type { BackupOrder } from './order.ts';

const ALLOWED_MS = 1_000;
/** After a timeout, restore_command skips the repository for up to 6 s. That would hide the wait in the next run. */
const SETTLE_MS = 6_000;

/** Replaces the file that every pgBackRest command reads first by a named pipe. Opening it blocks, as on a dead NFS mount. */
function withHangingRepository(fault: Fault, cluster: BenchCluster): Fault {
  const info = `${repositoryOf(cluster)}/archive/${cluster.scope}/archive.info`;
  const [saved, pipe] = [`${cluster.dir}/archive.info`, `${cluster.dir}/pipe`];
  return {
    ...fault,
    settleMs: SETTLE_MS,
    async strike(scene) {
      await runChecked(['sh', '-c', 'mkfifo -m 666 "$3" && ln "$1" "$2" && ln -f "$3" "$1"', 'sh', info, saved, pipe]);
      await fault.strike(scene);
    },
    async repair(scene) {
      await rename(saved, info);
      closeSync(openSync(pipe, constants.O_RDWR));
      await rm(pipe);
      return (await fault.repair?.(scene)) ?? performance.now();
    },
  };
}

/** Returns whether the delay stayed within the allowance. */
export async function measureFailoverDelay({ runs, journal, say }: BackupOrder): Promise<boolean> {
  const fault = FAULTS.find(({ id }) => id === 'node-dies');
  if (fault === undefined) throw new Error('the fault node-dies does not exist');
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', etcdMembers: 1 });
  const faults = { working: fault, hanging: withHangingRepository(fault, cluster) };
  const outages = { working: [] as number[], hanging: [] as number[] };
  try {
    await bootstrapWithBackups(cluster);
    cluster.startAll();
    const first = await cluster.ready();
    await until('the stanza exists', async () => (await first.api('/kornak/backup/backups')).status === 200);
    for (let run = 0; run < runs; run += 1)
      for (const repository of ['working', 'hanging'] as const) {
        const { effectiveOutageMs: outageMs, lost } = await once(cluster, faults[repository]);
        outages[repository].push(outageMs);
        journal.add('backup-failover', PRODUCTS.kornak, { repository, outageMs, lost });
        say(`node dies, ${repository} repository: outage ${secondsText(outageMs)}, ${lost} rows lost`);
      }
  } finally {
    await cluster.stop();
  }
  const [working, hanging] = [summarise(outages.working), summarise(outages.hanging)];
  say(`failover: working repository ${summaryToText(working)}; hanging repository ${summaryToText(hanging)}`);
  return hanging.median - working.median <= ALLOWED_MS;
}
