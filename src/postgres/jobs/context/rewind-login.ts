import type { Upstream } from '../../../core/model/local-postgres.ts';
import { atMost } from '../../../system/deadline.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import { isTooManyConnections, type SqlPlace, withConnection } from '../../access/sql/sql-connection.ts';
import type { JobContext } from './job-context.ts';

const LOGIN_MS = 5_000;

/**
 * The rewind user, or the superuser if the server has only its reserved connections left. Commits that wait for this member can
 * take all others. Any other refusal is left for the caller to meet and report.
 */
export async function rewindLogin(context: JobContext, upstream: Upstream): Promise<Login> {
  const { rewind: login, superuser, database } = context.options;
  if (login === undefined || context.binaries.majorVersion < 11) return superuser;
  const deadline = atMost(context.deadline, LOGIN_MS);
  const refusal = (each: Login): Promise<unknown> =>
    withConnection({ ...upstream, database, login: each }, 'rewind', deadline, (sql) => sql.close(deadline)).then(
      () => undefined,
      (error: unknown) => error,
    );
  // pg_hba.conf need not admit the superuser from other machines. The lack of connections is the error to report then.
  if (!isTooManyConnections(await refusal(login)) || (await refusal(superuser)) !== undefined) return login;
  context.options.note?.(
    `${upstream.host}:${upstream.port} has no free connection for "${login.username}"; connecting as "${superuser.username}"`,
  );
  return superuser;
}

export async function rewindPlace(context: JobContext, upstream: Upstream): Promise<SqlPlace> {
  return { ...upstream, database: context.options.database, login: await rewindLogin(context, upstream) };
}
