import { oneLine } from '../core/basics/one-line.ts';
import { maskedForMessage, maskedKey } from '../core/settings/mask.ts';
import { shownValue } from '../core/settings/setting-problem.ts';
import { CONFIG_ERRORS } from '../errors/config.ts';
import type { ErrorCode } from '../errors/problem.ts';

/** The kind of mistake, by its name in the error catalog. */
export type FindingKind = keyof typeof CONFIG_ERRORS;

/** Where a value was read: a place in a file, or an environment variable. */
export type Location =
  | { readonly kind: 'file'; readonly file: string; readonly line: number; readonly column: number }
  | { readonly kind: 'variable'; readonly variable: string };

/** An error or warning about a configuration. Only errors prevent the agent from starting. */
export interface Finding {
  readonly kind: FindingKind;
  readonly code: ErrorCode;
  /** Keys and list indexes, joined by dots. Empty if the finding is about the entire file. */
  readonly path: string;
  /** Shortened, with secrets masked. */
  readonly value: string;
  readonly reason: string;
  /** What to write or do instead. */
  readonly remedy?: string;
  readonly location?: Location;
  readonly severity: 'error' | 'warning';
  /** A mistake that Patroni runs with. The agent starts with a warning, and --validate-config reports an error. */
  readonly isTolerated?: true;
}

export type Path = readonly string[];

export function pathKey(path: Path): string {
  return path.join('\u0000');
}

export interface FindingDetails {
  readonly kind: FindingKind;
  readonly path: Path;
  readonly value?: unknown;
  readonly reason: string;
  readonly remedy?: string | undefined;
  readonly location?: Location | undefined;
  readonly severity: 'error' | 'warning';
}

const TEXT_LENGTH_MAX = 1000;

/** Create every finding with this function, which masks secrets. */
export function finding(details: FindingDetails): Finding {
  const { kind, path, value, reason, remedy, location, severity } = details;
  return {
    kind,
    code: CONFIG_ERRORS[kind].code,
    path: shortened(path.map(maskedKey).join('.')),
    value: value === null ? '' : shownValue(path, value),
    reason: maskedForMessage(shortened(reason)),
    severity,
    ...(remedy === undefined ? {} : { remedy: maskedForMessage(shortened(remedy)) }),
    ...(location === undefined ? {} : { location }),
  };
}

/** Keys and reasons may quote the user's text, which can be very long. */
function shortened(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}

export function locationToText(location: Location): string {
  if (location.kind === 'variable') return `environment variable ${location.variable}`;
  return `${location.file} line ${location.line} column ${location.column}`;
}

/** One line: `path: value: reason; remedy (file line N column N) [code]`. An error without a remedy shows the catalog's hint. */
export function formatFinding({ kind, code, path, value, reason, remedy, location, severity }: Finding): string {
  const hint = remedy ?? (severity === 'error' ? CONFIG_ERRORS[kind].template.hint : undefined);
  const text = [path, value, hint === undefined ? reason : `${reason}; ${hint}`]
    .filter((part) => part !== '')
    .join(': ');
  return `${oneLine(location === undefined ? text : `${text} (${locationToText(location)})`)} [${code}]`;
}
