import { join } from 'node:path';
import type { ControlData } from '../../../core/model/local-postgres.ts';
import type { FollowTarget } from '../../../core/model/job.ts';
import { readAt } from '../../../system/read-range.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { segmentName, segmentSize } from '../../access/formats/wal-segments.ts';
import type { JobContext } from '../context/job-context.ts';
import { rewindPlace } from '../context/rewind-login.ts';

/**
 * Whether the leader's WAL contains the shutdown checkpoint that ends this directory's WAL. Two servers that were
 * promoted independently write different WAL under the same timeline number. A record includes its time and checksum,
 * so equal bytes mean the same record. Returns false if the leader no longer has that WAL.
 */
export async function sharesEnd(context: JobContext, control: ControlData, from: FollowTarget): Promise<boolean> {
  const { options, deadline } = context;
  const walDir = join(options.dataDir, 'pg_wal');
  const segmentBytes = await segmentSize(walDir);
  const { checkpointTimeline, checkpointLsn: begin, checkpointEndLsn: end } = control;
  if (segmentBytes === undefined || end === undefined) return false;
  const name = segmentName(checkpointTimeline, begin, segmentBytes);
  const offset = begin % segmentBytes;
  const length = end - begin < segmentBytes - offset ? end - begin : segmentBytes - offset;
  const mine = await readAt(join(walDir, name), Number(offset), Number(length));
  const place = await rewindPlace(context, from.upstream);
  const text = `SELECT encode(pg_read_binary_file('pg_wal/${name}', ${offset}, ${length}, true), 'hex') AS bytes`;
  const theirs = await withConnection(place, 'divergence', deadline, (sql) => sql.value(text, 'bytes', deadline));
  return theirs === mine.toString('hex');
}
