import type { Entry } from '../journal.ts';
import { grouped, numberOf, sourceText } from './entries.ts';
import { type Section, table } from './markdown.ts';

const COLUMNS = {
  seconds: 'seconds',
  perSecond: 'a second',
  wrong: 'wrong',
  unanswered: 'unanswered',
  p50Ms: 'p50 ms',
  p99Ms: 'p99 ms',
  maxMs: 'max ms',
  loopMeanMs: 'loop late: mean ms',
  loopBelowMs: 'all below ms',
};

export function restSection(journal: readonly Entry[]): Section {
  const runs = grouped(
    journal.filter(({ figure }) => figure === 'rest'),
    ['product'],
  ).flat();
  const row = (entry: Entry): readonly string[] =>
    Object.keys(COLUMNS).map((field) => numberOf(entry, field)?.toFixed(field.endsWith('Ms') ? 1 : 0) ?? '');
  if (runs.length === 0) return { lines: [], charts: {} };
  return {
    charts: {},
    lines: [
      '## 2,000 health checks a second',
      '',
      'From 50 connections, the agent on one core. Latency counts from when a check was due, so it includes any backlog.',
      '',
      ...table(
        ['', ...Object.values(COLUMNS)],
        runs.map((entry) => [entry.product, ...row(entry)]),
      ),
      '',
      `Figures: ${sourceText(runs)}.`,
      '',
    ],
  };
}
