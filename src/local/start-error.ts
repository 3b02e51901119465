import { KornakError } from '../errors/kornak-error.ts';
import type { Problem } from '../errors/problem.ts';

/** A cluster cannot be started. */
export class StartError extends KornakError {
  override readonly name = 'StartError';
  /** Log excerpts to print after the error. */
  readonly logLines: readonly string[];

  constructor(problem: Problem, options: ErrorOptions & { readonly logLines?: readonly string[] } = {}) {
    super(problem, options);
    this.logLines = options.logLines ?? [];
  }
}
