import { isRecord } from '../../core/model/json-record.ts';
import { DEFAULT_LOG, LOG_LEVELS, type LogConfig, type LogField, type LogLevel } from '../log-config.ts';
import { type Report, warn } from '../report.ts';
import type { LocalSchema } from '../settings/schema.ts';

export function decodeLog(section: LocalSchema['log'], report: Report): LogConfig {
  const input: Partial<NonNullable<typeof section>> = section ?? {};
  const type = input.type ?? DEFAULT_LOG.type;
  return {
    level: input.level ?? DEFAULT_LOG.level,
    type,
    tracebackLevel: input.traceback_level ?? DEFAULT_LOG.tracebackLevel,
    ...decodeFormat(input.format, type, report),
    dateFormat: input.dateformat,
    staticFields: input.static_fields ?? {},
    maxQueueSize: input.max_queue_size ?? DEFAULT_LOG.maxQueueSize,
    dir: input.dir,
    fileSizeBytes: input.file_size ?? DEFAULT_LOG.fileSizeBytes,
    fileCount: input.file_num ?? DEFAULT_LOG.fileCount,
    mode: input.mode,
    loggers: decodeLoggers(input.loggers ?? {}, report),
    deduplicatesHeartbeats: input.deduplicate_heartbeat_logs ?? false,
  };
}

/** A line stands for the attributes in it, and a list is for JSON alone. */
function decodeFormat(format: unknown, type: LogConfig['type'], report: Report): Pick<LogConfig, 'format' | 'fields'> {
  const plain = { format: DEFAULT_LOG.format, fields: DEFAULT_LOG.fields };
  if (format === undefined || format === null || format === '') return plain;
  if (typeof format === 'string') return { format, fields: fieldsOf(format) };
  if (type === 'plain' || !Array.isArray(format)) {
    const wanted = type === 'plain' ? 'must be text' : 'must be a list of attributes, or text';
    warn(report, { path: ['log', 'format'], reason: `${wanted}; the default is used` });
    return plain;
  }
  const fields = format.flatMap((item: unknown, index) => listedFields(item, index, report));
  return fields.length === 0 ? plain : { ...plain, fields };
}

function fieldsOf(format: string): readonly LogField[] {
  return [...format.matchAll(/%\((\w+)\)/g)].map(([, attribute = '']) => ({ attribute, key: attribute }));
}

/** An attribute, or a map of attributes and the keys they get. */
function listedFields(item: unknown, index: number, report: Report): readonly LogField[] {
  if (typeof item === 'string') return [{ attribute: item, key: item }];
  const pairs = isRecord(item) ? Object.entries(item) : [];
  const fields = pairs.flatMap(([attribute, key]) => (typeof key === 'string' ? [{ attribute, key }] : []));
  if (pairs.length === 0 || fields.length < pairs.length) {
    const reason = 'must be an attribute, or one with the key it gets; left out';
    warn(report, { path: ['log', 'format', String(index)], reason });
  }
  return fields;
}

function decodeLoggers(loggers: Readonly<Record<string, unknown>>, report: Report): Readonly<Record<string, LogLevel>> {
  const levels = Object.entries(loggers).flatMap(([name, value]) => {
    const level = LOG_LEVELS.find((known) => typeof value === 'string' && known === value.toUpperCase());
    if (level === undefined) {
      const reason = `must be a level: ${LOG_LEVELS.join(', ')}; left out`;
      warn(report, { path: ['log', 'loggers', name], reason });
    }
    return level === undefined ? [] : [[name, level] as const];
  });
  return Object.fromEntries(levels);
}
