import { DUMP_ERRORS } from '../../src/errors/features/dump.ts';
import { Refusal } from '../../src/system/refusal.ts';

/** The lines of the error with which a restore ends that has kept doubtful values. Throws any other error again. */
export function doubtsIn(error: unknown): string[] {
  if (!(error instanceof Refusal) || error.problem.code !== DUMP_ERRORS.doubtful.code) throw error;
  return error.problem.message.split(/\n +/).slice(1);
}
