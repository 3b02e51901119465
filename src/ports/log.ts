export type LogLevel = 'DEBUG' | 'INFO' | 'WARNING' | 'ERROR' | 'CRITICAL';

/** Logs without blocking the caller. The field `error` holds a thrown value, whose stack or message is logged. */
export interface Log {
  log(level: LogLevel, text: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** Lines that wait to be written, and those that were dropped since the start. */
export interface LogBacklog {
  readonly waiting: number;
  readonly lost: number;
}

/** A log line as it was written. */
export interface RecentLine {
  /** Higher for each later line. */
  readonly id: number;
  readonly at_ms: number;
  readonly text: string;
}
