// How sizes and durations are written for people, in messages, in kornakctl and in the dashboard.
const SIZE_UNITS = ['bytes', 'kB', 'MB', 'GB', 'TB', 'PB'] as const;

/** Such as `512 bytes`, `16 MB` or `1.5 GB`, in steps of 1024 like PostgreSQL. */
export function sizeText(bytes: number | bigint): string {
  const amount = Number(bytes);
  const power = Math.min(Math.floor(Math.log2(Math.max(1, amount)) / 10), SIZE_UNITS.length - 1);
  return `${Number((amount / 1024 ** power).toFixed(power === 0 ? 0 : 1))} ${SIZE_UNITS[power]}`;
}

/** Such as `30 ms`, `1.25 s`, `2 min 5 s` or `3 d`. A negative duration comes from clocks that differ, and is written as zero. */
export function durationText(ms: number): string {
  const rounded = Number(Math.max(0, ms).toPrecision(3));
  if (rounded < 1_000) return `${rounded} ms`;
  if (rounded < 60_000) return `${rounded / 1_000} s`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 3_600) return twoUnits(seconds, 60, 'min', 's');
  return seconds < 86_400 ? twoUnits(seconds / 60, 60, 'h', 'min') : twoUnits(seconds / 3_600, 24, 'd', 'h');
}

function twoUnits(amount: number, perLarge: number, large: string, small: string): string {
  const rest = Math.floor(amount % perLarge);
  return `${Math.floor(amount / perLarge)} ${large}${rest === 0 ? '' : ` ${rest} ${small}`}`;
}
