// Times the return of a node, in either synchronous mode and with either product.
import type { InstalledCluster } from '../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { until } from '../../src/local/wait.ts';

const WITHIN_MS = 120_000;

/** Times as performance.now() counts them. */
interface Return {
  readonly streamsMs: number;
  /** Undefined if another replica is the one named standby. */
  readonly synchronousMs: number | undefined;
}

/** The primary may still list the node's previous connection, so only the confirmation of new WAL counts. */
export async function awaitReturn(
  cluster: InstalledCluster,
  primary: InstalledNode,
  { name }: InstalledNode,
): Promise<Return> {
  const lsn = await primary.sql('SELECT pg_current_wal_lsn()');
  const streams = `SELECT 1 FROM pg_stat_replication
    WHERE application_name = '${name}' AND state = 'streaming' AND flush_lsn > '${lsn}'`;
  await until(`${name} streams`, async () => (await primary.sql(streams)) !== '', WITHIN_MS);
  const streamsMs = performance.now();
  const askRole = async (): Promise<Return | undefined> => {
    const members = await cluster.members(primary);
    if (members.some((each) => each.name === name && each.role.endsWith('_standby')))
      return { streamsMs, synchronousMs: performance.now() };
    return members.some(({ role }) => role === 'sync_standby') ? { streamsMs, synchronousMs: undefined } : undefined;
  };
  return until(`${name} is a synchronous standby`, askRole, WITHIN_MS);
}
