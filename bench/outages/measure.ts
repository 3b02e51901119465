// Measures how long the README's cluster takes no writes when its primary goes, beside another release and Patroni. One cluster runs at a time.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { DEFAULT_TIMINGS } from '../../lab/installed/patroni.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { secondsText } from '../summary.ts';
import { traceText } from '../trace.ts';
import { observeOutage, OUTAGES } from './once.ts';
import { openShop, type Subject } from './shop.ts';
import { type OutageResult, outageTables, TITLES } from './tables.ts';

interface OutageOrder {
  readonly products: readonly ProductName[];
  /** How often each outage is caused. There are half as many cuts with etcd's leader. */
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

type OutageId = keyof typeof OUTAGES;

interface Schedule {
  readonly subject: Subject;
  readonly rounds: readonly OutageId[];
}

export async function measureOutages(order: OutageOrder): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(`cannot run the installed cluster: ${missing}`);
  await mkdir(order.traceDir, { recursive: true });
  const results: OutageResult[] = [];
  const schedules = schedulesOf(order);
  for (const { subject, rounds: all } of order.baseline === undefined ? schedules : thereAndBack(schedules)) {
    const rounds = all.filter((id) => order.only.length === 0 || order.only.includes(id));
    if (rounds.length > 0) results.push(...(await measure(order, { subject, rounds })));
  }
  for (const line of outageTables(results)) order.say(line);
}

/** Half of the outages, then the other half in reverse order, so that a machine that slows down favors no build. */
function thereAndBack(schedules: readonly Schedule[]): readonly Schedule[] {
  const half = ({ subject, rounds }: Schedule, parity: number): Schedule => ({
    subject,
    rounds: rounds.filter((_, index) => index % 2 === parity),
  });
  const back = schedules.map((each) => half(each, 1)).toReversed();
  return [
    ...schedules.map((each) => half(each, 0)),
    ...back.map(({ subject, rounds }) => ({ subject, rounds: rounds.toReversed() })),
  ];
}

function schedule(subject: Subject, counts: Partial<Record<OutageId, number>>): Schedule {
  const ids = Object.keys(counts) as OutageId[];
  return { subject, rounds: ids.flatMap((id) => Array.from({ length: Math.ceil(counts[id] ?? 0) }, () => id)) };
}

function schedulesOf({ products, runs, peerRuns, baseline, addsPlain }: OutageOrder): readonly Schedule[] {
  const compared = { switchover: runs, killed: runs, power: runs };
  // Patroni takes no backups, and most of its outages are long.
  const peer = { title: TITLES.peer, hasBucket: false, patroni: DEFAULT_TIMINGS };
  return [
    baseline !== undefined && schedule({ title: TITLES.baseline, hasBucket: true, checkout: baseline }, compared),
    products.includes('kornak') &&
      schedule({ title: TITLES.own, hasBucket: true }, { ...compared, 'power-etcd': runs / 2 }),
    addsPlain && schedule({ title: TITLES.plain, hasBucket: false }, { power: runs / 2 }),
    products.includes('patroni') &&
      schedule(peer, { switchover: runs, killed: peerRuns, power: peerRuns, 'power-etcd': peerRuns }),
  ].filter((each) => each !== false);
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
    for (const outage of rounds) {
      const { logs, ...run } = await observeOutage(shop, OUTAGES[outage], cycleMs);
      await writeFile(join(traceDir, `outages-${outage}-${Date.now()}.log`), traceText(logs));
      const result = { ...run, subject: title, outage };
      results.push(result);
      journal.add('outages', patroni ? PRODUCTS.patroni : PRODUCTS.kornak, result);
      const waits = run.tallies.map(({ waitMs }) => secondsText(waitMs)).join(', ');
      say(`${title}: ${OUTAGES[outage].title}: ${waits}`);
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
