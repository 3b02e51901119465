// Measures and traces the loss of each machine of the installed cluster, with Kornak or with Patroni in its place.
import { DriverLab } from '../../lab/drivers/driver-lab.ts';
import { driversMissing, installedDrivers } from '../../lab/drivers/install.ts';
import { installedMissing } from '../../lab/installed/cluster.ts';
import type { PatroniTimings } from '../../lab/installed/patroni.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { table } from '../report/markdown.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';
import { LOSSES } from './losses.ts';
import { CLIENT_TITLES, losePower, type PowerRun } from './once.ts';
import { PHASES } from './trace.ts';

interface PowerOrder {
  readonly products: readonly ProductName[];
  readonly runs: number;
  readonly peerRuns: number;
  /** Patroni mostly waits for its leases, so its clusters can share the machine. */
  readonly isPeerAtOnce: boolean;
  /** Ids of the losses; empty: all. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Subject {
  readonly title: string;
  readonly patroni?: PatroniTimings;
}

interface Result extends PowerRun {
  readonly row: string;
}

const PEERS: readonly Subject[] = [
  { title: 'Patroni, default timings', patroni: { ttl: 30, loop_wait: 10, retry_timeout: 10 } },
  { title: 'Patroni, lowest timings', patroni: { ttl: 20, loop_wait: 1, retry_timeout: 3 } },
];

export async function measurePowerLoss(order: PowerOrder): Promise<void> {
  const missing = installedMissing() ?? driversMissing();
  if (missing !== undefined) throw new Error(`cannot run the drivers: ${missing}`);
  await installedDrivers();
  const results = order.products.includes('kornak') ? await measure(order, { title: 'Kornak' }) : [];
  const peers = order.products.includes('patroni') ? PEERS : [];
  for (const group of order.isPeerAtOnce ? [peers] : peers.map((peer) => [peer]))
    results.push(...(await Promise.all(group.map((peer) => measure(order, peer)))).flat());
  for (const line of tables(results)) order.say(line);
  if (results.some(({ lost }) => lost > 0)) throw new Error('acknowledged rows were lost');
}

async function measure(order: PowerOrder, { title, patroni }: Subject): Promise<Result[]> {
  const { only, journal, say } = order;
  const [product, runs] = patroni ? [PRODUCTS.patroni, order.peerRuns] : [PRODUCTS.kornak, order.runs];
  const losses = LOSSES.filter(({ id }) => only.length === 0 || only.includes(id));
  const lab = await DriverLab.create(patroni);
  const results: Result[] = [];
  try {
    for (const loss of Array.from({ length: runs }, () => losses).flat()) {
      const run = await losePower(lab, loss, (patroni?.loop_wait ?? 1) * 1_000);
      const row = `${title}: ${loss.title}`;
      results.push({ ...run, row });
      journal.add('power', product, { ...run, ...patroni, loss: loss.id });
      say(`${row}: ${run.outagesMs.map(secondsText).join(', ')}`);
    }
    return results;
  } finally {
    await lab.remove();
  }
}

function tables(results: readonly Result[]): readonly string[] {
  const rows = (cells: (runs: readonly Result[]) => readonly string[]): string[][] =>
    [...new Set(results.map(({ row }) => row))].map((row) =>
      [row].concat(cells(results.filter((each) => each.row === row))),
    );
  return [
    '',
    ...table(['Machine lost', ...CLIENT_TITLES, 'Lost'], rows(outageCells)),
    '',
    ...table(['Median, in ms after the fault', ...PHASES], rows(phaseCells)),
  ];
}

function outageCells(runs: readonly Result[]): readonly string[] {
  const total = (field: 'lost' | 'acknowledged'): number => runs.reduce((sum, run) => sum + run[field], 0);
  const outages = CLIENT_TITLES.map((_, index) => summarise(runs.flatMap(({ outagesMs }) => outagesMs[index] ?? [])));
  return [...outages.map(summaryToText), `${total('lost')} of ${total('acknowledged')}`];
}

function phaseCells(runs: readonly Result[]): readonly string[] {
  return PHASES.map((phase) => {
    const { n, median } = summarise(runs.flatMap(({ trace }) => trace[phase] ?? []));
    return n === 0 ? '' : median.toFixed(0);
  });
}
