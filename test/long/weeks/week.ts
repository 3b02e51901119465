// One generated run: one or three healthy weeks, and then outages. The real judge gets each slice, and is judged by what the shop knows.
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';
import { sum } from '../../../src/features/history/series.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { explanationFor } from '../../../src/features/history/trouble/cause.ts';
import type { knownApplications, TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import { DAY, Dice, HOUR, MINUTE, nowAndThen, timeText, WEEK } from './dice.ts';
import { type Neighbor, neighborsOf } from './neighbors.ts';
import { outagesFor, type Planted } from './outages.ts';
import { Server } from './server.ts';
import { Shop, SHOP_USER } from './shop.ts';

/** The modules that are judged. They may be another release's. */
export interface Judge {
  readonly TroubleWatch: typeof TroubleWatch;
  readonly knownApplications: typeof knownApplications;
  readonly poolRefusalsIn: typeof poolRefusalsIn;
  readonly explanationFor: typeof explanationFor;
}

export interface Result {
  readonly setting: string;
  readonly weeks: number;
  readonly warnings: number;
  readonly outages: number;
  /** The promises that the alerts have broken. */
  readonly faults: readonly string[];
}

interface Alert {
  /** The same for each repetition. */
  readonly subject: string;
  readonly text: string;
}

const MONDAY_MS = Date.parse('2026-05-04T00:00:00Z');
const CRITICAL = 'critical';
const HEARD_WITHIN = 3 * MINUTE;
const HARMED_MIN = 3;

class Run {
  now = 0;
  alerts: readonly Alert[] = [];
  readonly server: Server;
  readonly shop: Shop;
  readonly neighbors: readonly Neighbor[];
  readonly #judge: Judge;
  readonly #isFailingOver: (now: number) => boolean;
  #watch: TroubleWatch | undefined;
  #stored: JsonRecord | undefined;
  /** What the router reports for a line of PgBouncer's log, until the leader saves again. */
  readonly #reports = new Map<string, Readonly<Record<string, number>>>();

  readonly #keys: ConstructorParameters<typeof TroubleWatch>[0]['keys'] = {
    get: (key) => this.#stored && { key, value: this.#stored, revision: 1 },
    update: (_, change) => {
      this.#stored = change(this.#stored);
      this.#reports.clear();
      return Promise.resolve();
    },
  };

  constructor(dice: Dice, judge: Judge) {
    this.#judge = judge;
    this.server = new Server(dice);
    this.shop = new Shop(dice);
    this.neighbors = neighborsOf(this.shop, dice);
    this.#isFailingOver = nowAndThen(dice, dice.magnitude(DAY, 4 * WEEK), 1, 4);
  }

  /** Records and judges one slice. */
  async step(mayFailOver: boolean): Promise<void> {
    const { now, server } = this;
    this.now += 1;
    if (this.#isFailingOver(now) && mayFailOver) {
      this.#watch = undefined;
      return server.failOver();
    }
    server.lockedOut = this.shop.outage?.refusal && SHOP_USER;
    for (const actor of [...this.neighbors, this.shop]) actor.act(now, server);
    const { slice, activity } = server.record(MONDAY_MS + now * SLICE_MS, (line) => this.#report(line));
    const watch = (this.#watch ??= new this.#judge.TroubleWatch({
      keys: this.#keys,
      log: { log: () => undefined },
      explain: (_, signs) => Promise.resolve(this.#judge.explanationFor(signs, 'there is no report')),
    }));
    await watch.take(slice, activity);
    this.alerts = alertsOf(watch);
  }

  #report(line: string): Readonly<Record<string, number>> {
    const { poolRefusalsIn, knownApplications } = this.#judge;
    const report = this.#reports.get(line) ?? poolRefusalsIn(line, 'pg1', knownApplications(this.#keys));
    this.#reports.set(line, report);
    return report;
  }
}

function alertsOf({ trouble, silences, breakages }: TroubleWatch): readonly Alert[] {
  if (trouble) return [{ subject: CRITICAL, text: `${trouble.symptom}. ${trouble.cause}` }];
  return [
    ...(breakages ?? []).map(({ user, query, cause }) => ({
      subject: `failures of ${user ?? query}: ${cause.replace(/from \S+/, '')}`,
      text: cause,
    })),
    ...(silences ?? []).map(({ user, clue }) => ({ subject: `silence of ${user}`, text: clue ?? '' })),
  ];
}

