const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

/** With PostgreSQL's units, such as `21.9 MB`. */
export function sizeToText(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${UNITS[power]}`;
}
