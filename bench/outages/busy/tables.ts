// Presents the results of the busy shop.
import { table } from '../../report/markdown.ts';
import { summarise, type Summary } from '../../summary.ts';
import { TITLES } from '../tables.ts';

/** By a title that includes the unit. */
export type Figures = Readonly<Record<string, number>>;

export interface BusyResult {
  readonly subject: string;
  readonly event: string;
  readonly figures: Figures;
  readonly problems: readonly string[];
}

export function figuresText(figures: Figures): string {
  return Object.entries(figures)
    .map(([title, value]) => `${title} ${numberText(value)}`)
    .join(', ');
}

export function busyTables(results: readonly BusyResult[]): readonly string[] {
  return [...new Set(results.map(({ event }) => event))].flatMap((event) => {
    const runs = results.filter((run) => run.event === event);
    const titles = new Set(runs.flatMap(({ figures }) => Object.keys(figures)));
    const rows = [...titles].flatMap((title) => rowsOf(runs, title));
    return ['', ...table([event, 'Build', 'Min', 'Median', 'Max', 'n', 'Median / baseline'], rows)];
  });
}

function rowsOf(runs: readonly BusyResult[], title: string): readonly (readonly string[])[] {
  const summaryOf = (subject: string): Summary =>
    summarise(runs.filter((run) => run.subject === subject).flatMap(({ figures }) => figures[title] ?? []));
  const baseline = summaryOf(TITLES.baseline).median;
  return [TITLES.own, TITLES.baseline].flatMap((subject) => {
    const { min, median, max, n } = summaryOf(subject);
    const ratio = subject === TITLES.own && baseline > 0 ? (median / baseline).toFixed(2) : '';
    return n === 0 ? [] : [[title, subject, ...[min, median, max, n].map(numberText), ratio]];
  });
}

function numberText(value: number): string {
  return String(Number(value.toFixed(2)));
}
