// Without --reindex-later, the primary rebuilds the indexes between the commit and its start, on a server that no client can reach.
// It cannot be earlier, because a rebuild changes files that the old directory shares. The replicas replay it later.
import type { RunningOperation } from '../../../client/record/operation.ts';
import { deadlineIn, pause } from '../../../system/deadline.ts';
import type { ClusterStop } from '../../host/cluster-stop.ts';
import { BULK_MS } from '../../copies/instance.ts';
import type { PgUpgrade } from '../data/pg-upgrade.ts';
import { type Connect, IndexRebuild, REBUILD_STEP, type RebuildResult } from '../indexes/rebuild.ts';

/** The other members end a request that has not changed for a minute. */
const RENEW_MS = 10_000;

export function reindexFirst(
  { next, workshop, newDir, settings }: PgUpgrade,
  systemId: string,
  stop: ClusterStop,
  operation: RunningOperation,
): Promise<RebuildResult> {
  const { clock } = next.context;
  return operation.child(REBUILD_STEP, async (step) => {
    const end = new AbortController();
    const local = { ...next, signal: AbortSignal.any([step.signal, end.signal]) };
    const renew = async (): Promise<void> => {
      while (!end.signal.aborted) {
        await stop.renew();
        await pause(RENEW_MS, deadlineIn(clock, RENEW_MS, end.signal));
      }
    };
    const renewing = renew().catch((error: unknown) => end.abort(error));
    const connect: Connect = (database, work) => workshop.sql(local, database, work, BULK_MS);
    try {
      const options = await workshop.options(local, newDir, {
        ...settings,
        wal_keep_size: '1000TB',
      });
      return await workshop.withServer(local, newDir, options, async () => {
        const rebuild = await IndexRebuild.open(local, systemId, connect);
        if (rebuild === undefined) throw new Error('etcd has no record of what the new version changes');
        const result = await rebuild.offline(connect, local.signal, operation.progress);
        // The shutdown has a short deadline.
        await connect('template1', (query) => query('CHECKPOINT'));
        return result;
      });
    } finally {
      end.abort();
      await renewing;
    }
  });
}
