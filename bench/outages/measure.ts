// Measures how long the README's cluster takes no writes when a node fails, beside another release and Patroni.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { kornakAt, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal, Measured } from '../journal.ts';
import { secondsText } from '../summary.ts';
import { traceText } from '../trace.ts';
import { OUTAGES } from './events.ts';
import { measureLatencies } from './latency.ts';
import { observeOutage } from './once.ts';
import { type Block, type Round, scheduleOf, type Wanted } from './schedule.ts';
import { OpenShop, type Subject } from './shop.ts';
import { outageTables } from './tables.ts';

interface OutageOrder extends Wanted {
  readonly traceDir: string;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** After so many failures, the rest of a block is left out. */
const FAILURES_MAX = 3;

export async function measureOutages(order: OutageOrder): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(`cannot run the installed cluster: ${missing}`);
  await mkdir(order.traceDir, { recursive: true });
  const failures: string[] = [];
  for (const blocks of scheduleOf(order))
    failures.push(...(await Promise.all(blocks.map((block) => measureBlock(order, block)))).flat());
  for (const line of outageTables(order.journal.entries)) order.say(line);
  if (failures.length > 0) throw new Error(['These failed, and are not in the tables:', ...failures].join('\n'));
  order.say('\nNo acknowledged row was lost.');
}

/** Returns the failures. The events after a failure get a new cluster. */
async function measureBlock(order: OutageOrder, block: Block): Promise<readonly string[]> {
  const { subject, hasVolumes } = block;
  const left = [...block.rounds];
  const failures: string[] = [];
  while (left.length > 0 && failures.length < FAILURES_MAX) {
    let round: Round | undefined;
    let shop: OpenShop | undefined;
    try {
      const startMs = performance.now();
      shop = await OpenShop.create(subject, hasVolumes);
      order.say(`${subject.title}: a new cluster ${took(startMs)}`);
      while ((round = left.shift()) !== undefined) await measureRound(order, subject, shop, round);
      const rows = shop.writers.flatMap(({ acknowledged }) => acknowledged).length;
      order.say(`${subject.title} lost none of ${rows} acknowledged rows.`);
    } catch (error) {
      const failure = `${subject.title}: ${round ?? 'a new cluster'}: ${String(error)}`;
      failures.push(failure);
      order.journal.add('outage-failure', productOf(subject), { subject: subject.title, failure });
      order.say(`FAILED: ${failure}`);
    }
    await shop?.lab.remove().catch((error: unknown) => failures.push(`removing a cluster: ${String(error)}`));
  }
  return left.length === 0 ? failures : [...failures, `${subject.title}: not run: ${left.join(', ')}`];
}

async function measureRound(order: OutageOrder, subject: Subject, shop: OpenShop, round: Round): Promise<void> {
  const { traceDir, journal, say } = order;
  const { title } = subject;
  const startMs = performance.now();
  if (round === 'latency') {
    for (const latency of await measureLatencies(shop))
      journal.add('commit-latency', productOf(subject), { ...latency, subject: title });
    return say(`${title}: the latency of commits ${took(startMs)}`);
  }
  const file = join(traceDir, `outages-${title.replaceAll(' ', '-')}-${round}-${Date.now()}.log`);
  const run = await observeOutage(shop, OUTAGES[round], (logs) => writeFile(file, traceText(logs)));
  journal.add('outages', productOf(subject), { ...run, subject: title, outage: round });
  const waits = run.tallies.map(({ waitMs }) => secondsText(waitMs)).join(', ');
  const back =
    run.back === undefined ? '' : `; back after ${secondsText(run.back.synchronousMs ?? run.back.streamsMs)}`;
  say(`${title}: ${OUTAGES[round].title}: ${waits}${back} ${took(startMs)}`);
}

function productOf({ patroni, checkout }: Subject): Measured {
  if (patroni !== undefined) return PRODUCTS.patroni;
  return checkout === undefined ? PRODUCTS.kornak : kornakAt(checkout);
}

function took(startMs: number): string {
  return `(took ${Math.round((performance.now() - startMs) / 1_000)} s)`;
}
