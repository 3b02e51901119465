// Builds a Markdown report with charts from the journal.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { format } from 'oxfmt';
import { type Entry, readJournal } from '../journal.ts';
import { apiSection, clustersSection, idleSection, outageSection, superviseSection } from './cost-section.ts';
import { failoverSection } from './failover-section.ts';
import type { Section } from './markdown.ts';
import { restSection } from './rest-section.ts';

export const REPORT_FOLDER = resolve(import.meta.dirname, '../../build/bench');

/** Writes report.md and its charts into `folder`. */
export async function writeReport(journal: string, folder: string): Promise<void> {
  const entries = readJournal(journal);
  if (entries.length === 0) throw new Error(`no figures in ${journal}: run a benchmark first`);
  const sections = [
    failoverSection(entries),
    outageSection(entries),
    superviseSection(entries),
    idleSection(entries),
    clustersSection(entries),
    restSection(entries),
    apiSection(entries),
  ];
  mkdirSync(folder, { recursive: true });
  for (const { charts } of sections)
    for (const [name, svg] of Object.entries(charts)) writeFileSync(join(folder, name), svg);
  const text = [...headLines(entries), ...sections.flatMap(bodyOf)].join('\n');
  const page = join(folder, 'report.md');
  writeFileSync(page, (await format(page, text)).code);
}

function bodyOf({ lines }: Section): readonly string[] {
  return lines.length === 0 ? [] : [...lines, ''];
}

function headLines(entries: readonly Entry[]): readonly string[] {
  const machines = [...new Set(entries.map(({ machine }) => machine))];
  return [
    '# Benchmark report',
    '',
    `Machine: ${machines.join('; ')}.`,
    '',
    'The method is described in `docs/explain/benchmarks.md`.',
    '',
  ];
}
