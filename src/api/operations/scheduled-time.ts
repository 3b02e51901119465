import { epochMsOf } from '../../core/model/timestamp.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, errorText } from '../http/answer.ts';

export interface Now {
  readonly wallMs: number;
  readonly isPaused: boolean;
}

/** A valid time that lacks only the time zone. */
const WITHOUT_ZONE = /^\d{4}-\d{2}-\d{2}(?:[T ]\d{2}(?::?\d{2}(?::?\d{2}(?:\.\d+)?)?)?)?$/;

/** The error response for an unusable scheduled time, or undefined if the time is valid. */
export function timeRefusal(action: 'switchover' | 'restart', at: string, wallMs: number): Answer | undefined {
  if (WITHOUT_ZONE.test(at.trim())) return errorText(400, API_ERRORS.timeZoneMissing({ action }));
  const atMs = epochMsOf(at);
  if (atMs === undefined) {
    return errorText(422, API_ERRORS.timeInvalid());
  }
  return atMs < wallMs ? errorText(422, API_ERRORS.timeInPast({ action })) : undefined;
}
