// Drops the schema kornak_pgbouncer, in which releases up to 0.7 stored PgBouncer's lookup function.
import {
  DROP_OLD_LOOKUP_SQL,
  OLD_LOOKUP_CALLERS_SQL,
  OLD_LOOKUP_DATABASES_SQL,
} from '../../features/routing/pgbouncer/old-lookup/sql.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { QUERY_PRIMARY } from '../observe/live-cluster.ts';
import { column, primarySql, type Servers, serversOf } from '../observe/node-access.ts';
import { defineCall } from '../remote/call.ts';
import { changeAccess } from './access-actions.ts';
import type { StepRunner } from './step-runner.ts';

/** Setup's PgBouncers close an idle connection after 5 s. */
const OLD_CALLERS_MS = 15_000;

/** Empty as soon as no open connection has the old lookup as its last query. */
export const AWAIT_OLD_CALLERS = defineCall({
  name: 'wait until no PgBouncer uses the old lookup',
  async run(servers: Servers): Promise<readonly string[]> {
    const sql = await primarySql(servers);
    let callers: readonly string[] = [];
    const isUnused = async (): Promise<true | undefined> => {
      callers = await column(sql, OLD_LOOKUP_CALLERS_SQL);
      return callers.length === 0 || undefined;
    };
    await poll(isUnused, 500, deadlineIn(PROCESS_CLOCK, OLD_CALLERS_MS));
    return callers;
  },
});

/** The databases postgres and template1 lose it first, so that no new database gets it meanwhile. */
export async function dropOldLookup(runner: StepRunner): Promise<void> {
  const servers = serversOf(runner.context);
  const callers = await runner.call(AWAIT_OLD_CALLERS, servers);
  if (callers.length > 0) {
    runner.context.warn(
      `the schema kornak_pgbouncer stays, because a PgBouncer still uses it, connecting from ${callers.join(', ')}. ` +
        'If that is one of your own, give it the auth_query of the nodes. Then apply the file again',
    );
    return;
  }
  const query = `${OLD_LOOKUP_DATABASES_SQL} ORDER BY datname NOT IN ('postgres', 'template1'), 1`;
  const databases = await runner.call(QUERY_PRIMARY, { ...servers, query });
  await changeAccess(
    runner,
    databases.map((database) => ({ database, statements: [DROP_OLD_LOOKUP_SQL] })),
  );
}
