// Reads every time on the command line. A restore to the wrong hour loses data, so `parseTypedTime` guesses nothing.
import { DAY_MS, MINUTE_MS } from '../core/basics/magnitudes.ts';
import { RESTORE_ERRORS } from '../errors/features/restore.ts';
import { WrongUsage } from '../system/refusal.ts';
import { amountsMs } from './typed-duration.ts';

const ABSOLUTE =
  /^(?<day>\d{4}[-/.]\d\d?[-/.]\d\d?|\d{8}|today|yesterday|tomorrow)(?:T| | at )(?<hour>\d\d?(?=:)|\d\d):?(?<minute>\d\d)(?::?(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)?(?: ?(?<half>[ap]m)\b)? ?(?<zone>.*)$/i;
/** Abbreviations with one meaning: their offset in hours, and a zone that uses them. */
const ABBREVIATIONS = new Map<string, readonly [hours: number, zone: string]>([
  ['WET', [0, 'Europe/Lisbon']],
  ['WEST', [1, 'Europe/Lisbon']],
  ['CET', [1, 'Europe/Berlin']],
  ['CEST', [2, 'Europe/Berlin']],
  ['EET', [2, 'Europe/Helsinki']],
  ['EEST', [3, 'Europe/Helsinki']],
  ['MSK', [3, 'Europe/Moscow']],
  ['SAST', [2, 'Africa/Johannesburg']],
  ['HKT', [8, 'Asia/Hong_Kong']],
  ['JST', [9, 'Asia/Tokyo']],
  ['KST', [9, 'Asia/Seoul']],
  ['AEST', [10, 'Australia/Sydney']],
  ['AEDT', [11, 'Australia/Sydney']],
  ['NZST', [12, 'Pacific/Auckland']],
  ['NZDT', [13, 'Pacific/Auckland']],
  ['EST', [-5, 'America/New_York']],
  ['EDT', [-4, 'America/New_York']],
  ['MDT', [-6, 'America/Denver']],
  ['PDT', [-7, 'America/Los_Angeles']],
]);
const NUMERIC_DATE = /^(\d\d?)([./-])(\d\d?)\2(\d{4}),?(?= |$)/;
const MONTHS = 'january february march april may june july august september october november december'.split(' ');
const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];
const WEEKDAY = /^(sun|mon|tue|wed|thu|fri|sat)[a-z]*,? /i;
/** The forms of `date`, of mail headers and of prose, after the weekday. */
const NAMED_MONTH = [
  /^(?<month>[a-z]{3,}) (?<day>\d\d?),? (?<year>\d{4}),? (?<time>.+)$/i,
  /^(?<day>\d\d?)[ -](?<month>[a-z]{3,})[ -](?<year>\d{4}),? (?<time>.+)$/i,
  /^(?<month>[a-z]{3,}) (?<day>\d\d?) (?<time>.+) (?<year>\d{4})$/i,
  /^(?<day>\d\d?) (?<month>[a-z]{3,}) (?<time>.+) (?<year>\d{4})$/i,
];
const PROCESS_ZONE = '';
const ADD_OFFSET = 'add an offset, such as +03:00 or UTC';

/** Returns ISO 8601 in UTC, with microseconds if they were typed. `localZone` applies if the text names none. */
export function parseTypedTime(typed: string, now: Date, localZone: string): string {
  const text = typed.trim().replaceAll(/\s+/g, ' ');
  const agoMs = relativeMs(text.toLowerCase());
  if (agoMs !== undefined) return new Date(now.getTime() - agoMs).toISOString();
  return absoluteTime(text, now, localZone);
}

/**
 * For times that put no data at risk. A date is its midnight, a duration counts from now, and a time of day is its nearest
 * occurrence in that direction.
 */
