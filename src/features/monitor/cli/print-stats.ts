// Turns statistics into tables for a terminal or a spreadsheet.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { csvText } from '../../../ctl/output/csv.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import type { ArchiverFacts, ReceiverFacts } from '../../health/facts/member-facts.ts';
import { plain, shortened } from '../text.ts';
import { liveRows, tableNotes } from '../stats/notes.ts';
import type { Stats, StatsView, TableRow } from '../stats/stats.ts';

type Value = string | number | null;
/** A title, the cell of a row, and optionally how a number is shown. Numbers are aligned to the right. */
type Column<Row> = readonly [title: string, value: (row: Row) => Value, format?: (value: number) => string];

/** `short` shortens queries to fit a line. `csv` has numbers without units. */
export type Style = 'short' | 'wide' | 'csv';
/** A line of text or a table. */
export type Block = string | ((style: Style) => string);

const QUERY_CHARS = 60;
const UNITS = new Map<unknown, string>([
  [sizeText, ' (bytes)'],
  [secondsText, ' (s)'],
  [durationText, ' (ms)'],
]);

const PRINTERS: {
  readonly [View in StatsView]: (stats: Stats<View>, style: Style) => readonly Block[];
} = {
  replication: ({ member, receiver, rows }) => [
    ...(receiver === null ? [] : [receiverLine(member, receiver)]),
    table(`Replication from ${member}`, rows, [
      ['Standby', (row) => row.name],
      ['Address', (row) => row.client_addr],
      ['State', (row) => row.state],
      ['Sync state', (row) => row.sync_state],
      ['Priority', (row) => row.sync_priority],
      ['Flush lag', (row) => row.flush_lag_bytes, sizeText],
      ['Replay lag', (row) => row.replay_lag_bytes, sizeText],
      ['Replay delay', (row) => row.replay_lag_seconds, secondsText],
    ]),
  ],
  wal: (wal) => {
    const rows = Object.entries({
      'Size of pg_wal': `${sizeText(wal.directory_bytes)} in ${wal.file_count} files`,
      max_wal_size: sizeText(wal.max_wal_size_bytes),
      'Retained by slots': sizeText(wal.retained_by_slots_bytes),
      Position: wal.lsn,
      'Last checkpoint': time(wal.last_checkpoint_at),
      'Written since then': sizeText(wal.since_checkpoint_bytes),
      ...archiverRows(wal.archiver),
    });
    return [
      table(`WAL on ${wal.member}`, rows, [
        ['Item', ([item]) => item],
        ['Value', ([, value]) => value],
      ]),
    ];
  },
  slots: ({ member, rows }) => [
    table(`Replication slots on ${member}`, rows, [
      ['Slot', (row) => row.name],
      ['Type', (row) => (row.plugin === null ? row.type : `${row.type} (${row.plugin})`)],
      ['Database', (row) => row.database],
      ['Active', (row) => (row.is_active ? 'yes' : 'no')],
      ['WAL status', (row) => row.wal_status],
      ['Retained WAL', (row) => row.retained_bytes, sizeText],
      ['xmin age', (row) => row.xmin_age],
    ]),
  ],
  connections: (stats, style) => [
    `${stats.total} of ${stats.max_connections} connections: ${stats.active} active (${stats.waiting_for_lock} waiting for a lock), ${stats.idle_in_transaction} idle in transaction, ${stats.idle} idle`,
    table(`Connections to ${stats.member}`, stats.rows, [
      ['PID', (row) => row.pid],
      ['Database', (row) => row.database],
      ['User', (row) => row.user],
      ['Client', (row) => row.client_addr ?? 'local'],
      ['State', (row) => row.state],
      ['Waits for', (row) => (row.state === 'active' ? row.wait_event : null)],
      ['Transaction', (row) => row.transaction_seconds, secondsText],
      ['Query', (row) => queryCell(row.query, style)],
    ]),
  ],
  queries: ({ member, rows, own_count: ownCount = 0 }, style) => [
    table(`Queries on ${member}`, rows, [
      ['Database', (row) => row.database],
      ['Calls', (row) => row.calls],
      ['Mean ms', (row) => row.mean_ms, (ms) => ms.toFixed(2)],
      ['Total', (row) => row.total_ms, durationText],
      ['Rows', (row) => row.rows],
      ['Cache hits', (row) => row.cache_hit_percent, (percent) => `${percent}%`],
      ['Query', (row) => queryCell(row.query, style)],
    ]),
    ...(ownCount > 0 ? [`Left out ${ownCount} of Kornak's own queries; --all includes them.`] : []),
  ],
  tables: (stats, style) => [
    table<TableRow>(`Tables on ${stats.member} (${stats.rows.length} of ${stats.table_count})`, stats.rows, [
      ['Database', (row) => row.database],
      ['Table', (row) => `${row.schema}.${row.table}`],
      ['Size', (row) => row.total_bytes ?? 'locked', sizeText],
      ...liveRowColumns(style),
      ['Dead rows', (row) => row.dead_rows],
      ['Inserted', (row) => row.inserted],
      ['Updated', (row) => row.updated],
      ['Deleted', (row) => row.deleted],
      ['Seq scans', (row) => row.seq_scans],
      ['Last vacuum', (row) => time(row.last_vacuum_at)],
    ]),
    ...tableNotes(stats),
  ],
  locks: ({ member, rows, waiting_count: count }, style) => [
    table(`Lock waits on ${member} (${count} waiting)`, rows, [
      ['PID', (row) => row.pid],
      ['Blocked by', (row) => row.blocked_by.join(', ')],
      ['Database', (row) => row.database],
      ['User', (row) => row.user],
      ['State', (row) => row.state],
      ['Waits for', (row) => (row.mode === null ? null : `${row.mode} on ${row.target}`)],
      ['Transaction', (row) => row.transaction_seconds, secondsText],
      ['Query', (row) => queryCell(row.query, style)],
    ]),
  ],
};

