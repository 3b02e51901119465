import { reasonOf } from '../../core/basics/thrown.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type Problem, problemFields } from '../../errors/problem.ts';
import type { Log } from '../../ports/log.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';

/** A server that starts or stops ends sessions and refuses logins with these SQLSTATEs. */
const START_OR_STOP: ReadonlySet<string | undefined> = new Set(['57P01', '57P03']);

export function featureProblem(feature: string, error: unknown): Problem {
  return error instanceof KornakError ? error.problem : HOST_ERRORS.failed({ feature, detail: reasonOf(error) });
}

/** An error that is not in the catalog is a bug, so it is logged with its stack. */
export function logFailure(log: Log, feature: string, error: unknown): void {
  const problem = featureProblem(feature, error);
  if (error instanceof KornakError) log.log('WARNING', problem.message, problemFields(problem));
  else log.log('ERROR', problem.message, { ...problemFields(problem), error });
}

/**
 * For work that repeats: logs a failure unless it is of the `previous` kind, and returns its kind.
 * A server that starts or stops is no error, because such work can meet one in any switchover.
 */
export function logRepeatedFailure(log: Log, feature: string, error: unknown, previous?: string): string {
  const isInterrupted = error instanceof SqlFailure && START_OR_STOP.has(error.code);
  const kind = isInterrupted ? 'interrupted' : featureProblem(feature, error).code;
  if (kind === previous) return kind;
  if (isInterrupted) log.log('INFO', `the ${feature} feature was interrupted: ${error.message}`);
  else logFailure(log, feature, error);
  return kind;
}
