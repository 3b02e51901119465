import { useMemo, useState } from 'preact/hooks';
import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { type Fetched, useFetched } from '../api.ts';
import { Chart, type Metric } from '../components/chart.tsx';
import { Card, Empty, Segments, Select, Table, WhenLoaded } from '../components/layout.tsx';
import { useMemberChoice } from '../components/member-choice.tsx';
import { Prose } from '../components/prose.tsx';
import { QueryText } from '../components/query-text.tsx';
import { count, MINUTE_MS } from '../format.ts';
import type { Live, PageProps } from '../live.ts';
import type { Sample, StatsTable, StatsTopic } from '../protocol.ts';

const percent = (value: number): string => `${count(value)}%`;
const milliseconds = (value: number): string => (value < 1_000 ? `${count(value)} ms` : durationText(value));

const GROUPS: Readonly<Record<string, readonly Metric[]>> = {
  Clients: [
    {
      title: 'Commit latency',
      field: 'commitMs',
      format: milliseconds,
      whenEmpty: 'Measured during writes, with the client probe or a synchronous standby',
    },
    { title: 'Transactions per second', field: 'transactionsPerS', format: count },
    { title: 'Active sessions by wait event', field: 'waits', format: count },
    { title: 'Sessions waiting for a lock', field: 'lockWaits', format: count },
    { title: 'Connections', field: 'connections', format: count },
    { title: 'Clients waiting in PgBouncer', field: 'poolQueue', format: count },
  ],
  Machines: [
    { title: 'CPU', field: 'cpuPercent', format: percent, unit: 'percent' },
    { title: 'Memory in use', field: 'memoryPercent', format: percent, unit: 'percent' },
    { title: 'Disk latency', field: 'diskLatencyMs', format: milliseconds },
    { title: 'Disk busy time', field: 'diskBusyPercent', format: percent, unit: 'percent' },
    { title: 'Disk reads per second', field: 'diskReadBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Disk writes per second', field: 'diskWriteBytesPerS', format: sizeText, unit: 'bytes' },
  ],
  'WAL and storage': [
    { title: 'Replication lag', field: 'lagBytes', format: sizeText, unit: 'bytes' },
    { title: 'WAL written per second', field: 'walBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Checkpoint writes per second', field: 'checkpointBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Cache hits', field: 'cacheHitPercent', format: percent, unit: 'percent' },
    { title: 'Disk use', field: 'diskUsedPercent', format: percent, unit: 'percent' },
  ],
};
const RANGES = [
  ['history', 'Last hour'],
  ['history/day', '24 hours'],
] as const;

const TOPICS = [
  ['queries', 'Slow queries'],
  ['tables', 'Tables'],
  ['locks', 'Locks'],
] as const;
const NONE = {
  queries: 'No query is recorded yet',
  tables: 'No table was found',
  locks: 'No session waits for a lock',
};
const NUMBERS = { count, bytes: sizeText, ms: durationText, percent };

/** The server sends new samples by itself, so the whole range is fetched only once a minute. */
function useHistory(path: string, { sampled = 0, recentSamples: recent }: Live): Fetched<readonly Sample[]> {
  const fetched = useFetched<readonly Sample[]>(path, Math.floor(sampled / MINUTE_MS));
  return useMemo(() => {
    const lastAt = fetched.value?.at(-1)?.at ?? 0;
    return { ...fetched, value: fetched.value?.concat(recent?.filter(({ at }) => at > lastAt) ?? []) };
  }, [fetched, recent]);
}

export function PerformancePage(props: PageProps) {
  const [range, setRange] = useState<(typeof RANGES)[number][0]>('history');
  const history = useHistory(range, props.live);
  const members = props.overview.members.map(({ name }) => name);
  const chartOf = (metric: Metric, samples: readonly Sample[]) => {
    const { field } = metric;
    const isByMember = field !== 'commitMs' && field !== 'waits' && field !== 'poolQueue';
    const names = isByMember ? members : [...new Set(samples.flatMap((sample) => Object.keys(sample[field] ?? {})))];
    return (
      (names.length > 0 || metric.whenEmpty !== undefined) && (
        <Chart key={field} metric={metric} samples={samples} names={names} />
      )
    );
  };
  return (
    <>
      <div>
        <Segments label="Time range" value={range} options={RANGES} onChange={setRange} />
      </div>
      <WhenLoaded data={history}>
        {(samples) =>
          Object.entries(GROUPS).map(([title, metrics]) => (
            <section key={title} aria-label={title}>
              <h2 class="chart-group">{title}</h2>
              <div class="columns">{metrics.map((metric) => chartOf(metric, samples))}</div>
            </section>
          ))
        }
      </WhenLoaded>
      <Activity {...props} />
    </>
  );
}

function Activity({ live, overview }: PageProps) {
  const [topic, setTopic] = useState<StatsTopic>('queries');
  const [database, setDatabase] = useState('');
  const [member, memberSelect] = useMemberChoice(overview);
  const { value: databases = [] } = useFetched<readonly string[]>(
    `databases?member=${encodeURIComponent(member)}`,
    topic,
  );
  const stats = useFetched<StatsTable>(
    `stats/${topic}?${new URLSearchParams({ member, database }).toString()}`,
    live.sampled,
  );
  const choices = [...new Set(['', ...databases, database])].map((name) => [name, name || 'All'] as const);
  const controls = (
    <>
      <Segments label="Statistics" value={topic} options={TOPICS} onChange={setTopic} />
      <Select label="Database" value={database} options={choices} onChange={setDatabase} />
      {memberSelect}
    </>
  );
  return (
    <Card title="Activity" aside={controls}>
      <WhenLoaded data={stats}>{(table) => <Stats topic={topic} table={table} />}</WhenLoaded>
    </Card>
  );
}

function Stats({ topic, table: { columns, rows, note } }: { readonly topic: StatsTopic; readonly table: StatsTable }) {
  if (rows.length === 0)
    return (
      <Empty title={NONE[topic]}>
        {note && (
          <p>
            <Prose text={note} />
          </p>
        )}
      </Empty>
    );
  const cell = (value: string | number | null, at: number) => {
    const format = columns[at]?.format ?? 'text';
    if (format === 'sql') return value === null ? null : <QueryText text={String(value)} />;
    return format === 'text' || typeof value !== 'number' ? value : NUMBERS[format](value);
  };
  return (
    <>
      <Table
        label={`Statistics of ${topic}`}
        columns={columns.map(({ title, format }) => ({ title, class: format in NUMBERS ? 'number' : undefined }))}
        rows={rows.map((row) => row.map(cell))}
      />
      {note && <p class="muted note">{note}</p>}
    </>
  );
}
