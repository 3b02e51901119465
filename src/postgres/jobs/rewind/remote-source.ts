import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FollowTarget } from '../../../core/model/job.ts';
import { serversOf, upstreamText } from '../../../core/topology/upstream.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { JobFailure, Unreached } from '../../access/base/job-failure.ts';
import { type SqlConnection, withConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import type { JobContext } from '../context/job-context.ts';
import { rewindPlace } from '../context/rewind-login.ts';

const STATE = `SELECT pg_is_in_recovery()::text AS recovering,
  CASE WHEN pg_is_in_recovery() THEN NULL
    ELSE (('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int)::text END AS timeline,
  (SELECT timeline_id::text FROM pg_control_checkpoint()) AS checkpointed`;
/** The codes of a server that is down, unreachable, starting or stopping. */
const NO_ANSWER = /^(ECONN|EHOST|ENET|ETIMEDOUT|57P)/;

/**
 * pg_rewind reads the source's pg_control, which has the new timeline only after a checkpoint. A remote cluster does
 * not publish whether it has had one, so this checks, and requests one if the role is allowed to.
 */
export async function readyRemote(context: JobContext, from: FollowTarget): Promise<void> {
  const failures: string[] = [];
  let isUnreached = true;
  for (const server of serversOf(from.upstream)) {
    const place = await rewindPlace(context, server);
    try {
      await withConnection(place, 'rewind', context.deadline, (sql) => ready(sql, context.deadline));
      return;
    } catch (error) {
      failures.push(`${upstreamText(server)}: ${reasonOf(error)}`);
      isUnreached &&= error instanceof SqlFailure && NO_ANSWER.test(error.code ?? '');
    }
  }
  const problem = POSTGRES_ERRORS.noRewindSource({ detail: failures.join('; ') });
  throw isUnreached ? new Unreached(problem) : new JobFailure(problem);
}

async function ready(sql: SqlConnection, deadline: Deadline): Promise<void> {
  if (await isReady(sql, deadline)) return;
  await sql.query('CHECKPOINT', deadline);
  if (!(await isReady(sql, deadline))) throw new JobFailure(POSTGRES_ERRORS.sourceNotCheckpointed());
}

async function isReady(sql: SqlConnection, deadline: Deadline): Promise<boolean> {
  const row = (await sql.query(STATE, deadline))[0];
  if (row?.['recovering'] !== 'false') throw new JobFailure(POSTGRES_ERRORS.sourceIsStandby());
  return row['timeline'] === row['checkpointed'];
}
