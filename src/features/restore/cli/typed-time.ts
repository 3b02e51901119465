// Reads a recovery target time as people type it. A restore to the wrong hour loses data, so nothing is guessed.
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { WrongUsage } from '../../../system/refusal.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, MINUTE_MS],
  [/^(h|hrs?|hours?)$/, 60 * MINUTE_MS],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
];
const AMOUNT = /(\d+(?:\.\d+)?|an? )\s*([a-z]+)(?:\s+and\s+|[\s,]*)/gy;
const ABSOLUTE =
  /^(?<day>\d{4}-\d\d-\d\d|\d{8}|today|yesterday)(?:T| | at )(?<hour>\d\d?(?=:)|\d\d):?(?<minute>\d\d)(?::?(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)? ?(?<zone>.*)$/i;
const ADD_OFFSET = 'add an offset, such as +03:00 or UTC';

/** Returns ISO 8601 in UTC, with microseconds if they were typed. `localZone` applies if the text names none. */
export function parseTypedTime(typed: string, now: Date, localZone: string): string {
  const text = typed.trim().replaceAll(/\s+/g, ' ');
  const agoMs = relativeMs(text.toLowerCase());
  if (agoMs !== undefined) return new Date(now.getTime() - agoMs).toISOString();
  const parts = ABSOLUTE.exec(text)?.groups;
  if (parts === undefined) throw unreadable(text);
  const { day = '', hour = '', minute, second = '00', fraction = '', zone = '' } = parts;
  const offsetAt = offsetsOf(zone === '' ? localZone : zone, text);
  const wall = `${dateOf(day.toLowerCase(), now.getTime() + offsetAt(now.getTime()))}T${hour.padStart(2, '0')}:${minute}:${second}`;
  const wallMs = Date.parse(`${wall}Z`);
  // Date accepts February 30.
  if (Number.isNaN(wallMs) || !new Date(wallMs).toISOString().startsWith(wall)) throw invalid(text);
  const digits = fraction.slice(0, 6).padEnd(3, '0');
  return new Date(onlyInstant(wallMs, offsetAt, text)).toISOString().replace('.000', `.${digits}`);
}

function relativeMs(text: string): number | undefined {
  if (text === 'now') return 0;
  const amounts = /^(.+) ago$/.exec(text)?.[1];
  if (amounts === undefined) return undefined;
  const found = [...amounts.matchAll(AMOUNT)];
  const totalMs = found.reduce((sum, [, count = '', unit = '']) => {
    const unitMs = UNITS.find(([name]) => name.test(unit))?.[1] ?? Number.NaN;
    return sum + (count.startsWith('a') ? 1 : Number(count)) * unitMs;
  }, 0);
  const isComplete = found.map(([all]) => all).join('') === amounts;
  return isComplete && totalMs < 36_500 * DAY_MS ? Math.round(totalMs) : undefined;
}

function dateOf(day: string, wallNowMs: number): string {
  if (/^\d/.test(day)) return day.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  return new Date(wallNowMs - (day === 'today' ? 0 : DAY_MS)).toISOString().slice(0, 10);
}

/** The zone's offset from UTC at an instant, in milliseconds. */
type OffsetAt = (atMs: number) => number;

function offsetsOf(zone: string, text: string): OffsetAt {
  if (/^(z|utc|gmt)$/i.test(zone)) return () => 0;
  const fixedMs = fixedOffsetMs(zone);
  if (fixedMs !== undefined) return () => fixedMs;
  if (/^(utc|gmt) ?[+-]\d/i.test(zone)) throw ambiguous(text, `the sign in ${zone} is read both ways`, ADD_OFFSET);
  if (/^[ap]m\b/i.test(zone)) throw invalid(text);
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
  if (/^(\d{4}-\d\d-\d\d|today|yesterday)$/i.test(text))
    return ambiguous(text, 'it has no time of day', `add one, as in "${text} 00:00:00"`);
  if (/^\d\d?:\d\d(:\d\d)?$/.test(text)) return ambiguous(text, 'it has no date', `add one, as in "today ${text}"`);
  if (/^\d\d?[./-]\d\d?[./-]\d{2,4}\b/.test(text))
    return ambiguous(text, 'the order of day and month is unknown', 'write the date as YYYY-MM-DD');
  return invalid(text);
}

function invalid(text: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.invalidTime({ text }));
}

function ambiguous(text: string, reason: string, remedy: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.ambiguousTime({ text, reason, remedy }));
}
