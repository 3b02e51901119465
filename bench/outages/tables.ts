// Presents the results of the outages benchmark.
import type { Entry } from '../journal.ts';
import { table } from '../report/markdown.ts';
import { summarise } from '../summary.ts';
import { type OutageId, OUTAGES } from './events.ts';
import type { Latency } from './latency.ts';
import type { OutageRun } from './once.ts';

export const TITLES = {
  own: 'Kornak',
  baseline: 'Baseline',
  plain: 'Kornak without a bucket',
  peer: 'Patroni',
} as const;

type Result = Entry & OutageRun & { readonly subject: string; readonly outage: OutageId };
type LatencyResult = Entry & Latency & { readonly subject: string };
/** Each column takes one figure from a run, or none. */
type Columns = Readonly<Record<string, (run: OutageRun) => number | undefined>>;

const WAITS: Columns = {
  'Port 5000': ({ tallies }) => tallies[0]?.waitMs,
  Pooled: ({ tallies }) => tallies[1]?.waitMs,
  'No commit at all': ({ standstillMs }) => standstillMs,
};

const COUNTS: Columns = {
  'Failed on port 5000': ({ tallies: [direct] }) => direct && direct.failedLogins + direct.cutSessions,
  'Failed, pooled': ({ tallies: [, pooled] }) => pooled && pooled.failedLogins + pooled.cutSessions,
  "With etcd's leader": ({ hadEtcdLeader }) => Number(hadEtcdLeader),
};

const RETURNS: Columns = {
  'Streams again': ({ back }) => back?.streamsMs,
  'Synchronous again': ({ back }) => back?.synchronousMs,
  'No commit meanwhile': ({ back }) => back?.standstillMs,
};

const MODES = { off: 'Asynchronous', on: 'One named standby', quorum: 'Quorum' } as const;

export function outageTables(entries: readonly Entry[]): readonly string[] {
  const results = entries.filter((entry): entry is Result => entry.figure === 'outages');
  const latencies = entries.filter((entry): entry is LatencyResult => entry.figure === 'commit-latency');
  const steps = results.flatMap((run) => Object.keys(run.steps));
  const stepColumns: Columns = Object.fromEntries(steps.map((step) => [step, (run) => run.steps[step]]));
  return [
    ...eventTable('The wait in seconds: median (worst)', results, WAITS, secondsCell),
    ...eventTable('Sums of all runs', results, COUNTS, (values) => String(values.reduce((a, b) => a + b, 0))),
    ...eventTable('Seconds until the node is back: median (worst)', results, RETURNS, secondsCell),
    ...eventTable('Median, in ms after the fault', results, stepColumns, (values) => median(values).toFixed(0)),
    ...latencyTable(latencies),
    ...ratioTable(results),
  ];
}

function titled(title: string, head: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0 ? [] : ['', title, '', ...table(head, rows)];
}

function runsOf(results: readonly Result[], outage: string, subject: string): readonly Result[] {
  return results.filter((run) => run.outage === outage && run.subject === subject);
}

function valuesOf(runs: readonly Result[], column: Columns[string]): readonly number[] {
  return runs.flatMap((run) => column(run) ?? []);
}

function median(values: readonly number[]): number {
  return summarise(values).median;
}

function secondsCell(values: readonly number[]): string {
  const [middle, worst] = [median(values), Math.max(...values)].map((ms) => (ms / 1_000).toFixed(ms < 10_000 ? 2 : 1));
  return `${middle} (${worst})`;
}

/** One row for each event of a subject. */
function eventTable(
  title: string,
  results: readonly Result[],
  columns: Columns,
  cell: (values: readonly number[]) => string,
): readonly string[] {
  const rows = Object.entries(OUTAGES).flatMap(([id, outage]) =>
    Object.values(TITLES).flatMap((subject) => {
      const runs = runsOf(results, id, subject);
      const figures = Object.values(columns).map((column) => valuesOf(runs, column));
      const cells = figures.map((values) => (values.length === 0 ? '' : cell(values)));
      return runs.length === 0 ? [] : [[outage.title, subject, String(runs.length), ...cells]];
    }),
  );
  return titled(title, ['Event', 'System', 'Runs', ...Object.keys(columns)], rows);
}

function latencyTable(latencies: readonly LatencyResult[]): readonly string[] {
  const rows = Object.entries(MODES).flatMap(([id, title]) =>
    latencies
      .filter(({ mode }) => mode === id)
      .map(({ subject, commits, medianMs, p99Ms }) => [
        title,
        subject,
        String(commits),
        medianMs.toFixed(1),
        p99Ms.toFixed(1),
      ]),
  );
  return titled("A commit's latency in ms", ['Mode', 'System', 'Commits', 'Median', '99th percentile'], rows);
}

function ratioTable(results: readonly Result[]): readonly string[] {
  const rows = Object.entries(OUTAGES).flatMap(([id, { title }]) => {
    const own = runsOf(results, id, TITLES.own);
    const baseline = runsOf(results, id, TITLES.baseline);
    const ratios = Object.values(WAITS).map((wait) => median(valuesOf(own, wait)) / median(valuesOf(baseline, wait)));
    return own.length === 0 || baseline.length === 0 ? [] : [[title, ...ratios.map((ratio) => ratio.toFixed(2))]];
  });
  return titled("The median wait, divided by the baseline's", ['Event', ...Object.keys(WAITS)], rows);
}
