// The response of `GET /kornak/monitor/logs`.

export const LOG_SOURCES = ['agent', 'postgres', 'etcd', 'haproxy'] as const;
export type LogSource = (typeof LOG_SOURCES)[number];

export const DEFAULT_LINES = 200;
export const LINES_MAX = 10_000;

export interface LogEntry {
  /** ISO 8601 in UTC, so the texts sort by time. */
  readonly time: string;
  readonly member: string;
  readonly source: LogSource;
  /** Without its timestamp. It may have several lines. */
  readonly text: string;
}

export interface MemberLogs {
  /** Oldest first. */
  readonly entries: readonly LogEntry[];
  /** Older entries of the requested period were left out. */
  readonly is_truncated: boolean;
  /** Logs that exist but could not be read in full. */
  readonly notes: readonly { readonly source: LogSource; readonly text: string }[];
  /** Pass it as `after` to get only newer entries. */
  readonly cursor: string;
}

/** A message from one source. */
export interface LogRecord {
  readonly atMs: number;
  readonly text: string;
}

/** What to read from one source. */
export interface LogWindow {
  readonly sinceMs: number | undefined;
  readonly untilMs: number | undefined;
  readonly lines: number;
  readonly after: Cursor | undefined;
}

export interface Cursor {
  /** When the previous read began. */
  readonly atMs: number;
  /** How far each file or journal has been read. */
  readonly positions: Readonly<Record<string, number>>;
}

export interface SourceLogs {
  readonly records: readonly LogRecord[];
  readonly positions: Cursor['positions'];
  readonly isTruncated: boolean;
  readonly note?: string;
}

export function isInWindow({ atMs }: LogRecord, { sinceMs = -Infinity, untilMs = Infinity }: LogWindow): boolean {
  return atMs >= sinceMs && atMs <= untilMs;
}

/** Entries with the same time keep their order. */
export function inTimeOrder(entries: readonly LogEntry[]): readonly LogEntry[] {
  return entries.toSorted((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
}
