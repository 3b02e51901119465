import { useMemo, useState } from 'preact/hooks';
import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { type Fetched, useFetched } from '../api.ts';
import { Chart, type Metric } from '../components/chart.tsx';
import { Card, Empty, Segments, Table, WhenLoaded } from '../components/layout.tsx';
import { useMemberChoice } from '../components/member-choice.tsx';
import { Prose } from '../components/prose.tsx';
import { count, MINUTE_MS } from '../format.ts';
import type { Live, PageProps } from '../live.ts';
import type { Sample, StatsTable, StatsTopic } from '../protocol.ts';

const METRICS: readonly Metric[] = [
  { title: 'Replication lag', field: 'lagBytes', format: sizeText, isBytes: true },
  { title: 'Transactions per second', field: 'transactionsPerS', format: count, isBytes: false },
  { title: 'Connections', field: 'connections', format: count, isBytes: false },
  { title: 'WAL written per second', field: 'walBytesPerS', format: sizeText, isBytes: true },
];

const TOPICS = [
  ['queries', 'Slow queries'],
  ['tables', 'Tables'],
  ['locks', 'Locks'],
] as const;
const NONE = {
  queries: 'No query is recorded yet',
  tables: 'There are no tables',
  locks: 'No session waits for a lock',
};
const NUMBERS = { count, bytes: sizeText, ms: durationText, percent: (value: number) => `${count(value)}%` };

/** The server sends new samples by itself, so the whole hour is fetched only once a minute. */
function useHistory({ sampled = 0, recentSamples: recent }: Live): Fetched<readonly Sample[]> {
  const fetched = useFetched<readonly Sample[]>('history', Math.floor(sampled / MINUTE_MS));
  return useMemo(() => {
    const lastAt = fetched.value?.at(-1)?.at ?? 0;
    return { ...fetched, value: fetched.value?.concat(recent?.filter(({ at }) => at > lastAt) ?? []) };
  }, [fetched, recent]);
}

export function PerformancePage({ live, overview }: PageProps) {
  const history = useHistory(live);
  const [topic, setTopic] = useState<StatsTopic>('queries');
  const [member, memberSelect] = useMemberChoice(overview);
  const stats = useFetched<StatsTable>(`stats/${topic}?member=${encodeURIComponent(member)}`, live.sampled);
  const members = overview.members.map(({ name }) => name);
  return (
    <>
      <WhenLoaded data={history}>
        {(samples) => (
          <div class="columns">
            {METRICS.map((metric) => (
              <Chart key={metric.field} metric={metric} samples={samples} members={members} />
            ))}
          </div>
        )}
      </WhenLoaded>
      <Card
        title="Activity"
        aside={
          <>
            <Segments label="Statistics" value={topic} options={TOPICS} onChange={setTopic} />
            {memberSelect}
          </>
        }
      >
        <WhenLoaded data={stats}>{(table) => <Stats topic={topic} table={table} />}</WhenLoaded>
      </Card>
    </>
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
    if (format === 'sql') return value === null ? null : <div class="query">{value}</div>;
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
