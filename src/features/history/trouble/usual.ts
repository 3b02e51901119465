// What is usual for a cluster's applications, as moving averages of the slices without trouble.
import { z } from 'zod';
import type { DeepReadonly, Shape } from '../../../client/endpoint.ts';
import { DAY_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { top } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import { FIGURES, figuresFrom, type Reading } from './reading.ts';

const STATEMENT = z.object({
  name: z.string(),
  /** The share of the busy slices in which it ran often. */
  presence: z.number(),
  /** Over about a day. Their ratio is the time of a call. */
  calls: z.number(),
  sessions: z.number(),
  recent_calls: z.number(),
});
type Statement = Shape<typeof STATEMENT>;

export const USUAL = z.object({
  /** How many slices with traffic it has learned from. */
  slices: z.number(),
  /** What a request costs. It changes slowly, so that a gradual decline does not become usual. Idle times are left out. */
  daily: FIGURES,
  /** How much traffic to expect now. */
  recent: FIGURES,
  statements: z.array(STATEMENT),
});
export type Usual = DeepReadonly<z.output<typeof USUAL>>;

const NONE = figuresFrom(() => 0);
export const NOTHING_USUAL: Usual = { slices: 0, daily: NONE, recent: NONE, statements: [] };

const SLICES = { daily: DAY_MS / SLICE_MS, recent: (15 * MINUTE_MS) / SLICE_MS };
/** If an application shares the agent's database, the transactions include Kornak's own, which stay below this. */
export const BUSY_PER_S = { calls: 2, transactions: 25 };
/** A statement that is this quick, and runs this often for this share of the day, serves requests. The others belong to jobs and reports. */
const REGULAR = { callS: 0.25, callsPerS: 0.5, presence: 0.2 };
const KEPT = { regular: 30, newcomers: 15 };

/** Empty if the reading cannot be compared with them. */
export function regularStatements({ statements }: Usual, { hasCalls }: Reading): readonly Statement[] {
  return hasCalls ? statements.filter((it) => it.presence >= REGULAR.presence && isQuick(it)) : [];
}

function isQuick({ sessions, calls }: Statement): boolean {
  return sessions < REGULAR.callS * calls;
}

export function learned(before: Usual, { figures, calls, sessions }: Reading): Usual {
  // It starts again when calls are first counted, because the earlier slices would lower their average.
  const usual = before.daily.calls === 0 && figures.calls >= BUSY_PER_S.calls ? NOTHING_USUAL : before;
  const isBusy = figures.calls >= BUSY_PER_S.calls || figures.transactions >= BUSY_PER_S.transactions;
  const slices = usual.slices + Number(isBusy);
  if (slices === 0) return usual;
  const daily = movingAverage(isBusy ? Math.min(slices, SLICES.daily) : Infinity);
  const recent = movingAverage(Math.min(slices, SLICES.recent));
  const isFrequent = (name: string): boolean => (calls[name] ?? 0) >= REGULAR.callsPerS;
  const newcomers = Object.keys(calls)
    .filter((name) => isFrequent(name) && !usual.statements.some((it) => it.name === name))
    .map((name) => ({ name, presence: 0, calls: 0, sessions: 0, recent_calls: 0 }));
  const all = [...usual.statements, ...newcomers].map(({ name, ...old }) => ({
    name,
    presence: daily(old.presence, Number(isFrequent(name))),
    calls: daily(old.calls, calls[name]),
    sessions: daily(old.sessions, sessions[name]),
    recent_calls: recent(old.recent_calls, calls[name]),
  }));
  const established = top(all, ({ presence }) => presence);
  const others = top(established.splice(KEPT.regular), (it) => it.recent_calls, KEPT.newcomers);
  return {
    slices,
    daily: figuresFrom((name) => daily(usual.daily[name], figures[name])),
    recent: figuresFrom((name) => recent(usual.recent[name], figures[name])),
    statements: [...established, ...others],
  };
}

export function movingAverage(length: number): (average: number, value?: number) => number {
  return (average, value = 0) => average + (value - average) / length;
}
