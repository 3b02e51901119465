import { createHash, timingSafeEqual } from 'node:crypto';
import type { Redacted } from '../../core/model/redacted.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import { type Answer, errorText } from '../http/answer.ts';

export interface BasicAuthentication {
  readonly username: string;
  readonly password: Redacted<string>;
}

/** Checks the Authorization header. Undefined if it is correct, or if no authentication is configured. */
export function refusal(
  authentication: BasicAuthentication | undefined,
  header: string | undefined,
  secondPassword?: Redacted<string>,
): Answer | undefined {
  if (authentication === undefined) return undefined;
  if (header === undefined) return denied(API_ERRORS.credentialsMissing());
  const matches = (password: string): boolean => {
    const pair = Buffer.from(`${authentication.username}:${password}`, 'utf8');
    return timingSafeEqual(digest(header), digest(`Basic ${pair.toString('base64')}`));
  };
  // A template may leave the second password empty, which must not open the API.
  const second = secondPassword?.reveal() ?? '';
  const isAccepted = matches(authentication.password.reveal()) || (second !== '' && matches(second));
  return isAccepted ? undefined : denied(API_ERRORS.credentialsWrong());
}

/** The constant-time comparison needs inputs of equal length. */
function digest(value: string): Buffer {
  return createHash('sha256').update(value).digest();
}

export function denied(problem: Problem): Answer {
  return { ...errorText(401, problem), headers: { 'WWW-Authenticate': 'Basic realm="Patroni"' } };
}
