import { KornakError } from '../errors/kornak-error.ts';
import type { Problem } from '../errors/problem.ts';

/** Ends the agent's start or a command with exit code 1, before anything has been changed. */
export class Refusal extends KornakError {
  // TODO: remove the string form once every caller passes a catalog entry.
  constructor(problem: Problem | string, options?: ErrorOptions) {
    super(typeof problem === 'string' ? { code: 'KN0000', message: problem, hint: '' } : problem, options);
  }
}

/** The command line is wrong. */
export class WrongUsage extends Refusal {}
