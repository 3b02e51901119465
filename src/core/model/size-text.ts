const UNITS = ['bytes', 'kB', 'MB', 'GB', 'TB'] as const;

/** Formats an amount of WAL, such as `512 bytes` or `12 MB`. Rounds down, in steps of 1024 like PostgreSQL. */
export function sizeText(bytes: bigint): string {
  let [amount, unit] = [bytes, 0];
  while (amount >= 10_240n && unit < UNITS.length - 1) {
    amount /= 1024n;
    unit += 1;
  }
  return `${amount} ${UNITS[unit] ?? 'bytes'}`;
}
