import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { PostgresOptions } from '../base/options.ts';
import { SqlFailure } from '../base/sql-failure.ts';

/** Whether the server refused the login because of the password, pg_hba.conf, the role or the database. */
export function isLoginRefusal(error: unknown): boolean {
  return error instanceof SqlFailure && error.code !== undefined && /^(28|3D)/.test(error.code);
}

export function loginRefusal({ superuser, localHost, port }: PostgresOptions, detail: string): Problem {
  return POSTGRES_ERRORS.superuserRefused({ user: superuser.username, address: `${localHost}:${port}`, detail });
}
