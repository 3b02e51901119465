// pg_rewind copies the source's pg_control, but only the pages that differ. If only the source has checksums, every other page
// would then fail its check, and pg_rewind does not notice that.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FollowTarget } from '../../../core/model/job.ts';
import { serversOf } from '../../../core/topology/upstream.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { JobFailure, Unreached } from '../../access/base/job-failure.ts';
import { atMost } from '../../../system/deadline.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { replicationPlace } from '../../access/sql/sql-places.ts';
import type { JobContext } from '../context/job-context.ts';
import { requiredControl } from '../context/required-control.ts';

const ANSWER_MS = 10_000;

/** Throws if the source requires checksums that the local pages lack. A member that has checksums does not ask the source. */
export async function assertChecksumsFit(context: JobContext, from: FollowTarget): Promise<void> {
  const file = await requiredControl(context);
  if (!file.hasChecksums && (await requiresChecksums(context, from)))
    throw new JobFailure(POSTGRES_ERRORS.checksumsDiffer({ member: from.member }));
}

/** Uses the replication login, as a clone would. With several hosts, all must lack checksums, because any may be the primary. */
async function requiresChecksums(context: JobContext, { upstream }: FollowTarget): Promise<boolean> {
  const { options } = context;
  const deadline = atMost(context.deadline, ANSWER_MS);
  const answers = await Promise.allSettled(
    serversOf(upstream).map((server) =>
      withConnection(replicationPlace(options, server), 'rewind', deadline, (connection) =>
        connection.value('SHOW data_checksums', 'data_checksums', deadline),
      ),
    ),
  );
  const values = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  if (values.length > 0) return values.some((value) => value !== 'off');
  const detail = answers
    .flatMap((answer) => (answer.status === 'rejected' ? [reasonOf(answer.reason)] : []))
    .join('; ');
  throw new Unreached(POSTGRES_ERRORS.rewindSourceUnreachable({ detail }));
}