export async function runWeeks(seed: number, judge: Judge): Promise<Result> {
  const dice = new Dice(seed);
  const run = new Run(dice, judge);
  const weeks = seed % 10 === 0 ? 3 : 1;
  const { faults, warnings } = await stayHealthy(run, weeks * WEEK + 8 * HOUR);
  let outages = 0;
  for (const outage of outagesFor(run.shop, dice)) {
    for (const end = run.now + dice.integer(HOUR, 3 * HOUR); run.now < end || run.shop.pagesAt(run.now + HOUR) === 0;)
      await run.step(false);
    while (run.shop.pagesAt(run.now - HOUR) === 0 || run.alerts.length > 0) await run.step(false);
    if (!canBeNoticed(outage, run)) continue;
    const start = timeText(run.now);
    const fault = await plant(run, outage);
    outages += 1;
    if (fault !== undefined) faults.push(`${start}: ${outage.name} ${fault}`);
  }
  const setting = [run.shop, ...run.neighbors].map(({ name }) => name).join('; ');
  return { setting, weeks, warnings, outages, faults };
}

/** The limits that the manual states. */
function canBeNoticed({ pagesToNotice = 0, error, refusal, stall, successes = 5 }: Planted, run: Run): boolean {
  const { now, shop, server, neighbors } = run;
  if (error !== undefined) return server.callsOf(error[0]) >= successes;
  if (stall === 'reports' && sum(neighbors.map(({ calls = 0 }) => calls)) > 0.3 * shop.pagesAt(now)) return false;
  const isNamed = (cause?: string): boolean => cause === 'password' || (shop.isDirect && cause === 'unknown user');
  const causes = neighbors.flatMap(({ refusals }) => refusals?.[0] ?? []);
  const isUsual = causes.some((cause) => cause === refusal || (isNamed(cause) && isNamed(refusal)));
  return shop.pagesAt(now) >= pagesToNotice && (!isUsual || standsOut(run));
}

/** Whether the shop's refusals would far outnumber those of scanners and forgotten jobs. */
function standsOut({ now, shop, neighbors }: Run): boolean {
  return shop.pagesAt(now) >= 10 + 8 * sum(neighbors.map(({ refusals }) => refusals?.[1] ?? 0));
}

/** A healthy week sends no critical alert, and no warning twice. */
async function stayHealthy(run: Run, slices: number): Promise<{ faults: string[]; warnings: number }> {
  const faults = [] as string[];
  const counts = new Map<string, number>();
  while (run.now < slices) {
    const before = run.alerts;
    await run.step(true);
    for (const { subject, text } of run.alerts.filter((it) => !before.some((old) => old.subject === it.subject))) {
      const count = 1 + (counts.get(subject) ?? 0);
      counts.set(subject, count);
      if (subject === CRITICAL && count === 1) faults.push(`${timeText(run.now)}: a healthy day pages: ${text}`);
      const patterns = 1 + run.neighbors.filter(({ user }) => subject === `silence of ${user}`).length;
      if (subject !== CRITICAL && count === patterns + 1)
        faults.push(`${timeText(run.now)}: another warning for the ${subject}`);
    }
  }
  counts.delete(CRITICAL);
  return { faults, warnings: counts.size };
}

/** Returns what is wrong with the alerts. The three minutes count from the third request that has failed or waited. */
async function plant(run: Run, outage: Planted): Promise<string | undefined> {
  const { shop } = run;
  // Irregular work of the same user during the night takes a few hours to be forgotten.
  const isSteady = shop.pagesAt(run.now - 3 * HOUR) > 0;
  const mustPage =
    shop.pagesAt(run.now) >= (outage.pagesToPage ?? Infinity) &&
    (outage.refusal === undefined || (standsOut(run) && isSteady));
  shop.outage = outage;
  shop.harmed = 0;
  await untilThirdRequest(run, outage);
  const heard: Alert[] = [];
  for (const end = run.now - 1 + HEARD_WITHIN; run.now < end; heard.push(...run.alerts)) await run.step(false);
  shop.outage = undefined;
  const wrong = heard.find(({ text }) => !outage.cause(shop).test(text) && !/^$|cause is unknown/.test(text));
  if (wrong !== undefined) return `gets a wrong cause: ${wrong.text}`;
  if (heard.length === 0) return 'raises no alert';
  return mustPage && !heard.some(({ subject }) => subject === CRITICAL) ? 'only warns' : undefined;
}

async function untilThirdRequest(run: Run, outage: Planted): Promise<void> {
  const { shop } = run;
  while (shop.harmed === 0) await run.step(false);
  const lastsUntil = run.now + (outage.lasts ?? 0);
  let { harmed } = shop;
  let at = run.now;
  while (harmed < HARMED_MIN || at < lastsUntil) {
    await run.step(false);
    if (shop.harmed > harmed) {
      harmed = shop.harmed;
      at = run.now;
    }
  }
}
