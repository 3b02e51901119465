const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DAY = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });
const LONG_DAY = new Intl.DateTimeFormat('en', { dateStyle: 'full' });

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

export const TIME_ZONE = CLOCK.resolvedOptions().timeZone;

export function count(value: number): string {
  return (value < 100 ? THREE_DIGITS : WHOLE).format(value);
}

/** In steps of 1024, like PostgreSQL. */
export function bytes(value: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), BYTE_UNITS.length - 1);
  return `${count(value / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${count(ms)} ms`;
  if (ms < MINUTE_MS) return `${count(ms / 1_000)} s`;
  if (ms < HOUR_MS) return twoUnits(Math.floor(ms / 1_000), 60, 'min', 's');
  return ms < DAY_MS
    ? twoUnits(Math.floor(ms / MINUTE_MS), 60, 'h', 'min')
    : twoUnits(Math.floor(ms / HOUR_MS), 24, 'd', 'h');
}

function twoUnits(amount: number, perLarge: number, large: string, small: string): string {
  const rest = amount % perLarge;
  return `${Math.floor(amount / perLarge)} ${large}${rest === 0 ? '' : ` ${rest} ${small}`}`;
}

export function ago(at: number, now: number): string {
  const ms = now - at;
  if (ms < 5_000) return 'just now';
  const unit = ms < MINUTE_MS ? 1_000 : ms < HOUR_MS ? MINUTE_MS : ms < 2 * DAY_MS ? HOUR_MS : DAY_MS;
  return `${duration(Math.floor(ms / unit) * unit)} ago`;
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

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Capitalizes a log-style message. A first word that looks like a name or a command keeps its case. */
export function heading(text: string): string {
  return /^(?!etcd|kornak)[a-z]{2,}[ ,]/.test(text) ? capitalized(text) : text;
}

export function sentence(text: string): string {
  return `${heading(text)}${/[.!?]$/.test(text) ? '' : '.'}`;
}