export function statsBlocks<View extends StatsView>(stats: Stats<View>, style: Style): readonly Block[] {
  return PRINTERS[stats.view](stats, style);
}

/** CSV has only the tables. */
export function blockLines(blocks: readonly Block[], style: Style): readonly string[] {
  return blocks
    .filter((block) => style !== 'csv' || typeof block !== 'string')
    .map((block) => (typeof block === 'string' ? plain(block) : block(style)));
}

export function queryCell(text: string | null, style: Style): string {
  return shortened(text ?? '', style === 'short' ? QUERY_CHARS : Infinity);
}

function liveRowColumns(style: Style): readonly Column<TableRow>[] {
  if (style === 'csv')
    return [
      ['Live rows', (row) => row.live_rows],
      ['Live rows source', (row) => row.live_rows_source],
    ];
  return [['Live rows', liveRows]];
}

export function table<Row>(title: string, rows: readonly Row[], columns: readonly Column<Row>[]): Block {
  return (style) => {
    if (style !== 'csv') return drawnTable(title, rows, columns);
    const names = columns.map(([name, , format]) => name + (UNITS.get(format) ?? ''));
    return csvText([names, ...rows.map((row) => columns.map(([, valueOf]) => plain(String(valueOf(row) ?? ''))))]);
  };
}

function drawnTable<Row>(title: string, rows: readonly Row[], columns: readonly Column<Row>[]): string {
  if (rows.length === 0) return plain(`${title}: none`);
  const heads = columns.map(([name, value]) => ({
    title: name,
    isRight: rows.some((row) => typeof value(row) === 'number'),
  }));
  const cells = rows.map((row) =>
    columns.map(([, valueOf, format = String]) => {
      const value = valueOf(row);
      return typeof value === 'number' ? format(value) : plain(value ?? '');
    }),
  );
  return prettyTable(heads, cells, plain(` ${title} `));
}

function time(iso: string | null): string | null {
  return iso === null ? null : localSeconds(new Date(iso));
}

function receiverLine(member: string, receiver: ReceiverFacts): string {
  const source = receiver.sender_host === null ? '' : ` from ${receiver.sender_host}:${receiver.sender_port}`;
  return plain(
    `${member} is a standby: ${receiver.status}${source}, ${sizeText(receiver.unreplayed_bytes ?? 0)} to replay`,
  );
}

function archiverRows(archiver: ArchiverFacts): Readonly<Record<string, Value>> {
  if (!archiver.is_enabled) return { Archiving: 'off' };
  const last = (wal: string | null, at: string | null): string => (wal === null ? '' : `; last ${wal} at ${time(at)}`);
  return {
    Archiving: `${archiver.is_failing ? 'failing' : 'on'}; ${archiver.waiting_files} files waiting`,
    Archived: archiver.archived_count + last(archiver.last_archived_wal, archiver.last_archived_at),
    Failures: archiver.failed_count + last(archiver.last_failed_wal, archiver.last_failed_at),
  };
}

export function secondsText(seconds: number): string {
  return durationText(seconds * 1000);
}
