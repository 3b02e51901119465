import { useState } from 'preact/hooks';
import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { useFetched } from '../api.ts';
import { Card, Empty, Segments, Select, Table, WhenLoaded } from '../components/layout.tsx';
import { useMemberChoice } from '../components/member-choice.tsx';
import { Prose } from '../components/prose.tsx';
import { QueryText } from '../components/query-text.tsx';
import { count, percent } from '../format.ts';
import type { PageProps } from '../live.ts';
import type { StatsTable, StatsTopic } from '../protocol.ts';

const TOPICS = [
  ['queries', 'Queries'],
  ['tables', 'Tables'],
  ['locks', 'Locks'],
] as const;
const NONE = {
  queries: 'No query is recorded yet',
  tables: 'No table was found',
  locks: 'No session waits for a lock',
};
const NUMBERS = { count, bytes: sizeText, ms: durationText, percent };

export function Activity({ live, overview }: PageProps) {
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
    <Card title="Current statistics" aside={controls}>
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
