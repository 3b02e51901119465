/** `YYYY-MM-DD HH:MM:SS` in the local zone. */
export function localSeconds(at: Date): string {
  return `${localDate(at)} ${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
}

/** patronictl's timestamp format, with five fractional digits. */
export function localStamp(at: Date): string {
  return `${localSeconds(at)}.${String(at.getMilliseconds()).padStart(3, '0')}00`;
}

/** `YYYY-MM-DDTHH:MM`, as an example to type. */
export function localMinutes(at: Date): string {
  return `${localDate(at)}T${two(at.getHours())}:${two(at.getMinutes())}`;
}

function localDate(at: Date): string {
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}
