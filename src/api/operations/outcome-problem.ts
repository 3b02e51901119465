import { API_ERRORS } from '../../errors/api.ts';
import type { ErrorDefinition, Problem } from '../../errors/problem.ts';
import type { RequestOutcome } from '../../ports/runtime-api.ts';

/** The error for a request that the HA loop did not complete. `refused` is the operation's own catalog entry. */
export function outcomeProblem(
  outcome: Exclude<RequestOutcome<unknown>, { kind: 'done' }>,
  refused: ErrorDefinition<'reason'>,
): Problem {
  if (outcome.kind === 'conflict') return API_ERRORS.conflict();
  return (outcome.kind === 'unknown' ? API_ERRORS.outcomeUnknown : refused)({ reason: outcome.why });
}
