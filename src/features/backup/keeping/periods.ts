// Weeks, months and years in a time zone. A week begins on Monday. Pure.
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import type { PeriodKind } from '../../../core/config-change/kept-backups.ts';

const NAME_LENGTHS = { weekly: 10, monthly: 7, yearly: 4 };
/** A formatter is slow to create. */
const formats = new Map<string, Intl.DateTimeFormat>();

function offsetMs(atMs: number, timeZone: string): number {
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  formats.set(timeZone, format);
  const [, sign = '+', hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(atMs)) ?? [];
  return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** The name of the period that includes this time: 2024, 2024-01, or the date of the week's Monday. */
export function periodAt(kind: PeriodKind, atMs: number, timeZone: string): string {
  const day = new Date(atMs + offsetMs(atMs, timeZone));
  if (kind === 'weekly') day.setUTCDate(day.getUTCDate() - ((day.getUTCDay() + 6) % 7));
  return day.toISOString().slice(0, NAME_LENGTHS[kind]);
}

/** When the period and `more` further ones have ended. */
export function periodEndMs(kind: PeriodKind, name: string, more: number, timeZone: string): number {
  const day = new Date(name);
  const wallMs =
    kind === 'weekly'
      ? day.getTime() + (more + 1) * 7 * DAY_MS
      : day.setUTCMonth(day.getUTCMonth() + (more + 1) * (kind === 'yearly' ? 12 : 1));
  return wallMs - offsetMs(wallMs - offsetMs(wallMs, timeZone), timeZone);
}
