export type JsonRecord = Readonly<Record<string, unknown>>;

/** Whether a parsed JSON or YAML value is a map, as opposed to a list, a scalar or null. */
export function isRecord(value: unknown): value is JsonRecord {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
