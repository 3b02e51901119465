import type { RemoteServer } from '../../core/model/inspection.ts';
import type { Deadline } from '../../system/deadline.ts';
import { reasonOf } from '../job-failure.ts';
import { SqlFailure, type SqlPlace, withConnection } from '../sql/sql-connection.ts';

/** Uses only SHOW, which works on a replication connection: the one login that a standby is sure to have on its primary. */
export async function inspectRemote(place: SqlPlace, deadline: Deadline): Promise<RemoteServer> {
  try {
    return await withConnection(place, 'inspection', deadline, async (connection) => {
      const show = async (name: string): Promise<string> =>
        (await connection.value(`SHOW ${name}`, name, deadline)) ?? '';
      const syncNames = await show('synchronous_standby_names');
      return { kind: 'running', syncNames, synchronousCommit: await show('synchronous_commit') };
    });
  } catch (error) {
    const isRefused = error instanceof SqlFailure && error.code === 'ECONNREFUSED';
    return isRefused ? { kind: 'down' } : { kind: 'unknown', why: reasonOf(error) };
  }
}
