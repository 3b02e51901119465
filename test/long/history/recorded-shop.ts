// The busy shop, whose history, logs, alerts and visits stay in build/results for a replay.
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { BusyShop, type ShopSize } from '../../../lab/busy-shop/busy-shop.ts';
import { OPERATOR_DIR } from '../../../lab/installed/node.ts';
import type { LoadReport } from '../../../src/features/history/model.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';

const COMMAND_MS = 600_000;

export async function recordedShop(name: string, size: ShopSize, more = '') {
  const results = join(PACKAGE_ROOT, 'build/results', name);
  await rm(results, { recursive: true, force: true });
  await mkdir(results, { recursive: true });
  const shop = await BusyShop.create(size, undefined, more);
  onTestFinished(() => shop.remove(), COMMAND_MS);
  // These hooks run in reverse order.
  onTestFinished(() => saveRecords(shop, results), COMMAND_MS);
  const ctl = async (args: string): Promise<string> =>
    (await shop.cluster.primary()).run(`kornakctl ${args} 2>&1`, '', COMMAND_MS);
  const keep = (file: string, value: unknown): Promise<void> =>
    writeFile(join(results, `${file}.json`), JSON.stringify(value));
  const load = async (file: string, fromMs: number, toMs: number): Promise<LoadReport> => {
    const [since, until] = [fromMs, toMs].map((ms) => new Date(ms).toISOString());
    const command = `kornakctl stats load --json --since ${since} --until ${until}`;
    const report = JSON.parse(await (await shop.cluster.primary()).run(command)) as LoadReport;
    await keep(file, report);
    return report;
  };
  return { shop, ctl, keep, load };
}

async function saveRecords({ cluster }: BusyShop, results: string): Promise<void> {
  await cp(join(cluster.dir, 'pages.log'), join(results, 'pages.jsonl'));
  for (const node of cluster.nodes.filter(({ isOn }) => isOn)) {
    const target = `${OPERATOR_DIR}/records/${node.name}`;
    await node.run(`mkdir -p ${target}; cd /var/lib/postgresql/*/*.kornak; cp -r features/history features/alerts /var/log ${target}
      find .. -maxdepth 3 -name 'postgres*.log' -exec cp {} ${target} ';'`);
  }
  await cp(join(cluster.dir, 'records'), results, { recursive: true });
}
