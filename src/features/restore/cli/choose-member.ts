import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';

export interface MemberWish {
  readonly cluster: string;
  /** From --member. */
  readonly named: string | undefined;
  /** The REST API of the member on the operator's host. It is preferred when paths or a port refer to that host. */
  readonly localApiUrl: string | undefined;
}

/** The leader is the default, because its data is the most complete to keep. */
export function memberToRestoreOn(view: ClusterView, { cluster, named, localApiUrl }: MemberWish): Member {
  const running = view.members.filter(({ data }) => data.apiUrl !== undefined);
  const preferred = [
    running.find(({ data }) => data.apiUrl === localApiUrl),
    running.find(({ name }) => name === (leaderMember(view) ?? view.term.value)?.name),
    running.find(({ data }) => !isNeverLeader(data.tags)),
    running[0],
  ];
  const found = named === undefined ? preferred.find(Boolean) : running.find(({ name }) => name === named);
  if (found !== undefined) return found;
  const reason = named === undefined ? 'etcd lists none' : `etcd does not list ${named}`;
  throw new Refusal(RESTORE_ERRORS.noMember({ cluster, reason }));
}

/** The member that has the record of the current or last restore, if it is running. */
export function memberWithRecord(view: ClusterView): string | undefined {
  const name = view.restore?.value?.run?.member ?? lastRestore(view)?.member;
  return view.members.find((member) => member.name === name)?.name;
}
