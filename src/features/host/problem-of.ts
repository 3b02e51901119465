import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type Problem, problemFields } from '../../errors/problem.ts';
import type { Log } from '../../ports/log.ts';
import { reasonOf } from '../../postgres/access/base/job-failure.ts';

export function featureProblem(feature: string, error: unknown): Problem {
  return error instanceof KornakError ? error.problem : HOST_ERRORS.failed({ feature, detail: reasonOf(error) });
}

/** An error that is not in the catalog is a bug, so it is logged with its stack. */
export function logFailure(log: Log, feature: string, error: unknown): void {
  const problem = featureProblem(feature, error);
  if (error instanceof KornakError) log.log('WARNING', problem.message, problemFields(problem));
  else log.log('ERROR', problem.message, { ...problemFields(problem), error });
}
