import { codeOf } from '../../core/basics/thrown.ts';
import type { FindingKind, Path } from '../finding.ts';

/** A problem found by checking the configuration against this machine. `unreachable` is an error only with `--strict`. */
export interface Observed {
  readonly kind: FindingKind;
  readonly path: Path;
  readonly value: unknown;
  readonly reason: string;
  readonly remedy?: string;
  readonly severity: 'error' | 'warning' | 'unreachable';
}

export function errorCode(thrown: unknown): string {
  return codeOf(thrown) ?? 'unknown error';
}
