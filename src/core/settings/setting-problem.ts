import { oneLine } from '../layout/one-line.ts';
import { isSecretPath, masked } from './mask.ts';

/** What is wrong with one value of a configuration document, as data: the reader knows where the value stood. */
export interface SettingProblem {
  /** Keys from the top of the document down to the value. */
  readonly path: readonly string[];
  readonly value: unknown;
  readonly reason: string;
  /** rejects: the whole document is refused and the configuration in force stays. */
  readonly severity: 'warning' | 'rejects';
}

const SHOWN_LENGTH_MAX = 80;
/** Looked through for secrets; what may end beyond it would not be found, so nothing beyond is shown either. */
const READ_LENGTH_MAX = 4096;

/** A value as a message shows it: short, on one line, without secrets; nothing for a list or a map. */
export function shownValue(path: readonly string[], value: unknown): string {
  if (value === null) return 'null';
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean') return '';
  if (isSecretPath(path)) return '***';
  const quoted = JSON.stringify(masked(String(value).slice(0, READ_LENGTH_MAX)));
  const text = quoted.slice(1, -1).replaceAll('\\"', '"');
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
}

export function settingProblemToText({ path, value, reason }: SettingProblem): string {
  return oneLine([path.join('.'), shownValue(path, value), reason].filter((part) => part !== '').join(': '));
}
