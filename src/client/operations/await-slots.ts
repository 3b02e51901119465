import type { ClusterView } from '../../core/model/cluster.ts';
import { slotsAtRisk } from '../../core/model/slot-risks.ts';
import type { Client, Observer } from '../client.ts';
import { tryRead } from '../read-cluster.ts';

/** PostgreSQL's slot synchronization sleeps for up to 30 s, and needs several rounds. */
const WAIT_MS = 120_000;
const PACE_MS = 1_000;

/**
 * Gives the possible successors time to get the carried slots, and returns the latest view. A restart discards a failover slot's
 * copy that is not ready yet. A slot that is still missing afterwards does not stop the switchover, and is reported as a gap.
 */
export async function awaitCarriedSlots(
  cluster: string,
  first: ClusterView,
  client: Client,
  observer: Observer,
): Promise<ClusterView> {
  const endMs = observer.now().getTime() + WAIT_MS;
  let view = first;
  while (view.config.value?.carryLogicalSlots === true && observer.now().getTime() < endMs) {
    const missing = slotsAtRisk(view).find(({ kind }) => kind === 'missing');
    if (missing === undefined) break;
    observer.progress(`waiting before the switchover: ${missing.message}`);
    await observer.sleep(PACE_MS);
    const reading = await tryRead(cluster, client);
    if (!('why' in reading)) view = reading.view;
  }
  return view;
}
