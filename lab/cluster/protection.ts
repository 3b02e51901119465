// Whether a cluster in synchronous mode would survive the loss of its primary.
import { decodeSync } from '../../src/core/layout/sync-key.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { until } from '../../src/local/wait.ts';
import type { Cluster } from './cluster.ts';

export interface Protection {
  readonly primary: Member;
  readonly standby: Member;
}

const SYNCHRONOUS = `select application_name from pg_stat_replication
  where state = 'streaming' and sync_state in ('sync', 'quorum') and not pg_is_in_recovery()`;

/**
 * Waits until /sync names a running primary, and enough of its synchronous standbys for an election. The key alone is not
 * enough, because it still names a member just after that member has failed.
 */
export function untilProtected(cluster: Cluster, withinMs?: number): Promise<Protection> {
  const ask = async (): Promise<Protection | undefined> => {
    const { leader, voters, quorum } = decodeSync((await cluster.storeValue('sync')) ?? '').value;
    if (leader === undefined || voters.length === 0) return undefined;
    const primary = cluster.member(leader);
    const connected = new Set((await primary.sql(SYNCHRONOUS)).map((row) => row['application_name']));
    const lastNeeded = voters.filter((name) => connected.has(name))[quorum];
    return lastNeeded === undefined ? undefined : { primary, standby: cluster.member(lastNeeded) };
  };
  return until('/sync names a primary and a synchronous standby', ask, withinMs);
}