export function parseLooseTime(typed: string, now: Date, direction: 'past' | 'future'): string {
  const sign = direction === 'past' ? -1 : 1;
  const text = typed.trim().replace(/^(\d{4}-\d\d-\d\d|today|yesterday)\s*(Z|UTC|[+-][\d:]+)?$/i, '$1 00:00$2');
  const ms = amountsMs(text);
  if (ms !== undefined) return new Date(Math.max(0, now.getTime() + sign * ms)).toISOString();
  if (/^([01]?\d|2[0-3])(:[0-5]\d){1,2}$/.test(text)) {
    const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map(Number);
    const at = new Date(now);
    if (sign * (at.setHours(hours, minutes, seconds, 0) - now.getTime()) < 0) at.setDate(at.getDate() + sign);
    return at.toISOString();
  }
  if (!/^\d{4}-\d\d-\d\d[T ][\d:.]+$/i.test(text)) return parseTypedTime(text, now, PROCESS_ZONE);
  // Date also has an offset for the hour in which the clocks change.
  const wall = parseTypedTime(text, now, 'UTC');
  return new Date(Date.parse(wall) + new Date(wall.slice(0, -1)).getTimezoneOffset() * MINUTE_MS).toISOString();
}

/** Writes a parsed time with the offset that was typed, or else with the local one. */
export function withTypedOffset(iso: string, typed: string): string {
  const zone = /(?::\d\d(?:\.\d+)?|-\d\d-\d\d) ?(Z|UTC|[+-][\d:]+)$/i.exec(typed.trim())?.[1] ?? PROCESS_ZONE;
  const offsetMs = offsetsOf(zone, typed)(Date.parse(iso));
  const wall = new Date(Date.parse(iso) + offsetMs).toISOString().slice(0, 19);
  const fraction = /(?<=:\d\d)\.\d+/.exec(typed)?.[0] ?? '';
  return `${wall}${fraction}${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}

function absoluteTime(text: string, now: Date, localZone: string): string {
  const parts = ABSOLUTE.exec(yearFirst(text))?.groups;
  if (parts === undefined) throw unreadable(text);
  const { day = '', hour = '', minute, second = '00', fraction = '', half, zone = '' } = parts;
  const [hours, region] = zoneOf(zone, localZone);
  const offsetAt = offsetsOf(region, text);
  const wall = `${dateOf(day.toLowerCase(), now.getTime() + offsetAt(now.getTime()))}T${hourOf(hour, half, text)}:${minute}:${second}`;
  const wallMs = Date.parse(`${wall}Z`);
  // Date accepts February 30.
  if (Number.isNaN(wallMs) || !new Date(wallMs).toISOString().startsWith(wall)) throw invalid(text);
  const digits = fraction.slice(0, 6).padEnd(3, '0');
  const atMs = hours === undefined ? onlyInstant(wallMs, offsetAt, text) : inSeason(wallMs, hours, offsetAt, text);
  return new Date(atMs).toISOString().replace('.000', `.${digits}`);
}

/** Rewrites a date that has only one meaning as YYYY-MM-DD. With dots the day comes first; otherwise the numbers must show it. */
function yearFirst(text: string): string {
  const [date, first, separator, second, year] = NUMERIC_DATE.exec(text) ?? [];
  if (date === undefined) return withoutMonthName(text);
  const rest = text.slice(date.length);
  if (Number(second) > 12) return `${year}-${first}-${second}${rest}`;
  const isDayFirst = separator === '.' || Number(first) > 12 || Number(first) === Number(second);
  return isDayFirst ? `${year}-${second}-${first}${rest}` : text;
}

function withoutMonthName(text: string): string {
  const found = NAMED_MONTH.map((form) => form.exec(text.replace(WEEKDAY, ''))?.groups).find(Boolean);
  if (found === undefined) return text;
  const { year, month = '', day, time } = found;
  const index = MONTHS.findIndex((name) => name.startsWith(month.toLowerCase()));
  if (index < 0) throw invalid(text);
  const weekday = WEEKDAY.exec(text)?.[1]?.toLowerCase();
  if (weekday !== undefined && weekday !== WEEKDAYS[new Date(Date.UTC(Number(year), index, Number(day))).getUTCDay()])
    throw ambiguous(text, 'the weekday does not match the date', 'correct one of them');
  return `${year}-${index + 1}-${day} ${time}`;
}

/** The offset that an abbreviation stands for, and the zone to look up. */
function zoneOf(typed: string, localZone: string): readonly [hours: number | undefined, zone: string] {
  return ABBREVIATIONS.get(typed.toUpperCase()) ?? [undefined, typed === '' ? localZone : typed];
}

/** `half` is AM or PM, if one was typed. */
function hourOf(hour: string, half: string | undefined, text: string): string {
  if (half === undefined) return hour.padStart(2, '0');
  if (Number(hour) < 1 || Number(hour) > 12) throw invalid(text);
  return String((Number(hour) % 12) + (half.toLowerCase() === 'pm' ? 12 : 0)).padStart(2, '0');
}

/** People also write CET for the summer time, which is an hour off. */
function inSeason(wallMs: number, hours: number, offsetAt: OffsetAt, text: string): number {
  const offsetMs = hours * 60 * MINUTE_MS;
  if (offsetAt(wallMs - offsetMs) === offsetMs) return wallMs - offsetMs;
  throw ambiguous(text, 'that zone usually has another offset on that date', ADD_OFFSET);
}

function relativeMs(text: string): number | undefined {
  if (text === 'now') return 0;
  const [, ago, ahead] = /^(?:(.+) ago|in (.+))$/.exec(text) ?? [];
  const ms = amountsMs(ago ?? ahead ?? '');
  return ms !== undefined && ago === undefined ? -ms : ms;
}

function dateOf(day: string, wallNowMs: number): string {
  const [, ...numbers] = /^(\d{4})\D?(\d\d?)\D?(\d\d?)$/.exec(day) ?? [];
  if (numbers.length > 0) return numbers.map((number) => number.padStart(2, '0')).join('-');
  return new Date(wallNowMs + (['yesterday', 'today', 'tomorrow'].indexOf(day) - 1) * DAY_MS)
    .toISOString()
    .slice(0, 10);
}

/** The zone's offset from UTC at an instant, in milliseconds. */
type OffsetAt = (atMs: number) => number;

function offsetsOf(zone: string, text: string): OffsetAt {
  if (zone === PROCESS_ZONE) return (atMs) => -new Date(atMs).getTimezoneOffset() * MINUTE_MS;
  if (/^(z|utc|gmt)$/i.test(zone)) return () => 0;
  const fixedMs = fixedOffsetMs(zone);
  if (fixedMs !== undefined) return () => fixedMs;
  if (/^(utc|gmt) ?[+-]\d/i.test(zone)) throw ambiguous(text, `the sign in ${zone} is read both ways`, ADD_OFFSET);
  if (/^[a-z]{2,5}$/i.test(zone)) throw ambiguous(text, `${zone} may stand for more than one zone`, ADD_OFFSET);
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName: 'longOffset' });
    return (atMs) => fixedOffsetMs(format.format(atMs).replace(/^.*GMT/, '')) ?? 0;
  } catch {
    throw invalid(text);
  }
}

function fixedOffsetMs(zone: string): number | undefined {
  const [, sign, hours = '', minutes = '0'] = /^([+-])(\d|0\d|1[0-4])(?::?([0-5]\d))?$/.exec(zone) ?? [];
  return sign === undefined ? undefined : Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/** When clocks change, a wall time occurs twice or not at all. */
function onlyInstant(wallMs: number, offsetAt: OffsetAt, text: string): number {
  const offsets = new Set([offsetAt(wallMs - DAY_MS), offsetAt(wallMs + DAY_MS)]);
  const [first, second] = [...offsets].filter((offset) => offsetAt(wallMs - offset) === offset);
  if (first !== undefined && second === undefined) return wallMs - first;
  const reason = first === undefined ? 'the clocks skipped it' : 'it occurred twice, because the clocks were set back';
  throw ambiguous(text, reason, ADD_OFFSET);
}

function unreadable(text: string): WrongUsage {
  if (/^(\d{4}[-/.]\d\d?[-/.]\d\d?|today|yesterday|tomorrow)$/i.test(yearFirst(text)))
    return ambiguous(text, 'it has no time of day', `add one, as in "${text} 00:00:00"`);
  if (/^\d\d?:\d\d(:\d\d)?$/.test(text)) return ambiguous(text, 'it has no date', `add one, as in "today ${text}"`);
  if (/^\d\d?[./-]\d\d?[./-]\d{2,4}\b/.test(yearFirst(text)))
    return ambiguous(text, 'the order of day and month is unknown', 'write the date as YYYY-MM-DD');
  return invalid(text);
}

function invalid(text: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.invalidTime({ text }));
}

function ambiguous(text: string, reason: string, remedy: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.ambiguousTime({ text, reason, remedy }));
}

/** `2024-01-16 12:00:00+00`, which `kornakctl restore --to-time` accepts. */
export function timeToText(iso: string): string {
  return `${iso.slice(0, 19).replace('T', ' ')}+00`;
}
