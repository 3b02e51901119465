// Moves Debian's unused cluster away from a data directory that a member needs.
import { readFile, rename, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { DYNAMIC_FILE } from '../../postgres/access/conf/shared-config-file.ts';
import type { Deadline } from '../../system/deadline.ts';
import { exists, removeFile, replaceFile, syncDirectory } from '../../system/write-file.ts';
import { stockClusterUnit } from '../observe/stock-services.ts';
import { KEPT } from '../plan/adopt-steps.ts';
import { defineCall } from '../remote/call.ts';
import { asPostgres, runCommand } from '../remote/on-host.ts';
import { SERVICES } from '../remote/services.ts';
import { PATHS } from '../render/layout.ts';
import { disableStockScript } from './host-actions.ts';
import type { StepRunner } from './step-runner.ts';

interface StockCluster {
  readonly dataDir: string;
  readonly version: number;
  readonly stopCommand: string;
}

/** On a new node, the package's empty cluster is where the clone must go. `stopCommand` fails if it is in use. */
export const MOVE_STOCK_CLUSTER = defineCall({
  name: "move Debian's unused cluster",
  changes: true,
  async run({ dataDir, version, stopCommand }: StockCluster, { deadline }) {
    const dir = `/etc/postgresql/${version}/main`;
    if (!(await exists(`${dir}/postgresql.conf`)) || !(await exists(`${dir}/start.conf`))) return;
    if ((await exists(PATHS.adoption)) || (await exists(`${dataDir}/${DYNAMIC_FILE}`)))
      throw new Error("it holds a member's data");
    await runCommand(stopCommand, deadline);
    await unregister(`${version}/main`, deadline);
    await asPostgres(() => rename(dataDir, dataDir + KEPT).then(() => syncDirectory(dirname(dataDir))));
  },
});

export function moveStockCluster(runner: StepRunner, dataDir: string): Promise<void> {
  const version = runner.context.fixed['postgresql.version'];
  const stopCommand = disableStockScript(stockClusterUnit(version));
  return runner.call(MOVE_STOCK_CLUSTER, { dataDir, version, stopCommand });
}

/** Debian's tools know a cluster by its postgresql.conf. Without it, pg_dropcluster or a purge cannot delete data. */
export async function unregister(cluster: string, deadline: Deadline): Promise<void> {
  const path = `/etc/postgresql/${cluster}/postgresql.conf`;
  await asPostgres(() => keep(path).then(() => removeFile(path)));
  await runCommand(SERVICES.rereadUnits, deadline);
}

/** Copies the first version of a file. */
export async function keep(path: string): Promise<void> {
  if (!(await exists(path)) || (await exists(path + KEPT))) return;
  const mode = (await stat(path)).mode & 0o777;
  await replaceFile({ path: path + KEPT, mode, owner: undefined }, await readFile(path));
}
