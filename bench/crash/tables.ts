// Summarizes the journal's crash runs, which may come from several commands.
import type { Entry } from '../journal.ts';
import type { Trace } from '../trace.ts';
import { table } from '../report/markdown.ts';
import { summarise, summaryToText } from '../summary.ts';
import type { CrashRun } from './once.ts';
import { crashPhases } from './trace.ts';

type Result = Entry & Omit<CrashRun, 'logs'> & { readonly row: string; readonly trace: Trace };
type Columns = Readonly<Record<string, (runs: readonly Result[]) => string>>;

const OUTCOMES: Columns = {
  Outage: (runs) => times(runs.map(({ outageMs }) => outageMs)),
  Failovers: (runs) => `${runs.filter(({ isFailover }) => isFailover).length} of ${runs.length}`,
  'Throughput at 90%': (runs) => {
    const reached = runs.flatMap(({ throughputMs }) => throughputMs ?? []);
    return times(reached) + (reached.length < runs.length ? ` (not reached in ${runs.length - reached.length})` : '');
  },
  'Old primary streams': (runs) => times(runs.flatMap(({ rejoinMs }) => rejoinMs ?? [])),
  Lost: (runs) => `${total(runs, 'lost')} of ${total(runs, 'acknowledged')}`,
};

const CONDITIONS: Columns = {
  'WAL, MB': (runs) => median(runs.map(({ walMB }) => walMB)),
  "Standby's backlog, MB": (runs) => median(runs.flatMap(({ backlogMB }) => backlogMB ?? [])),
  'Its replay, ms': (runs) => median(runs.flatMap(({ backlogMs }) => backlogMs ?? [])),
  'Commits a second': (runs) => median(runs.map(({ usualTps }) => usualTps)),
};

const PHASES: Columns = Object.fromEntries(
  Object.keys(crashPhases([])).map((phase) => [
    phase,
    (runs) => median(runs.flatMap(({ trace }) => trace[phase] ?? [])),
  ]),
);

export function crashTables(entries: readonly Entry[]): string {
  const results = entries.filter((entry): entry is Result => entry.figure === 'crash');
  const render = (title: string, columns: Columns): string => {
    const rows = [...new Set(results.map(({ row }) => row))].map((row) => {
      const runs = results.filter((each) => each.row === row);
      return [row].concat(Object.values(columns).map((cell) => cell(runs)));
    });
    return `\n${table([title, ...Object.keys(columns)], rows).join('\n')}\n`;
  };
  return (
    render('Fault', OUTCOMES) +
    render('Median, at the fault', CONDITIONS) +
    render('Median, in ms after the fault', PHASES)
  );
}

function times(values: readonly number[]): string {
  return values.length === 0 ? '' : summaryToText(summarise(values));
}

function median(values: readonly number[]): string {
  return values.length === 0 ? '' : summarise(values).median.toFixed(0);
}

function total(runs: readonly Result[], field: 'lost' | 'acknowledged'): number {
  return runs.reduce((sum, run) => sum + run[field], 0);
}
