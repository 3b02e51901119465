import { tryRead } from '../client/read-cluster.ts';
import type { ClusterView } from '../core/model/cluster.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { Refusal } from '../system/refusal.ts';
import type { Session } from './session.ts';

/**
 * Throws Refusal if a member has become the leader while the question was open, and the command `stops` it. The operator agreed on
 * the basis of `shown`, in which it was a replica. An unreachable etcd does not block the command.
 */
export async function assertNoNewLeader(
  { cluster, view: shown }: { readonly cluster: string; readonly view: ClusterView },
  stops: (name: string) => boolean,
  session: Session,
): Promise<void> {
  const reading = await tryRead(cluster, session);
  const leader = 'view' in reading ? reading.view.leader?.name : undefined;
  if (leader !== undefined && leader !== shown.leader?.name && stops(leader))
    throw new Refusal(CTL_ERRORS.planChanged({ detail: `${leader} has become the leader` }));
}
