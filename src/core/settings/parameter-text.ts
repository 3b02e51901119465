const NAME = /^[A-Za-z_][A-Za-z0-9_$]*(?:\.[A-Za-z_][A-Za-z0-9_$]*)*$/;

/** Whether the name is valid in postgresql.conf. Anything else could inject a line. */
export function isParameterName(name: string): boolean {
  return NAME.test(name);
}

/** A YAML block ends with a line break that is not meant as part of the value. */
export function withoutFinalBreaks(text: string): string {
  return text.replace(/(?<![\r\n])[\r\n]+$/, '');
}

/** The value as text for PostgreSQL. It may contain line breaks. undefined: null, a map, a list, or text with a NUL character. */
export function parameterText(value: unknown): string | undefined {
  if (typeof value === 'boolean') return value ? 'on' : 'off';
  if (typeof value === 'number') return Number.isFinite(value) ? String(value) : undefined;
  return typeof value === 'string' && !value.includes('\0') ? withoutFinalBreaks(value) : undefined;
}
