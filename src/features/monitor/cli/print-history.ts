// Turns the load history into lines and tables. The causes come first, so that they are on the first screen.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { listText } from '../../health/condition.ts';
import {
  CHANGE_NAMES,
  type ClusterGrowth,
  IDLE_NAME,
  loadAt,
  type LoadReport,
  type NextStep,
  type Period,
  POOL_NAME,
  type Rates,
  type Series,
  UNNAMED,
  WAIT_NAMES,
} from '../../history/model.ts';
import { roughText } from '../../history/report/words.ts';
import { grouped, largestFirst, top, total } from '../../history/series.ts';
import { shortened } from '../text.ts';
import { type Block, queryCell, type Style, table } from './print-stats.ts';

const BARS = '▁▂▃▄▅▆▇█';
const BARS_MAX = 60;
const FINDING_CHARS = 300;
const BLOCKERS_SHOWN = 3;
const MARKS_SHOWN = 10;
const CLIENTS_SHOWN = 4;

export function loadBlocks(report: LoadReport, style: Style): readonly Block[] {
  if (style === 'csv' || report.sessions === null) return periodQueryBlocks(report, style);
  const { verdict, findings, marks, blockers, spike } = report;
  const line = (text: string): string => `  ${shortened(text, style === 'wide' ? Infinity : FINDING_CHARS)}`;
  const blockerTable = table('Sessions that blocked others', blockers.slice(0, BLOCKERS_SHOWN), [
    ['Member', (row) => row.member],
    ['Application', (row) => row.application || row.user],
    ['State', (row) => row.state],
    ['Blocked', (row) => row.max_waiting],
    ['They waited', (row) => row.wait_ms, durationText],
    ['Query', (row) => queryCell(row.query, style)],
  ]);
  return [
    `Load from ${periodText(report)}`,
    '',
    ...(verdict === null ? [] : [verdict.summary]),
    ...findings.flatMap(({ summary, query, hint }) => [
      summary,
      ...(query === null ? [] : [line(query)]),
      ...(hint === '' ? [] : [`  ${hint}`]),
    ]),
    ...(spike
      ? [`The load had a spike. For its cause, use --since "${time(spike.from_ms)}" --until "${time(spike.to_ms)}"`]
      : []),
    '',
    ...figures(report),
    ...(marks.length > MARKS_SHOWN ? [`Events    ${marks.length - MARKS_SHOWN} earlier ones are left out`] : []),
    ...marks.slice(-MARKS_SHOWN).map((mark) => `Event     ${time(mark.at_ms)}  ${mark.text}`),
    ...notesOf(report),
    '',
    queryTable('Queries by total time', report, style),
    ...(blockers.length > 0 ? [blockerTable] : []),
    ...(report.next_step === null ? [] : ['', ...nextStepLines(report.next_step)]),
  ];
}

/** The statements are never shortened, so that they can be pasted. */
function nextStepLines({ member, database, explain, tables, notes }: NextStep): readonly string[] {
  const command = shellCommand('kornakctl', 'psql', '-m', member, '-d', database);
  return [
    ...(explain.length === 0 ? [] : [`For the query's plan, run "${command}" and paste:`]),
    ...explain.map((statement) => `  ${statement}`),
    ...tables.flatMap(({ name, rows, dead_rows: dead, analyzed_at: analyzedAt, indexes }) => [
      `Table ${name}: ${rows === null ? 'no estimate of its rows' : `about ${roughText(rows)} rows`}${dead > 0 ? `, ${roughText(dead)} dead` : ''}${analyzedAt === null ? '' : `, analyzed ${time(Date.parse(analyzedAt))}`}`,
      ...(indexes.length === 0 ? ['no index'] : indexes).map((index) => `  ${index}`),
    ]),
    ...notes,
  ];
}

export function periodQueryBlocks(report: LoadReport, style: Style): readonly Block[] {
  if (report.sessions === null) return [`Nothing was recorded from ${periodText(report)}.`, ...report.notes];
  return [queryTable(`Queries from ${periodText(report)}`, report, style), ...notesOf(report)];
}

export function growthBlocks(growth: ClusterGrowth, style: Style): readonly Block[] {
  const { disks, tables, notes } = growth;
  if (disks.length === 0)
    return ['Nothing is measured yet. That takes up to a minute after PostgreSQL has started.', ...notes];
  const tableSizes = table(`Tables that grew in ${durationText(growth.observed_ms)}`, tables, [
    ['Database', (row) => row.database],
    ['Table', (row) => row.table],
    ['Size', (row) => row.bytes, sizeText],
    ['Growth', (row) => row.grown_bytes, sizeText],
  ]);
  return [
    table('Disks', disks, [
      ['Member', (row) => row.member],
      ['Path', (row) => row.path],
      ['Size', (row) => row.total_bytes, sizeText],
      ['Free', (row) => row.free_bytes, sizeText],
      ['Growth a day', (row) => row.bytes_per_day, sizeText],
      ['Full around', (row) => (row.full_at_ms === null ? null : time(row.full_at_ms).slice(0, 10))],
    ]),
    ...(style === 'csv' || tables.length === 0 ? [] : [tableSizes]),
    ...(disks.some((disk) => disk.bytes_per_day === null) ? ['A forecast needs five days of history.'] : []),
    ...notes,
  ];
}

