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
): Answer | undefined {
  if (authentication === undefined) return undefined;
  if (header === undefined) return denied(API_ERRORS.credentialsMissing());
  const pair = `${authentication.username}:${authentication.password.reveal()}`;
  const expected = `Basic ${Buffer.from(pair, 'utf8').toString('base64')}`;
  return timingSafeEqual(digest(header), digest(expected)) ? undefined : denied(API_ERRORS.credentialsWrong());
}

/** The constant-time comparison needs inputs of equal length. */
function digest(value: string): Buffer {
  return createHash('sha256').update(value).digest();
}

function denied(problem: Problem): Answer {
  return { ...errorText(401, problem), headers: { 'WWW-Authenticate': 'Basic realm="Patroni"' } };
}
