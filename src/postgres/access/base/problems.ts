// Turns thrown errors into catalog problems and job outcomes.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { JobOutcome } from '../../../core/model/job.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Unprepared, Unreached } from './job-failure.ts';
import { SqlFailure } from './sql-failure.ts';

export function postgresProblem(error: unknown): Problem {
  if (error instanceof KornakError) return error.problem;
  const detail = reasonOf(error);
  if (error instanceof SqlFailure) return POSTGRES_ERRORS.sqlFailed({ detail });
  if (error instanceof Error && 'syscall' in error) return POSTGRES_ERRORS.systemCallFailed({ detail });
  return POSTGRES_ERRORS.internal({ detail });
}

/** Runs the work, and turns anything that it throws into a failed outcome. */
export async function outcomeOf(work: () => Promise<JobOutcome>): Promise<JobOutcome> {
  try {
    return await work();
  } catch (error) {
    const problem = postgresProblem(error);
    return {
      kind: 'failed',
      why: problem.message,
      problem,
      ...(error instanceof Unreached && { wasUnreached: true }),
      ...(error instanceof Unprepared && { wasUnprepared: true }),
    };
  }
}

/** Runs the steps that precede a job's own work, and marks their failure as such. */
export async function preparing<T>(steps: () => Promise<T>): Promise<T> {
  try {
    return await steps();
  } catch (error) {
    throw error instanceof Unreached ? error : new Unprepared(postgresProblem(error), { cause: error });
  }
}

/** For fields that hold only text, where the code and the hint would otherwise be lost. */
export function withHint({ code, message, hint }: Problem): string {
  return `${message} (${code}: ${hint})`;
}

export function reasonWithHint(error: unknown): string {
  return error instanceof KornakError ? withHint(error.problem) : reasonOf(error);
}

export function failureText({ why, problem }: Extract<JobOutcome, { kind: 'failed' }>): string {
  return problem === undefined ? why : withHint(problem);
}
