import { isRecord } from '../../core/basics/json-record.ts';
import { withoutFinalBreaks } from '../../core/settings/parameter-text.ts';
import { warn } from '../report.ts';
import { below, kind, type Place, section, type ValuesOf } from '../settings/declaration.ts';
import { flag, freeMap, integer, oneOf, parseAnyText, parseMap, text } from '../settings/kinds.ts';
import { EMPTY_DOCUMENT } from '../sources/config-document.ts';

const LOG_LEVELS = ['DEBUG', 'INFO', 'WARN', 'WARNING', 'ERROR', 'FATAL', 'CRITICAL'] as const;
const DEFAULT_FORMAT = '%(asctime)s %(levelname)s: %(message)s';

type LogLevel = (typeof LOG_LEVELS)[number];

const SETTINGS = {
  level: oneOf(...LOG_LEVELS)({
    key: 'level',
    env: ['LOGLEVEL', 'LOG_LEVEL'],
    default: 'INFO',
    description: 'Lowest level that is logged.',
  }),
  type: oneOf(
    'plain',
    'json',
  )({ key: 'type', env: 'LOG_TYPE', default: 'plain', isLenient: true, description: 'Output format.' }),
  tracebackLevel: oneOf(
    'DEBUG',
    'ERROR',
  )({
    key: 'traceback_level',
    env: 'LOG_TRACEBACK_LEVEL',
    default: 'ERROR',
    isLenient: true,
    description: 'With DEBUG, stack traces are logged only if level is DEBUG.',
  }),
  format: kind(
    { types: ['text', 'list'] },
    (value) => value,
  )({
    key: 'format',
    env: ['LOGFORMAT', 'LOG_FORMAT'],
    default: DEFAULT_FORMAT,
    description: 'Line format with Python logging attributes such as %(message)s. For JSON, a list of attributes.',
  }),
  dateFormat: kind({ types: ['text'] }, (value) => withoutFinalBreaks(parseAnyText(value)))({
    key: 'dateformat',
    env: ['LOG_DATEFMT', 'LOG_DATEFORMAT'],
    description: 'Time format, as for strftime. The default is YYYY-MM-DD HH:MM:SS,mmm in local time.',
  }),
  staticFields: freeMap({
    key: 'static_fields',
    env: 'LOG_STATIC_FIELDS',
    isLenient: true,
    default: {},
    description: 'Fields added to every JSON line.',
  }),
  maxQueueSize: integer({
    key: 'max_queue_size',
    env: 'LOG_MAX_QUEUE_SIZE',
    default: 1000,
    min: 0,
    description:
      'Maximum number of lines waiting to be written. Further lines are dropped and counted. 0 means 100000.',
  }),
  dir: text({
    key: 'dir',
    env: 'LOG_DIR',
    description:
      'Directory for patroni.log. If unset, the log goes to stderr. The journal of systemd gets it in either case.',
  }),
  fileSizeBytes: integer({
    key: 'file_size',
    env: 'LOG_FILE_SIZE',
    default: 25_000_000,
    min: 0,
    unit: 'bytes',
    description: 'Size at which the log file is rotated. 0 turns rotation off.',
  }),
  fileCount: integer({
    key: 'file_num',
    env: 'LOG_FILE_NUM',
    default: 4,
    min: 0,
    description: 'Number of rotated log files to keep.',
  }),
  mode: integer({
    key: 'mode',
    env: 'LOG_MODE',
    min: 0,
    max: 0o777,
    isLenient: true,
    description: 'Permissions of the log files, such as 0644.',
  }),
  loggers: kind(
    { types: ['map'] },
    parseLoggers,
  )({
    key: 'loggers',
    env: 'LOG_LOGGERS',
    default: {},
    description: 'Levels by logger: patroni, or patroni.ha, .api, .postgresql, .config, .dcs and .watchdog.',
  }),
  deduplicatesHeartbeats: flag({
    key: 'deduplicate_heartbeat_logs',
    env: 'LOG_DEDUPLICATE_HEARTBEAT_LOGS',
    default: false,
    isLenient: true,
    description: 'Skip a heartbeat line that is identical to the previous one.',
  }),
};

/** An attribute of a log record, by its name in Python's logging, and its key in JSON output. */
interface LogField {
  readonly attribute: string;
  readonly key: string;
}

export interface LogConfig extends ValuesOf<typeof SETTINGS> {
  /** The format of a plain line. */
  readonly format: string;
  /** The fields of a JSON line, in order. `staticFields` follow them. */
  readonly fields: readonly LogField[];
}

export const LOG = section(SETTINGS, {
  finish: (values, place): LogConfig => ({
    ...values,
    maxQueueSize: values.maxQueueSize || 100_000,
    fileSizeBytes: values.fileSizeBytes || Number.MAX_SAFE_INTEGER,
    ...decodeFormat(values, below(place, 'format')),
  }),
})({ key: 'log', default: {}, description: "The agent's log." });

export const DEFAULT_LOG = LOG.decode({}, { path: [], report: { document: EMPTY_DOCUMENT, findings: [] } });

/** A text format also selects the JSON fields. A list is valid only for JSON. */
function decodeFormat({ format, type }: ValuesOf<typeof SETTINGS>, place: Place): Pick<LogConfig, 'format' | 'fields'> {
  if (typeof format === 'string') return { format: withoutFinalBreaks(format), fields: fieldsOf(format) };
  const plain = { format: DEFAULT_FORMAT, fields: fieldsOf(DEFAULT_FORMAT) };
  if (type === 'plain' || !Array.isArray(format)) {
    const wanted = type === 'plain' ? 'must be text' : 'must be a list of attributes, or text';
    warn(place.report, 'invalidValue', { path: place.path, reason: `${wanted}; the default is used` });
    return plain;
  }
  const fields = format.flatMap((item: unknown, index) => listedFields(item, below(place, String(index))));
  return fields.length === 0 ? plain : { ...plain, fields };
}

function fieldsOf(format: string): readonly LogField[] {
  return [...format.matchAll(/%\((\w+)\)/g)].map(([, attribute = '']) => ({ attribute, key: attribute }));
}

/** An attribute, or a map from attributes to their keys. */
function listedFields(item: unknown, { path, report }: Place): readonly LogField[] {
  if (typeof item === 'string') return [{ attribute: item, key: item }];
  const pairs = isRecord(item) ? Object.entries(item) : [];
  const fields = pairs.flatMap(([attribute, key]) => (typeof key === 'string' ? [{ attribute, key }] : []));
  if (pairs.length === 0 || fields.length < pairs.length)
    warn(report, 'invalidValue', {
      path,
      reason: 'must be an attribute name, or a map from an attribute to its JSON key; ignored',
    });
  return fields;
}

function parseLoggers(loggers: unknown, { path, report }: Place): Readonly<Record<string, LogLevel>> {
  const levels = Object.entries(parseMap(loggers)).flatMap(([name, value]) => {
    const level = LOG_LEVELS.find((known) => typeof value === 'string' && known === value.toUpperCase());
    if (level !== undefined) return [[name, level] as const];
    warn(report, 'invalidValue', {
      path: [...path, name],
      reason: `must be a level: ${LOG_LEVELS.join(', ')}; ignored`,
    });
    return [];
  });
  return Object.fromEntries(levels);
}
