/** Deeper than any value that Kornak writes, and shallow enough for the stack. */
const DEPTH_MAX = 200;
/** Text that needs no escaping. */
const PLAIN = /^[\w .:/-]*$/;

/**
 * JSON as stored in etcd: no spaces, ASCII only, and a bigint as a plain number. Undefined properties are omitted. Throws on a
 * value that JSON cannot represent, which is a bug in the caller.
 */
export function compactJson(value: unknown): string {
  return jsonText(value, { comma: ',', colon: ':' }, 0);
}

/** JSON as Patroni's REST API formats it, with a space after each comma and colon. */
export function spacedJson(value: unknown): string {
  return jsonText(value, { comma: ', ', colon: ': ' }, 0);
}

/** Compares two values of a key: as JSON, ignoring property order, if both are JSON, and otherwise as text. */
export function contentEquals(a: string | undefined, b: string | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined) return false;
  const left = parseJson(a);
  const right = parseJson(b);
  return left !== undefined && right !== undefined && sameValue(left.value, right.value, 0);
}

/** Returns undefined for invalid JSON. Never throws. */
export function parseJson(text: string): { readonly value: unknown } | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return { value };
  } catch {
    return undefined;
  }
}

interface Separators {
  readonly comma: string;
  readonly colon: string;
}

function jsonText(value: unknown, by: Separators, depth: number): string {
  if (depth > DEPTH_MAX) throw new RangeError(`JSON nested deeper than ${DEPTH_MAX}`);
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return scalarText(value);
  if (Array.isArray(value)) return `[${value.map((item) => jsonText(item, by, depth + 1)).join(by.comma)}]`;
  const members: string[] = [];
  for (const [name, member] of Object.entries(value))
    if (member !== undefined) members.push(asciiText(name) + by.colon + jsonText(member, by, depth + 1));
  return `{${members.join(by.comma)}}`;
}

function scalarText(value: unknown): string {
  if (typeof value === 'string') return asciiText(value);
  if (value === null || typeof value === 'boolean' || (typeof value === 'number' && Number.isFinite(value)))
    return String(value);
  throw new TypeError(`JSON cannot hold a value of type ${typeof value}`);
}

function asciiText(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(
    /[\u007f-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function sameValue(a: unknown, b: unknown, depth: number): boolean {
  if (a === b) return true;
  if (depth > DEPTH_MAX || typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const left = new Map(Object.entries(a));
  const right = new Map(Object.entries(b));
  if (left.size !== right.size) return false;
  return [...left].every(([name, value]) => right.has(name) && sameValue(value, right.get(name), depth + 1));
}
