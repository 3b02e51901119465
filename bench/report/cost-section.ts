import { isList } from '../../src/core/layout/fields.ts';
import { isRecord } from '../../src/core/model/json-record.ts';
import type { Entry } from '../journal.ts';
import { secondsText, summarise } from '../summary.ts';
import { grouped, numberOf, numbersOf, recordIn, sourceText } from './entries.ts';
import { barChart, COLORS } from './svg.ts';
import { type Section, table } from './markdown.ts';

type Cost = Readonly<Record<string, unknown>>;

function costsOf(entry: Entry, role: string): readonly Cost[] {
  const costs = entry['costs'];
  return isList(costs) ? costs.filter((cost): cost is Cost => isRecord(cost) && cost['role'] === role) : [];
}

function median(costs: readonly Cost[], read: (cost: Cost) => unknown): number {
  return summarise(costs.map(read).filter((value) => typeof value === 'number')).median;
}

const inside = (cost: Cost, field: string): Cost => (isRecord(cost[field]) ? cost[field] : {});
const digits = (value: number, count = 1): string => value.toFixed(count);

const IDLE_HEAD = [
  '',
  'members',
  'role',
  'agent RSS',
  'agent PSS',
  'guard PSS',
  'agent CPU',
  'guard CPU',
  'helpers CPU',
  'etcd requests a minute',
  'etcd CPU',
  'start',
] as const;

function idleRow(entry: Entry, role: 'leader' | 'replica'): readonly string[] {
  const costs = costsOf(entry, role);
  const isFirst = role === 'leader';
  const startMs = numberOf(entry, 'startMs');
  return [
    entry.product,
    String(numberOf(entry, 'members')),
    role,
    digits(median(costs, (cost) => inside(cost, 'agent')['rssMiB'])),
    digits(median(costs, (cost) => inside(cost, 'agent')['pssMiB'])),
    digits(median(costs, (cost) => inside(cost, 'guard')['pssMiB'])),
    ...['agentCpuPercent', 'guardCpuPercent', 'helpersCpuPercent'].map((field) =>
      digits(
        median(costs, (cost) => cost[field]),
        2,
      ),
    ),
    digits(median(costs, (cost) => cost['requestsPerMinute'])),
    isFirst ? digits(numberOf(entry, 'etcdCpuPercent') ?? 0, 2) : '',
    isFirst && startMs !== undefined ? secondsText(startMs) : '',
  ];
}

/** The latest measurement for each size. */
function bySize(entries: readonly Entry[], fields: readonly string[]): readonly Entry[] {
  const size = fields.at(-1) ?? '';
  return grouped(entries, fields)
    .flatMap((group) => group.slice(-1))
    .toSorted((a, b) => (numberOf(a, size) ?? 0) - (numberOf(b, size) ?? 0));
}

export function idleSection(journal: readonly Entry[]): Section {
  const runs = bySize(
    journal.filter(({ figure }) => figure === 'idle'),
    ['product', 'members'],
  );
  if (runs.length === 0) return { lines: [], charts: {} };
  return {
    charts: { 'members.svg': requestsChart(runs) },
    lines: [
      '## Idle, and by number of members',
      '',
      'Synchronous mode, one etcd member, no writes. Memory is in MiB and CPU in percent of one core. Replica rows are medians.',
      'Start: time to create the cluster until all members stream. Floor: a bare Node.js process with only the renewals, heartbeats and probes.',
      '',
      ...table(
        IDLE_HEAD,
        runs.flatMap((entry) => [idleRow(entry, 'leader'), idleRow(entry, 'replica')]),
      ),
      '',
      '![etcd requests a minute](members.svg)',
      '',
      `Figures: ${sourceText(runs)}.`,
      '',
    ],
  };
}

function requestsChart(runs: readonly Entry[]): string {
  const bars = runs.map((entry) => {
    const total = ['leader', 'replica']
      .flatMap((role) => costsOf(entry, role))
      .reduce((sum, cost) => sum + Number(cost['requestsPerMinute']), 0);
    const color = entry.product === 'kornak' ? COLORS[0] : COLORS[3];
    const label = `${entry.product}, ${String(entry['members'])} members`;
    return { label, min: total, value: total, max: total, color, text: digits(total, 0) };
  });
  return barChart({ title: 'Requests to etcd a minute, whole cluster, idle', groups: [{ title: '', bars }] });
}

