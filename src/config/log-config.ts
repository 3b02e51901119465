export const LOG_LEVELS = ['DEBUG', 'INFO', 'WARN', 'WARNING', 'ERROR', 'FATAL', 'CRITICAL'] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

/** An attribute of a record, by the name that Python's logging gives it, and the key it gets in JSON. */
export interface LogField {
  readonly attribute: string;
  readonly key: string;
}

export const DEFAULT_LOG: LogConfig = {
  level: 'INFO',
  type: 'plain',
  tracebackLevel: 'ERROR',
  format: '%(asctime)s %(levelname)s: %(message)s',
  fields: ['asctime', 'levelname', 'message'].map((key) => ({ attribute: key, key })),
  dateFormat: undefined,
  staticFields: {},
  maxQueueSize: 1000,
  dir: undefined,
  fileSizeBytes: 25_000_000,
  fileCount: 4,
  mode: undefined,
  loggers: {},
  deduplicatesHeartbeats: false,
};

/** `log`: all of it may change while the agent runs. */
export interface LogConfig {
  readonly level: LogLevel;
  readonly type: 'plain' | 'json';
  /** DEBUG: a stack is logged only at that level; otherwise an error's text ends its line. */
  readonly tracebackLevel: 'DEBUG' | 'ERROR';
  /** A plain line, with attributes as `%(message)s`. */
  readonly format: string;
  /** A JSON line, in this order; `staticFields` follow. */
  readonly fields: readonly LogField[];
  /** As for strftime; undefined: `YYYY-MM-DD HH:MM:SS,mmm` in local time. */
  readonly dateFormat: string | undefined;
  readonly staticFields: Readonly<Record<string, unknown>>;
  /** Records that may wait to be written. */
  readonly maxQueueSize: number;
  /** Where `patroni.log` is written; undefined: stderr. */
  readonly dir: string | undefined;
  /** A file that has grown to it is rotated. */
  readonly fileSizeBytes: number;
  /** Rotated files that are kept. */
  readonly fileCount: number;
  /** Permissions of the files; undefined: as the system makes them. */
  readonly mode: number | undefined;
  /** Levels of parts of the agent, by names such as `patroni.api`. */
  readonly loggers: Readonly<Record<string, LogLevel>>;
  /** A heartbeat line equal to the one before is left out. */
  readonly deduplicatesHeartbeats: boolean;
}
