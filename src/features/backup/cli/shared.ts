import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { Refusal } from '../../../system/refusal.ts';

export async function leaderOf(named: string | undefined, session: Session): Promise<Member> {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  if (leader === undefined) throw new Refusal(BACKUP_ERRORS.noLeader({ cluster }));
  return leader;
}
