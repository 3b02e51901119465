import { oneLine } from '../basics/one-line.ts';
import { isSecretPath, maskedForMessage, maskedKey } from './mask.ts';

/** A problem with one value of a configuration document. The caller adds the file position. */
export interface SettingProblem {
  /** Keys from the top of the document down to the value. */
  readonly path: readonly string[];
  readonly value: unknown;
  readonly reason: string;
  /**
   * advice: the value is valid, but doubtful or in conflict with another. warning: it is invalid, and after a semicolon the reason says
   * what is used instead. rejects: the entire document is rejected, and the current configuration stays in effect.
   */
  readonly severity: 'advice' | 'warning' | 'rejects';
}

const SHOWN_LENGTH_MAX = 80;
/** Only this much of a value is scanned for secrets, so nothing beyond it may be shown. */
const READ_LENGTH_MAX = 4096;

/** Formats a value for a message: shortened, on one line, with secrets masked. Empty for a list or a map. */
export function shownValue(path: readonly string[], value: unknown): string {
  if (value === null) return 'null';
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean') return '';
  if (isSecretPath(path)) return '***';
  const quoted = JSON.stringify(maskedForMessage(String(value).slice(0, READ_LENGTH_MAX)));
  const text = quoted.slice(1, -1).replaceAll('\\"', '"');
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
}

export function settingProblemToText({ path, value, reason }: SettingProblem): string {
  return oneLine(
    [path.map(maskedKey).join('.'), shownValue(path, value), reason].filter((part) => part !== '').join(': '),
  );
}

/** The reason without its fallback, for a value that is refused instead. */
export function requirementOf({ reason, severity }: SettingProblem): string {
  return severity === 'warning' ? reason.replace(/; [^;]*$/, '') : reason;
}
