import { masked } from '../../core/settings/mask.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { Problem } from '../../errors/problem.ts';

/** An error as the browser sees it. The text of an unexpected error stays in the log, because it may contain anything. */
export function failureOf(error: unknown): Problem {
  return shownProblem(error instanceof KornakError ? error.problem : DASHBOARD_ERRORS.internal());
}

export function shownProblem({ code, message, hint }: Problem): Problem {
  return code === OPERATION_ERRORS.unexpected.code
    ? { code, message: 'the operation failed unexpectedly', hint }
    : { code, message: masked(message), hint };
}
