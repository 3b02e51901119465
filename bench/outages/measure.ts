// Measures how long the README's cluster takes no writes when its primary goes, beside another release and Patroni. One cluster runs at a time.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { DEFAULT_TIMINGS } from '../../lab/installed/patroni.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { secondsText } from '../summary.ts';
import { traceText } from '../trace.ts';
import { type Circumstances, type Moment, observeOutage, OUTAGES } from './once.ts';
import { openShop, type Subject } from './shop.ts';
import { type OutageResult, outageTables, TITLES } from './tables.ts';

interface OutageOrder {
  readonly products: readonly ProductName[];
  /** The power cuts. There are half as many of each other outage, and of cuts with etcd's leader. */
  readonly runs: number;
  readonly peerRuns: number;
  /** Ids of the outages; empty: all. */
  readonly only: readonly string[];
  readonly baseline: string | undefined;
  /** Adds a cluster without a backup repository. */
  readonly addsPlain: boolean;
  readonly traceDir: string;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

type Round = readonly [keyof typeof OUTAGES, Moment, Circumstances['etcdLeaderOn']?];

interface Schedule {
  readonly subject: Subject;
  readonly rounds: readonly Round[];
}

export async function measureOutages(order: OutageOrder): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(`cannot run the installed cluster: ${missing}`);
  await mkdir(order.traceDir, { recursive: true });
  const results: OutageResult[] = [];
  for (const { subject, rounds: all } of schedulesOf(order)) {
    const rounds = all.filter(([id]) => order.only.length === 0 || order.only.includes(id));
    if (rounds.length > 0) results.push(...(await measure(order, { subject, rounds })));
  }
  for (const line of outageTables(results)) order.say(line);
}

function repeated(times: number, ...rounds: readonly Round[]): readonly Round[] {
  return Array.from({ length: Math.ceil(times) }, () => rounds).flat();
}

function schedulesOf({ products, runs, peerRuns, baseline, addsPlain }: OutageOrder): readonly Schedule[] {
  const cuts = repeated(runs / 2, ['power', 'settled'], ['power', 'recovered']);
  const doubleCuts = repeated(runs / 2, ['power', 'recovered', 'leader']);
  const planned = repeated(runs / 2, ['switchover', 'recovered']);
  const kills = repeated(runs / 2, ['killed', 'recovered']);
  const schedules: Schedule[] = [];
  if (baseline !== undefined)
    schedules.push({
      subject: { title: TITLES.baseline, hasBucket: true, checkout: baseline },
      rounds: [...planned, ...cuts, ...doubleCuts],
    });
  if (products.includes('kornak'))
    schedules.push({
      subject: { title: TITLES.own, hasBucket: true },
      rounds: [...planned, ...cuts, ...doubleCuts, ...kills],
    });
  if (addsPlain)
    schedules.push({
      subject: { title: TITLES.plain, hasBucket: false },
      rounds: repeated(runs / 2, ['power', 'recovered']),
    });
  // Patroni takes no backups, and does not move etcd's leader.
  if (products.includes('patroni'))
    schedules.push({
      subject: { title: TITLES.peer, hasBucket: false, patroni: DEFAULT_TIMINGS },
      rounds: [
        ...repeated(peerRuns, ['power', 'recovered', 'replica'], ['power', 'recovered', 'leader']),
        ...repeated(peerRuns, ['killed', 'recovered']),
      ],
    });
  return schedules;
}

async function measure(
  { traceDir, journal, say }: OutageOrder,
  { subject, rounds }: Schedule,
): Promise<readonly OutageResult[]> {
  const { title, patroni } = subject;
  const cycleMs = (patroni?.loop_wait ?? 1) * 1_000;
  const shop = await openShop(subject);
  try {
    const results: OutageResult[] = [];
    for (const [outage, moment, etcdLeaderOn] of rounds) {
      const { logs, ...run } = await observeOutage(shop, OUTAGES[outage], { moment, etcdLeaderOn }, cycleMs);
      await writeFile(join(traceDir, `outages-${outage}-${Date.now()}.log`), traceText(logs));
      const result = { ...run, subject: title, outage, moment };
      results.push(result);
      journal.add('outages', patroni ? PRODUCTS.patroni : PRODUCTS.kornak, result);
      const waits = run.tallies.map(({ waitMs }) => secondsText(waitMs)).join(', ');
      say(`${title}: ${OUTAGES[outage].title}, ${moment}${run.hadEtcdLeader ? ", with etcd's leader" : ''}: ${waits}`);
    }
    shop.lab.stopClients();
    const writers = shop.buyers.flatMap((each) => each.writers);
    const lost = await shop.lab.lost(writers);
    if (lost.length > 0) throw new Error(`${title} lost ${lost.length} acknowledged rows`);
    say(`${title} lost none of ${writers.flatMap(({ acknowledged }) => acknowledged).length} acknowledged rows.`);
    return results;
  } finally {
    await shop.lab.remove();
  }
}
