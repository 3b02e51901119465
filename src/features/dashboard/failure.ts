import { masked } from '../../core/settings/mask.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { Problem } from '../../errors/problem.ts';

/** Their hints are written for a terminal. */
const REFUSED_CHANGES: ReadonlySet<string> = new Set([CTL_ERRORS.invalidChange.code, CTL_ERRORS.trialFailed.code]);
const REVIEW_AGAIN = 'correct the values, and review the changes again';

/** An error as the browser sees it. The text of an unexpected error stays in the log, because it may contain anything. */
export function failureOf(error: unknown): Problem {
  return shownProblem(error instanceof KornakError ? error.problem : DASHBOARD_ERRORS.internal());
}

export function shownProblem({ code, message, hint }: Problem): Problem {
  return code === OPERATION_ERRORS.unexpected.code
    ? { code, message: 'the operation failed unexpectedly', hint }
    : { code, message: masked(message), hint: REFUSED_CHANGES.has(code) ? REVIEW_AGAIN : hint };
}
