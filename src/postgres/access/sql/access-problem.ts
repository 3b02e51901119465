import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Login } from '../../../system/libpq-defaults.ts';

/** Recognizes a refusal by another server in a tool's output, which has no SQLSTATE. */
export function accessProblem(
  stderr: string,
  detail: string,
  login: Login,
  section: 'replication' | 'rewind' | 'superuser',
): Problem | undefined {
  const values = { detail, user: login.username, section };
  if (/password authentication failed|no password supplied/.test(stderr)) return POSTGRES_ERRORS.wrongPassword(values);
  if (/no pg_hba\.conf entry/.test(stderr)) return POSTGRES_ERRORS.noHbaEntry(values);
  if (/role ".*" does not exist|must be superuser or replication/.test(stderr))
    return POSTGRES_ERRORS.roleMissing(values);
  if (/replication slot ".*" does not exist/.test(stderr)) return POSTGRES_ERRORS.upstreamSlotMissing(values);
  return undefined;
}
