import type { Problem } from './problem.ts';

/** A `Problem` that is thrown. */
export class KornakError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem, options?: ErrorOptions) {
    super(problem.message, options);
    this.problem = problem;
  }
}
