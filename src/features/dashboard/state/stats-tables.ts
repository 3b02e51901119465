// The tables of the Performance page, from the responses of `kornakctl stats`.
import type { StatsData } from '../../monitor/stats/stats.ts';
import type { StatsTable, StatsTopic } from '../protocol.ts';

type Column<Row> = readonly [
  title: string,
  format: StatsTable['columns'][number]['format'],
  value: (row: Row) => string | number | null,
];

function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[], note?: string): StatsTable {
  return {
    columns: columns.map(([title, format]) => ({ title, format })),
    rows: rows.map((row) => columns.map((column) => column[2](row))),
    note,
  };
}

export function statsTable<Topic extends StatsTopic>(topic: Topic, stats: StatsData[Topic]): StatsTable {
  return TABLES[topic](stats);
}

const TABLES: { readonly [Topic in StatsTopic]: (stats: StatsData[Topic]) => StatsTable } = {
  queries: ({ rows }) =>
    table(rows, [
      ['Query', 'sql', (row) => row.query],
      ['Database', 'text', (row) => row.database],
      ['Mean', 'ms', (row) => row.mean_ms],
      ['Slowest', 'ms', (row) => row.max_ms],
      ['Calls', 'count', (row) => row.calls],
      ['Total', 'ms', (row) => row.total_ms],
      ['Cache hits', 'percent', (row) => row.cache_hit_percent],
    ]),
  tables: ({ rows, table_count: count, skipped }) =>
    table(
      rows,
      [
        ['Table', 'sql', (row) => `${row.schema}.${row.table}`],
        ['Database', 'text', (row) => row.database],
        ['Size', 'bytes', (row) => row.total_bytes],
        ['Live rows', 'count', (row) => row.live_rows],
        ['Dead rows', 'count', (row) => row.dead_rows],
        ['Sequential scans', 'count', (row) => row.seq_scans],
        ['Index scans', 'count', (row) => row.index_scans],
      ],
      [
        ...(count > rows.length ? [`The ${rows.length} largest of ${count} tables.`] : []),
        ...skipped.map(({ database, reason }) => `Database ${database} could not be read: ${reason}.`),
      ].join(' '),
    ),
  locks: ({ rows }) =>
    table(rows, [
      ['Query', 'sql', (row) => row.query],
      ['PID', 'text', (row) => String(row.pid)],
      ['Blocked by', 'text', (row) => row.blocked_by.join(', ') || null],
      ['Waits for', 'text', (row) => (row.mode === null ? null : `${row.mode} on ${row.target}`)],
      ['State', 'text', (row) => row.state],
      ['User', 'text', (row) => row.user],
      ['Transaction age', 'ms', (row) => (row.transaction_seconds === null ? null : row.transaction_seconds * 1000)],
    ]),
};