function queryTable(title: string, { queries }: LoadReport, style: Style): Block {
  return table(title, queries, [
    ['Total', (row) => row.total_ms, durationText],
    ['Calls', (row) => row.calls],
    ['Mean ms', (row) => row.mean_ms, (ms) => ms.toFixed(2)],
    ['Mostly', (row) => WAIT_NAMES[row.wait ?? ''] ?? null],
    ['Change', (row) => row.change && CHANGE_NAMES[row.change]],
    ['On', (row) => row.members.join(' ')],
    ['Database', (row) => row.database],
    ['Query', (row) => queryCell(row.query ?? `(query ID ${row.query_id})`, style)],
  ]);
}

function figures(report: LoadReport): readonly string[] {
  const { sessions, sessions_before: before, members, rates } = report;
  const waits: Series = {
    ...report.waits,
    [POOL_NAME]: rates.pool_waiting ?? 0,
    [IDLE_NAME]: rates.idle_in_transaction ?? 0,
  };
  const shares = largestFirst(waits)
    .map((wait) => [WAIT_NAMES[wait] ?? wait, Math.round((100 * (waits[wait] ?? 0)) / total(waits))] as const)
    .filter(([, percent]) => percent > 0);
  return [
    `Sessions  ${sessions?.toFixed(1)} active on average${before === null ? '' : `, and ${before.toFixed(1)} in the period before`}`,
    `          ${bars(report)}`,
    ...(shares.length > 0 ? [`Spent on  ${shares.map(([name, percent]) => `${name} ${percent}%`).join(', ')}`] : []),
    `Members   ${members.map((it) => `${it.name} ${it.sessions.toFixed(1)} (${it.cores} ${it.cores === 1 ? 'core' : 'cores'})`).join(', ')}`,
    ...clientLine('Apps     ', report.applications),
    ...clientLine('Users    ', report.users),
    ...clientLine('Databases', report.databases),
    ...rateLine(report),
  ];
}

function clientLine(label: string, sessions: Series): readonly string[] {
  const shown = top(Object.entries(sessions), ([, value]) => value, CLIENTS_SHOWN).filter(([, value]) => value >= 0.05);
  const texts = shown.map(([name, value]) => `${name || UNNAMED} ${value.toFixed(1)}`);
  return texts.length === 0 ? [] : [`${label} ${texts.join(', ')}`];
}

function rateLine({ rates, rates_before: before }: LoadReport): readonly string[] {
  const rate = (field: keyof Rates, name: string, format = roughText): readonly string[] => {
    const value = rates[field];
    const earlier = before[field];
    if (value === null || format(value) === format(0)) return [];
    return [`${format(value)} ${name}${earlier === null ? '' : ` (was ${format(earlier)})`}`];
  };
  const texts = [
    ...rate('transactions_per_s', 'transactions'),
    ...rate('errors_per_s', 'errors'),
    ...rate('logins_per_s', 'logins'),
    ...rate('temp_bytes_per_s', 'of temporary files', (bytes) => sizeText(Math.round(bytes))),
  ];
  return texts.length === 0 ? [] : [`A second  ${texts.join(', ')}`];
}

/** Each bar is the peak of its steps. A dot is a gap. */
function bars({ from_ms: from, to_ms: to, step_ms: stepMs, points }: LoadReport): string {
  const barMs = Math.ceil((to - from) / stepMs / BARS_MAX) * stepMs;
  const byBar = grouped(points, (point) => Math.floor((point.at_ms - from) / barMs));
  const peakOf = (some: LoadReport['points']): number => Math.max(...some.map(loadAt));
  const peak = peakOf(points);
  const drawn = Array.from({ length: Math.ceil((to - from) / barMs) }, (_, index) => {
    const steps = byBar.get(index);
    return steps === undefined ? '·' : BARS[Math.round(((BARS.length - 1) * peakOf(steps)) / Math.max(1, peak))];
  });
  const peakAt = points.find((point) => loadAt(point) === peak)?.at_ms ?? from;
  return `${drawn.join('')}  peak ${peak.toFixed(1)} at ${time(peakAt)}`;
}

function notesOf({ gaps, notes }: LoadReport): readonly string[] {
  return gaps.length === 0 ? notes : [`Gaps      ${listText(gaps.map(periodText))}`, ...notes];
}

function periodText(period: Period): string {
  const from = time(period.from_ms);
  const to = time(period.to_ms);
  return `${from} to ${to.startsWith(from.slice(0, 10)) ? to.slice(11) : to}`;
}

function time(atMs: number): string {
  return localSeconds(new Date(atMs));
}
