// The tables of the Performance and Sessions pages, from the responses of `kornakctl stats` and `kornakctl sessions`.
import {
  canBeSignalled,
  clientText,
  type SessionList,
  type TreeSession,
  waitText,
} from '../../monitor/sessions/sessions.ts';
import { liveRows, tableNotes } from '../../monitor/stats/notes.ts';
import type { StatsData } from '../../monitor/stats/stats.ts';
import type { DatabaseSession, DatabaseSessions, Role, StatsTable, StatsTopic } from '../protocol.ts';
import { shownStatement } from './shown-statement.ts';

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

export function statsTable<Topic extends StatsTopic>(topic: Topic, stats: StatsData[Topic], role: Role): StatsTable {
  return TABLES[topic](stats, role);
}

const TABLES: { readonly [Topic in StatsTopic]: (stats: StatsData[Topic], role: Role) => StatsTable } = {
  queries: ({ rows, own_count: ownCount = 0 }, role) =>
    table(
      rows,
      [
        ['Query', 'sql', (row) => shownStatement(row.query, role, 'all')],
        ['Database', 'text', (row) => row.database],
        ['Mean', 'ms', (row) => row.mean_ms],
        ['Slowest', 'ms', (row) => row.max_ms],
        ['Calls', 'count', (row) => row.calls],
        ['Total', 'ms', (row) => row.total_ms],
        ['Cache hits', 'percent', (row) => row.cache_hit_percent],
      ],
      ownCount > 0 ? "Kornak's own queries are left out." : undefined,
    ),
  tables: (stats) =>
    table(
      stats.rows,
      [
        ['Table', 'sql', (row) => `${row.schema}.${row.table}`],
        ['Database', 'text', (row) => row.database],
        ['Size', 'bytes', (row) => row.total_bytes],
        ['Live rows', 'count', (row) => liveRows(row, (count) => count.toLocaleString('en'))],
        ['Dead rows', 'count', (row) => row.dead_rows],
        ['Sequential scans', 'count', (row) => row.seq_scans],
        ['Index scans', 'count', (row) => row.index_scans],
      ],
      [
        ...(stats.table_count > stats.rows.length
          ? [`The ${stats.rows.length} largest of ${stats.table_count} tables.`]
          : []),
        ...tableNotes(stats),
      ].join(' '),
    ),
  locks: ({ rows }, role) =>
    table(rows, [
      ['Query', 'sql', (row) => shownStatement(row.query, role, row.parsed ?? 'none')],
      ['PID', 'text', (row) => String(row.pid)],
      ['Blocked by', 'text', (row) => row.blocked_by.join(', ') || null],
      ['Waits for', 'text', (row) => (row.mode === null ? null : `${row.mode} on ${row.target}`)],
      ['State', 'text', (row) => row.state],
      ['User', 'text', (row) => row.user],
      ['Transaction age', 'ms', (row) => milliseconds(row.transaction_seconds)],
    ]),
};

export function shownSessions(list: SessionList, role: Role): DatabaseSessions {
  return {
    maxConnections: list.max_connections,
    total: list.total,
    active: list.active,
    idleInTransaction: list.idle_in_transaction,
    waitingForLock: list.waiting_for_lock,
    omittedCount: list.omitted_count,
    rows: list.rows.map((row) => shownSession(row, list.member, role)),
    crowdedProxies: list.crowded_proxies.map(({ is_full: isFull, summary }) => ({
      level: isFull ? 'critical' : 'warning',
      text: summary,
    })),
  };
}

function shownSession(row: TreeSession, member: string, role: Role): DatabaseSession {
  const { pid, depth, started_at: startedAt, waits_for_standby: waitsForStandby } = row;
  const queryStartedAt = row.query_started_at ?? undefined;
  return {
    pid,
    depth,
    name: row.application || row.backend_type,
    origin: [row.user, row.database, clientText(row)].filter(Boolean).join(' · '),
    blockingCount: row.blocking_count,
    blockedBy: row.blocked_by,
    state: row.state ?? 'running',
    stateMs: milliseconds(row.state_seconds),
    transactionMs: milliseconds(row.transaction_seconds),
    waitsFor: waitText(row),
    // The text has the application's values in it, and this list covers every session.
    query: role === 'operator' ? row.query : null,
    target:
      canBeSignalled(row) && startedAt !== null
        ? { member, pid, startedAt, queryStartedAt, transactionStartedAt: row.transaction_started_at, waitsForStandby }
        : undefined,
  };
}

function milliseconds(seconds: number | null): number | null {
  return seconds === null ? null : seconds * 1000;
}
