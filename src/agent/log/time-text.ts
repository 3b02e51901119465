const two = (number: number): string => String(number).padStart(2, '0');
const worded = (options: Intl.DateTimeFormatOptions) => (at: Date) =>
  at.toLocaleString('en-US', options).split(' ').at(-1) ?? '';

const LETTERS: Readonly<Record<string, (at: Date) => string | number>> = {
  Y: (at) => at.getFullYear(),
  y: (at) => two(at.getFullYear() % 100),
  m: (at) => two(at.getMonth() + 1),
  d: (at) => two(at.getDate()),
  e: (at) => String(at.getDate()).padStart(2),
  H: (at) => two(at.getHours()),
  I: (at) => two(((at.getHours() + 11) % 12) + 1),
  p: (at) => (at.getHours() < 12 ? 'AM' : 'PM'),
  M: (at) => two(at.getMinutes()),
  S: (at) => two(at.getSeconds()),
  s: (at) => Math.floor(at.getTime() / 1000),
  F: (at) => timeText(at, '%Y-%m-%d'),
  D: (at) => timeText(at, '%m/%d/%y'),
  T: (at) => timeText(at, '%H:%M:%S'),
  X: (at) => timeText(at, '%T'),
  c: (at) => timeText(at, '%a %b %e %T %Y'),
  a: worded({ weekday: 'short' }),
  A: worded({ weekday: 'long' }),
  b: worded({ month: 'short' }),
  B: worded({ month: 'long' }),
  z: (at) => /[+-]\d{4}/.exec(at.toTimeString())?.[0] ?? '',
  Z: worded({ timeZoneName: 'short' }),
  '%': () => '%',
};

/** Formats local time like strftime in the C locale. Unknown directives are left unchanged. */
export function timeText(at: Date, format: string): string {
  return format.replaceAll(/%(.)/g, (whole, letter: string) => String(LETTERS[letter]?.(at) ?? whole));
}
