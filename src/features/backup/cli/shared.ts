import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Problem } from '../../../errors/problem.ts';

/** `check` finds a reason to refuse the command. */
export async function leaderOf(
  named: string | undefined,
  session: Session,
  check?: (view: ClusterView) => Problem | undefined,
): Promise<Member> {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  if (leader === undefined) throw new Refusal(BACKUP_ERRORS.noLeader({ cluster }));
  const problem = check?.(view);
  if (problem !== undefined) throw new Refusal(problem);
  return leader;
}
