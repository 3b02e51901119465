import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Primary, type SqlWork, withSession } from '../target.ts';
import { type SourceLogin, sourcePlace, sourceText } from './url.ts';

/** The application's statements can queue behind ours, so ours give up. */
export const LOCK_WAIT_MS = 10_000;

/**
 * Whether our startup options have reached the server. A pooler that drops them gives the session to the application afterwards,
 * with all that we and pg_dump have set in it.
 */
const IS_OUR_SESSION = "select from pg_catalog.pg_settings where name = 'exit_on_error' and source = 'client'";

/** Opens a session at the source, which can write even if the database is read-only by default. Throws Refusal if it cannot. */
export async function atSource<T>(
  { deadline }: Pick<Primary, 'deadline'>,
  source: SourceLogin,
  work: SqlWork<T>,
  replication?: 'database',
): Promise<T> {
  let isConnected = false;
  try {
    return await withSession(
      { ...sourcePlace(source), ...(replication && { replication }) },
      deadline,
      async (query) => {
        isConnected = true;
        await query(`SET lock_timeout = ${LOCK_WAIT_MS}; SET synchronous_commit = on`);
        return work(query);
      },
      async (query) => {
        if ((await query(IS_OUR_SESSION)).length === 0)
          throw new Refusal(IMPORT_ERRORS.pooled({ source: sourceText(source) }));
      },
    );
  } catch (error) {
    if (isConnected || !(error instanceof SqlFailure)) throw error;
    const problem = /^(28|3D|42)/.test(error.code ?? '') ? IMPORT_ERRORS.loginRefused : IMPORT_ERRORS.unreachable;
    throw new Refusal(problem({ source: sourceText(source), detail: error.message || (error.code ?? '') }));
  }
}