export function clustersSection(journal: readonly Entry[]): Section {
  const runs = bySize(
    journal.filter(({ figure }) => figure === 'clusters'),
    ['clusters'],
  );
  if (runs.length === 0) return { lines: [], charts: {} };
  const cell = (entry: Entry, field: string, count: number): string => digits(numberOf(entry, field) ?? 0, count);
  const bars = runs.map((entry) => {
    const cpu = numberOf(entry, 'etcdCpuPercent') ?? 0;
    const label = `${String(entry['clusters'])} clusters`;
    return { label, min: cpu, value: cpu, max: cpu, color: COLORS[1], text: `${digits(cpu, 2)} %` };
  });
  return {
    charts: {
      'clusters.svg': barChart({
        title: 'Processor time of one etcd by number of clusters',
        groups: [{ title: '', bars }],
      }),
    },
    lines: [
      '## Many clusters on one etcd',
      '',
      'Three real agents per cluster, all in one process, with a fake PostgreSQL. Asynchronous, with failsafe mode.',
      '',
      ...table(
        [
          'clusters',
          'agents',
          'etcd CPU %',
          'etcd RSS MiB',
          'requests a minute',
          'CPU % of all agents',
          'leaders lost',
        ],
        runs.map((entry) => [
          String(entry['clusters']),
          String(entry['agents']),
          cell(entry, 'etcdCpuPercent', 2),
          cell(entry, 'etcdRssMiB', 0),
          cell(entry, 'requestsPerMinute', 0),
          cell(entry, 'agentsCpuPercent', 2),
          cell(entry, 'leadersLost', 0),
        ]),
      ),
      '',
      '![etcd by number of clusters](clusters.svg)',
      '',
      `Figures: ${sourceText(runs)}.`,
      '',
    ],
  };
}

export function apiSection(journal: readonly Entry[]): Section {
  const api = grouped(
    journal.filter(({ figure }) => figure === 'api'),
    ['product', 'path', 'clients'],
  ).map((group) => group.at(-1));
  const lists = grouped(
    journal.filter(({ figure }) => figure === 'list'),
    ['product'],
  );
  const runs = api.filter((entry) => entry !== undefined);
  const cell = (entry: Entry, field: string, count: number): string => digits(numberOf(entry, field) ?? 0, count);
  const apiLines = [
    '## REST API',
    '',
    'The client runs on the same machine as the leader and shares its CPUs.',
    '',
    ...table(
      ['', 'path', 'at once', 'a second', 'p50 ms', 'p99 ms', 'max ms'],
      runs.map((entry) => [
        entry.product,
        String(entry['path']),
        String(entry['clients']),
        cell(entry, 'perSecond', 0),
        cell(entry, 'p50Ms', 2),
        cell(entry, 'p99Ms', 2),
        cell(entry, 'maxMs', 1),
      ]),
    ),
    '',
    `Figures: ${runs.length === 0 ? '' : sourceText(runs)}.`,
    '',
  ];
  const listLines = [
    '## `list`',
    '',
    ...table(
      ['', 'from start to end of the program: median (min–max)'],
      lists.map((group) => {
        return [group[0]?.product ?? '', spreadText(group, 'tookMs')];
      }),
    ),
    '',
    `Figures: ${lists.length === 0 ? '' : sourceText(lists.flat())}.`,
    '',
  ];
  return { charts: {}, lines: [...(runs.length === 0 ? [] : apiLines), ...(lists.length === 0 ? [] : listLines)] };
}

function spreadText(group: readonly Entry[], field: string): string {
  const { n, min, median: middle, max } = summarise(numbersOf(group, field));
  return `${secondsText(middle)} (${secondsText(min)}–${secondsText(max)}), n = ${n}`;
}

export function superviseSection(journal: readonly Entry[]): Section {
  const [runs] = grouped(
    journal.filter(({ figure }) => figure === 'supervise'),
    ['product'],
  );
  if (runs === undefined) return { charts: {}, lines: [] };
  const rows = [
    ['the next agent is started', spreadText(runs, 'startedMs')],
    ['it answers `/primary` with 200', spreadText(runs, 'leadsMs')],
  ];
  const head = ["after `kill -9` of the leader's agent", 'median (min–max)'];
  return { charts: {}, lines: ['## `--supervise`', '', ...table(head, rows), '', `Figures: ${sourceText(runs)}.`] };
}

/** A complete etcd outage. */
export function outageSection(journal: readonly Entry[]): Section {
  const rows = grouped(
    journal.filter(({ figure }) => figure === 'outage'),
    ['mode', 'outageS'],
  ).flatMap((group) => group.slice(-1));
  if (rows.length === 0) return { lines: [], charts: {} };
  const cells = rows.map((entry) => {
    const gap = recordIn(entry, 'gap');
    const [min, middle, max] = ['min', 'median', 'max'].map((name) => secondsText(Number(gap[name])));
    const mode = typeof entry['mode'] === 'string' ? entry['mode'] : '';
    const count = (field: string): string => String(numberOf(entry, field) ?? '');
    return [
      mode,
      `${count('outageS')} s`,
      `${middle} (${min}–${max}), n = ${Number(gap['n'])}`,
      count('acknowledged'),
      count('lost'),
    ];
  });
  return {
    charts: {},
    lines: [
      '## Complete etcd outage',
      '',
      'etcd is frozen, so every request times out. Synchronous mode.',
      '',
      ...table(['', 'duration', 'longest gap between two acknowledged inserts', 'acknowledged', 'lost'], cells),
      '',
      `Figures: ${sourceText(rows)}.`,
      '',
    ],
  };
}
