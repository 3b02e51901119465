// Splits log text into timed records. It recognizes the timestamps of the agent, PostgreSQL, etcd and syslog.
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import { messagesIn } from '../../../postgres/access/logs/log-messages.ts';
import type { LogRecord } from './logs.ts';

export interface LogStyle {
  readonly format: 'stderr' | 'csvlog' | 'jsonlog';
  /** For times without an offset. Defaults to this machine's zone. */
  readonly zone?: string | undefined;
  /** When the file was last written. It dates lines without a timestamp, and supplies a missing year. */
  readonly modifiedMs: number;
}

interface Stamp {
  readonly atMs: number;
  /** The line without the timestamp, if that was at its start. */
  readonly rest: string;
}

const PREFIX_CHARS = 200;
const ISO =
  /(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d):(\d\d):(\d\d)(?:[.,](\d{1,9}))?(?: ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)\b| ([A-Z][A-Za-z]{1,3}T|MSK|WIB|WITA)\b)?/;
const SYSLOG = /^([A-Z][a-z]{2}) ([ \d]\d) (\d\d):(\d\d):(\d\d)/;
/** PostgreSQL's %n. */
const EPOCH = /(?<![\d.])(\d{10}\.\d{3})\d*/;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** A line without a timestamp continues the record before it. */
export function recordsIn(text: string, style: LogStyle): readonly LogRecord[] {
  const records: { atMs: number; text: string; raw: string }[] = [];
  const undated: string[] = [];
  for (const line of text.split(/\r?\n/).filter((each) => each !== '')) {
    const stamp = stampOf(line, style);
    const last = records.at(-1);
    if (stamp !== undefined) records.push({ atMs: stamp.atMs, text: stamp.rest, raw: line });
    else if (last === undefined) undated.push(line);
    else Object.assign(last, { text: `${last.text}\n${line}`, raw: `${last.raw}\n${line}` });
  }
  const firstMs = records[0]?.atMs ?? Math.floor(style.modifiedMs);
  return [
    ...undated.map((line) => ({ atMs: firstMs, text: line })),
    ...records.map(({ atMs, text: rest, raw }) => ({ atMs, text: readable(raw, style.format) ?? rest })),
  ];
}

/** The time of the first line that has one. */
export function firstTime(text: string, style: LogStyle): number | undefined {
  for (const line of text.split('\n')) {
    const stamp = stampOf(line, style);
    if (stamp !== undefined) return stamp.atMs;
  }
  return undefined;
}

function readable(raw: string, format: LogStyle['format']): string | undefined {
  const messages = format === 'stderr' ? [] : messagesIn(raw, format);
  // As in a plain log with setup's prefix, a client's address comes first, and a tab starts a further line of a message.
  const lines = messages.map(
    ({ client, severity, text }) =>
      `${client === undefined ? '' : `${client} `}${severity}:  ${text.replaceAll('\n', '\n\t')}`,
  );
  return lines.length === 0 ? undefined : lines.join('\n');
}

export function stampOf(line: string, { zone, modifiedMs }: Omit<LogStyle, 'format'>): Stamp | undefined {
  if (/^\s/.test(line)) return undefined;
  // A time after PostgreSQL's severity is part of the message.
  const prefix = line.slice(0, PREFIX_CHARS).split(':  ', 1)[0] ?? '';
  const stamp = (match: RegExpExecArray, atMs: number): Stamp | undefined =>
    Number.isNaN(atMs) ? undefined : { atMs, rest: match.index === 0 ? line.slice(match[0].length).trimStart() : line };
  const syslog = SYSLOG.exec(prefix);
  if (syslog !== null && MONTHS.includes(syslog[1] ?? '')) return stamp(syslog, syslogMs(syslog, modifiedMs));
  const iso = ISO.exec(prefix);
  if (iso !== null) return stamp(iso, isoMs(iso, zone));
  const epoch = EPOCH.exec(prefix);
  return epoch === null ? undefined : stamp(epoch, Math.round(Number(epoch[1]) * 1000));
}

function isoMs(
  [, year, month, day, hour, minute, second, fraction = '', offset]: RegExpExecArray,
  zone: string | undefined,
): number {
  const text = `${year}-${month}-${day}T${hour}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const asUtcMs = Date.parse(`${text}Z`);
  if (offset !== undefined) return asUtcMs - offsetMs(offset);
  const zoneOffsetMs = zone === undefined || Number.isNaN(asUtcMs) ? undefined : offsetIn(zone, asUtcMs);
  return zoneOffsetMs === undefined ? Date.parse(text) : asUtcMs - zoneOffsetMs;
}

function offsetMs(text: string): number {
  const [, sign, hours = '0', minutes = '0'] = /([+-])(\d\d):?(\d\d)?/.exec(text) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** Consecutive lines nearly always share it, and a lookup is slow. */
let lastOffset: { readonly key: string; readonly ms: number | undefined } | undefined;

/** The zone's offset at a wall-clock time. Undefined if the zone is unknown. */
function offsetIn(timeZone: string, wallMs: number): number | undefined {
  const key = `${timeZone} ${Math.floor(wallMs / 900_000)}`;
  if (lastOffset?.key === key) return lastOffset.ms;
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
    const at = (ms: number): number => offsetMs(format.format(ms).split('GMT')[1] ?? '');
    lastOffset = { key, ms: at(wallMs - at(wallMs)) };
  } catch {
    lastOffset = { key, ms: undefined };
  }
  return lastOffset.ms;
}

function syslogMs([, month = '', ...numbers]: RegExpExecArray, modifiedMs: number): number {
  const [day, hour, minute, second] = numbers.map(Number);
  const inYear = (year: number): number => new Date(year, MONTHS.indexOf(month), day, hour, minute, second).getTime();
  const year = new Date(modifiedMs).getFullYear();
  return inYear(year) > modifiedMs + DAY_MS ? inYear(year - 1) : inYear(year);
}
