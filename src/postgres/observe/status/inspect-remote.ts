import { reasonOf } from '../../../core/basics/thrown.ts';
import type { RemoteServer, RemoteState } from '../../../core/model/inspection.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { type SqlPlace, withConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';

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
    return isRefused(error) ? { kind: 'down' } : { kind: 'unknown', why: reasonOf(error) };
  }
}

export async function remoteState(place: SqlPlace, deadline: Deadline): Promise<RemoteState> {
  try {
    const isStandby = await withConnection(place, 'inspection', deadline, (connection) =>
      connection.isStandby(deadline),
    );
    return { state: isStandby ? 'standby' : 'primary' };
  } catch (error) {
    return isRefused(error) ? { state: 'stopped' } : { state: 'unknown', reason: reasonOf(error) };
  }
}

function isRefused(error: unknown): boolean {
  return error instanceof SqlFailure && error.code === 'ECONNREFUSED';
}
