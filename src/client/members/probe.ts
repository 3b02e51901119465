// Asks a member for its status. This needs no etcd, and the answer is more recent than the member's key there.
import type { CallApi } from '../../api/client.ts';
import type { Member } from '../../core/model/cluster.ts';
import { callMember, documentOf } from '../call-member.ts';
import { silenceOf } from '../time-limits.ts';
import { type MemberStatus, memberStatusFrom } from './status.ts';

export interface MemberProbe {
  readonly name: string;
  /** Undefined if the member did not answer. `why` then has the reason. */
  readonly status: MemberStatus | undefined;
  readonly why?: string;
  /** The request timed out, so the member may only be slow. */
  readonly isLate?: boolean;
  /** Whether it holds the leader lock, or continues as the leader in failsafe mode. Known only with `checksLock`. */
  readonly isLeader?: boolean;
}

/** Never rejects. An answer from another member at the same address counts as no answer. */
export async function probeMember(
  member: Member,
  client: { readonly callApi: CallApi },
  { budgetMs, checksLock = false }: { readonly budgetMs: number; readonly checksLock?: boolean },
): Promise<MemberProbe> {
  const { name } = member;
  const startMs = performance.now();
  const reply = await callMember(
    member,
    { method: 'GET', path: checksLock ? '/leader' : '/patroni', budgetMs },
    client,
  );
  if (reply.kind !== 'answered') {
    const { isLate, detail } = silenceOf(reply, budgetMs, startMs);
    return { name, status: undefined, why: detail, isLate };
  }
  const status = memberStatusFrom(documentOf(reply));
  if (status === undefined) return { name, status, why: `HTTP ${reply.status} without a status document` };
  if ((status.name ?? name) !== name) return { name, status: undefined, why: `${status.name} answers at its address` };
  return { name, status, ...(checksLock && { isLeader: reply.status === 200 }) };
}
