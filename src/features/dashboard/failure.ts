import { masked } from '../../core/settings/mask.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Failure } from './protocol.ts';

/** An error as the browser sees it. The text of an unexpected error stays in the log, because it may contain anything. */
export function failureOf(error: unknown): Failure {
  const { code, message, hint } = error instanceof KornakError ? error.problem : DASHBOARD_ERRORS.internal();
  return { code, message: masked(message), hint };
}
