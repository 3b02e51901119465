// Measures and traces the loss of each machine of the installed cluster, with Kornak or with Patroni in its place.
import { DriverLab } from '../../lab/drivers/driver-lab.ts';
import { installedDrivers } from '../../lab/drivers/install.ts';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { DEFAULT_TIMINGS, type PatroniTimings } from '../../lab/installed/patroni.ts';
import { LargeCluster } from '../../lab/large/large-cluster.ts';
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
  /** Uses the large cluster, with this much WAL since the checkpoint. */
  readonly walMB: number | undefined;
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
  { title: 'Patroni, default timings', patroni: DEFAULT_TIMINGS },
  { title: 'Patroni, lowest timings', patroni: { ttl: 20, loop_wait: 1, retry_timeout: 3 } },
];

const VERSIONS = `for line in 'haproxy -v' 'pgbouncer -V' 'etcd --version'; do $line | sed -n 1p | cut -d' ' -f1-3; done`;

export async function measurePowerLoss(order: PowerOrder): Promise<void> {
  const missing = installedMissing();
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
  const { only, walMB = 0, journal, say } = order;
  const [product, runs] = patroni ? [PRODUCTS.patroni, order.peerRuns] : [PRODUCTS.kornak, order.runs];
  const losses = LOSSES.filter(({ id }) => only.length === 0 || only.includes(id));
  const large = walMB === 0 ? undefined : await LargeCluster.create(walMB, patroni);
  const lab = large?.lab ?? (await DriverLab.create({ patroni }));
  const results: Result[] = [];
  try {
    const programs = await lab.cluster.at('pg1').run(VERSIONS);
    say(programs);
    for (const loss of Array.from({ length: runs }, () => losses).flat()) {
      await large?.prepare(walMB);
      const run = await losePower(lab, loss, (patroni?.loop_wait ?? 1) * 1_000, large);
      const row = `${title}: ${loss.title}`;
      results.push({ ...run, row });
      journal.add('power', product, { ...run, ...patroni, programs, loss: loss.id });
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
