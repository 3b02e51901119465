// Limits on a configuration. They bound the time that any input can take, and docs/operate/configuration.md states them.
import { isRecord } from '../../core/basics/json-record.ts';

/** Bytes of one file. */
export const LENGTH_MAX = 1024 * 1024;
/** Tokens of one file: words, punctuation, comments, runs of spaces and line ends. */
export const TOKENS_MAX = 150_000;
export const DEPTH_MAX = 64;
/** Values of all files together, with every alias expanded. */
export const VALUES_MAX = 20_000;

export const TOO_LARGE = 'is larger than 1 MiB';
export const TOO_DEEP = `is nested more than ${DEPTH_MAX} levels deep`;
export const TOO_MANY_TOKENS = `has more than ${TOKENS_MAX} YAML tokens`;
export const TOO_MANY_VALUES = `has more than ${VALUES_MAX} values, counting each use of an alias`;
const TOO_MUCH_TEXT = 'has more than 1 MiB of text, counting each use of an alias';

/** The limit that a value exceeds, if any. Stops at the limit, so values that aliases share cannot make it slow. */
export function exceededLimit(root: unknown): string | undefined {
  let values = 0;
  let length = 0;
  const check = (value: unknown, depth: number): string | undefined => {
    values += 1;
    if (typeof value === 'string') length += value.length;
    if (values > VALUES_MAX) return TOO_MANY_VALUES;
    if (length > LENGTH_MAX) return TOO_MUCH_TEXT;
    if (depth > DEPTH_MAX) return TOO_DEEP;
    if (typeof value !== 'object' || value === null) return undefined;
    for (const [key, inner] of Object.entries(value)) {
      if (isRecord(value)) length += key.length;
      const exceeded = check(inner, depth + 1);
      if (exceeded !== undefined) return exceeded;
    }
    return undefined;
  };
  return check(root, 0);
}
