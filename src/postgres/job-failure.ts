import type { JobOutcome } from '../core/model/job.ts';
import { KornakError } from '../errors/kornak-error.ts';
import type { Problem } from '../errors/problem.ts';

/** Ends a piece of work with a reason for people: which place, what is wrong, what to do. Never leaves this folder. */
export class JobFailure extends KornakError {
  override readonly name = 'JobFailure';

  constructor(problem: Problem | string) {
    super(typeof problem === 'string' ? { code: 'KN0000', message: problem, hint: '' } : problem);
  }
}

/** The server that the work needed did not answer, and nothing was done. */
export class Unreached extends JobFailure {}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Runs work to its outcome; whatever it throws becomes the reason. */
export async function outcomeOf(work: () => Promise<JobOutcome>): Promise<JobOutcome> {
  try {
    return await work();
  } catch (error) {
    return { kind: 'failed', why: reasonOf(error), ...(error instanceof Unreached && { wasUnreached: true }) };
  }
}
