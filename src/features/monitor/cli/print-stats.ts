// Turns statistics into tables for a terminal.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import type { ArchiverFacts, ReceiverFacts } from '../facts/member-facts.ts';
import { plain } from '../text.ts';
import type { Stats, StatsView } from '../stats/stats.ts';

type Value = string | number | null;
/** A title, the cell of a row, and optionally how a number is shown. Numbers are aligned to the right. */
type Column<Row> = readonly [title: string, value: (row: Row) => Value, format?: (value: number) => string];

const QUERY_CHARS = 60;

const PRINTERS: {
  readonly [View in StatsView]: (stats: Stats<View>, query: (text: string | null) => Value) => readonly string[];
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
  connections: (stats, query) => [
    `${stats.total} of ${stats.max_connections} connections: ${stats.active} active (${stats.waiting_for_lock} waiting for a lock), ${stats.idle_in_transaction} idle in transaction, ${stats.idle} idle`,
    table(`Connections to ${stats.member}`, stats.rows, [
      ['PID', (row) => row.pid],
      ['Database', (row) => row.database],
      ['User', (row) => row.user],
      ['Client', (row) => row.client_addr ?? 'local'],
      ['State', (row) => row.state],
      ['Waits for', (row) => (row.state === 'active' ? row.wait_event : null)],
      ['Transaction', (row) => row.transaction_seconds, secondsText],
      ['Query', (row) => query(row.query)],
    ]),
  ],
  queries: ({ member, rows }, query) => [
    table(`Queries on ${member}`, rows, [
      ['Database', (row) => row.database],
      ['Calls', (row) => row.calls],
      ['Mean ms', (row) => row.mean_ms, (ms) => ms.toFixed(2)],
      ['Total', (row) => row.total_ms, durationText],
      ['Rows', (row) => row.rows],
      ['Cache hits', (row) => row.cache_hit_percent, (percent) => `${percent}%`],
      ['Query', (row) => query(row.query)],
    ]),
  ],
  tables: ({ member, rows, table_count: count, skipped }) => [
    table(`Tables on ${member} (${rows.length} of ${count})`, rows, [
      ['Database', (row) => row.database],
      ['Table', (row) => `${row.schema}.${row.table}`],
      ['Size', (row) => row.total_bytes ?? 'locked', sizeText],
      ['Live rows', (row) => row.live_rows],
      ['Dead rows', (row) => row.dead_rows],
      ['Inserted', (row) => row.inserted],
      ['Updated', (row) => row.updated],
      ['Deleted', (row) => row.deleted],
      ['Seq scans', (row) => row.seq_scans],
      ['Last vacuum', (row) => time(row.last_vacuum_at)],
    ]),
    ...skipped.map(({ database, reason }) => plain(`Database ${database} was skipped: ${reason}`)),
  ],
  locks: ({ member, rows, waiting_count: count }, query) => [
    table(`Lock waits on ${member} (${count} waiting)`, rows, [
      ['PID', (row) => row.pid],
      ['Blocked by', (row) => row.blocked_by.join(', ')],
      ['Database', (row) => row.database],
      ['User', (row) => row.user],
      ['State', (row) => row.state],
      ['Waits for', (row) => (row.mode === null ? null : `${row.mode} on ${row.target}`)],
      ['Transaction', (row) => row.transaction_seconds, secondsText],
      ['Query', (row) => query(row.query)],
    ]),
  ],
};

/** Queries are shortened to fit a line, unless `isWide`. */
export function statsLines<View extends StatsView>(stats: Stats<View>, isWide: boolean): readonly string[] {
  const query = (text: string | null): string => {
    const characters = Array.from((text ?? '').replaceAll(/[ \t\r\n]+/g, ' ').trim());
    const isShort = isWide || characters.length <= QUERY_CHARS;
    return isShort ? characters.join('') : `${characters.slice(0, QUERY_CHARS - 3).join('')}...`;
  };
  return PRINTERS[stats.view](stats, query);
}

function table<Row>(title: string, rows: readonly Row[], columns: readonly Column<Row>[]): string {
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

function secondsText(seconds: number): string {
  return durationText(seconds * 1000);
}
