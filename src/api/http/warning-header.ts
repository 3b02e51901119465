const CHARS_MAX = 2_000;

/** A `Warning` header for a successful response. The text is truncated and reduced to printable ASCII. */
export function warningHeader(warnings: readonly string[]): Readonly<Record<string, string>> | undefined {
  if (warnings.length === 0) return undefined;
  const joined = warnings.join('; ').slice(0, CHARS_MAX);
  const quoted = joined.replaceAll(/[^ -~]/g, '?').replaceAll(/["\\]/g, (character) => `\\${character}`);
  return { Warning: `299 kornak "${quoted}"` };
}
