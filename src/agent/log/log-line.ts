// Formats a log record. Attribute names are those of Python's logging module, as in Patroni configurations.
import type { LogConfig } from '../../config/sections/log.ts';
import { masked } from '../../core/settings/mask.ts';
import type { LogLevel } from '../../ports/log.ts';
import { timeText } from './time-text.ts';

export interface LogRecord {
  readonly at: Date;
  readonly level: LogLevel;
  /** The logger name, such as `patroni.ha`. */
  readonly name: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly stack?: string | undefined;
}

export const LEVEL_NUMBERS = {
  DEBUG: 10,
  INFO: 20,
  WARN: 30,
  WARNING: 30,
  ERROR: 40,
  FATAL: 50,
  CRITICAL: 50,
} as const;

/** `%(name)-8.3s`: attribute, flags, width, precision, kind. */
const PLACEHOLDER = /%%|%\((\w+)\)([-0 +#]*)(\d{0,3})(?:\.(\d{1,2}))?([a-z])/g;

/** Includes the newline. Fields follow the text as `key=value` in a plain line, and follow the configured keys in JSON. */
export function logLine(record: LogRecord, config: LogConfig): string {
  return `${config.type === 'json' ? jsonLine(record, config) : plainLine(record, config)}\n`;
}

function plainLine(record: LogRecord, config: LogConfig): string {
  const details = Object.entries(record.fields).map(([key, value]) => ` ${key}=${shown(value)}`);
  const attributes = attributesOf({ ...record, text: record.text.trimEnd() + details.join('') }, config);
  const line = config.format.replaceAll(
    PLACEHOLDER,
    (whole, name: string | undefined, ...how: (string | undefined)[]) =>
      name === undefined ? whole.slice(1) : formatted(attributes.get(name) ?? '-', how),
  );
  return (record.stack === undefined ? line : `${line}\n${masked(record.stack)}`).replaceAll(/\r\n?|\n/g, '\n\t');
}

function formatted(
  value: string | number,
  [flags = '', width, precision, kind]: readonly (string | undefined)[],
): string {
  const digits = precision === undefined ? undefined : Number(precision);
  const isNumber = typeof value === 'number' && kind !== 's';
  const text = isNumber
    ? kind === 'f'
      ? value.toFixed(digits ?? 6)
      : String(Math.trunc(value))
    : String(value).slice(0, digits);
  return flags.includes('-')
    ? text.padEnd(Number(width))
    : text.padStart(Number(width), flags.includes('0') ? '0' : ' ');
}

function jsonLine(record: LogRecord, config: LogConfig): string {
  const attributes = attributesOf(record, config);
  const named = Object.fromEntries(config.fields.map(({ attribute, key }) => [key, attributes.get(attribute) ?? null]));
  const configured = { ...named, ...config.staticFields };
  // Spread twice, so that the configured keys come first and no field overrides them.
  return jsonText({ ...configured, ...record.fields, ...configured, exc_info: record.stack });
}

function attributesOf(
  { at, level, name, text }: LogRecord,
  { dateFormat }: LogConfig,
): ReadonlyMap<string, string | number> {
  const msecs = at.getMilliseconds();
  return new Map(
    Object.entries({
      asctime: timeText(at, dateFormat ?? `%F %T,${String(msecs).padStart(3, '0')}`),
      created: at.getTime() / 1000,
      msecs,
      relativeCreated: performance.now(),
      levelname: level,
      levelno: LEVEL_NUMBERS[level],
      message: masked(text),
      name,
      module: name.slice(name.lastIndexOf('.') + 1),
      process: process.pid,
      processName: 'MainProcess',
      thread: process.pid,
      threadName: 'MainThread',
    }),
  );
}

function shown(value: unknown): string {
  if (typeof value === 'string' && /^[\w./:-]+$/.test(value)) return value;
  return value === undefined || typeof value === 'number' || typeof value === 'bigint'
    ? String(value)
    : jsonText(value);
}

function jsonText(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    typeof inner === 'bigint' || typeof inner === 'string' ? masked(String(inner)) : inner,
  );
}
