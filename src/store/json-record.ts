// Basic checks that every decoder applies to an endpoint's response before using it.

/** The gateway writes 64-bit numbers as strings. Returns undefined for anything but a safe integer. */
export function int64From(value: unknown): number | undefined {
  if (typeof value === 'string' && !/^-?\d{1,19}$/.test(value)) return undefined;
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : undefined;
}

/** A missing field is an empty list. Returns undefined for any other value that is not a list. */
export function listFrom(value: unknown): readonly unknown[] | undefined {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : undefined;
}
