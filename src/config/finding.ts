import { oneLine } from '../core/layout/one-line.ts';
import { masked } from '../core/settings/mask.ts';
import { shownValue } from '../core/settings/setting-problem.ts';

/** Where a value was read: a place in a file, or an environment variable. */
export type Location =
  | { readonly kind: 'file'; readonly file: string; readonly line: number; readonly column: number }
  | { readonly kind: 'variable'; readonly variable: string };

/** One thing worth telling about a configuration. Only errors keep the agent from starting. */
export interface Finding {
  /** Keys joined by dots; an index is a key. Empty: the file as a whole. */
  readonly path: string;
  /** As it may be shown: short, and without secrets. */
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
  readonly path: Path;
  readonly value?: unknown;
  readonly reason: string;
  readonly remedy?: string | undefined;
  readonly location?: Location | undefined;
  readonly severity: 'error' | 'warning';
}

const TEXT_LENGTH_MAX = 1000;

/** The only maker of findings, so that no secret gets into one. */
export function finding(details: FindingDetails): Finding {
  const { path, value, reason, remedy, location, severity } = details;
  return {
    path: shortened(path.join('.')),
    value: value === null ? '' : shownValue(path, value),
    reason: masked(shortened(reason)),
    severity,
    ...(remedy === undefined ? {} : { remedy: masked(shortened(remedy)) }),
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

/** One line: `path: value: reason; remedy (file line N column N)`. */
export function formatFinding({ path, value, reason, remedy, location }: Finding): string {
  const said = [path, value, remedy === undefined ? reason : `${reason}; ${remedy}`].filter((part) => part !== '');
  const text = said.join(': ');
  return oneLine(location === undefined ? text : `${text} (${locationToText(location)})`);
}
