import { durationText } from '../../src/core/model/units.ts';

const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DAY = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });
const OFFSET = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' });
const LONG_DAY = new Intl.DateTimeFormat('en', { dateStyle: 'full' });

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** The distances between the ticks of a time axis. */
export const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880, 10_080].map(
  (minutes) => minutes * MINUTE_MS,
);

export const TIME_ZONE = CLOCK.resolvedOptions().timeZone;

export function count(value: number): string {
  return (value < 100 ? THREE_DIGITS : WHOLE).format(value);
}

export function percent(value: number): string {
  return `${count(value)}%`;
}

export function ago(at: number, now: number): string {
  const ms = now - at;
  if (ms < 5_000) return 'just now';
  const unit = ms < MINUTE_MS ? 1_000 : ms < HOUR_MS ? MINUTE_MS : ms < 2 * DAY_MS ? HOUR_MS : DAY_MS;
  return `${durationText(Math.floor(ms / unit) * unit)} ago`;
}

export function clock(at: number): string {
  return CLOCK.format(at);
}

export function day(at: number): string {
  return DAY.format(at);
}

export function longDay(at: number): string {
  return LONG_DAY.format(at);
}

export function dateTime(at: number): string {
  return `${day(at)}, ${clock(at)}`;
}

/** For a time that may be typed into a command, such as `Jan 8, 21:03:10 UTC+1`. */
export function zonedDateTime(at: number): string {
  const offset = OFFSET.formatToParts(at).find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return `${dateTime(at)} ${offset.replace(/^GMT(\+0$)?/, 'UTC')}`;
}

/** For a chart's axis. Midnight is shown as its day. */
export function timeTick(at: number): string {
  const time = clock(at).slice(0, 5);
  return time === '00:00' ? day(at) : time;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Capitalizes a log-style message. A first word that looks like a name or a command keeps its case. */
export function heading(text: string): string {
  return /^(?!etcd|kornak)[a-z]{2,}[ ,]/.test(text) ? capitalized(text) : text;
}

export function sentence(text: string): string {
  return `${heading(text)}${/([.!?;]|https?:\/\/\S+)$/.test(text) ? '' : '.'}`;
}
