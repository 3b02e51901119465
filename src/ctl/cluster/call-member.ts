import { type ApiCall, type ApiReply, withPath } from '../../api/client.ts';
import type { Route } from '../../api/contract.ts';
import type { Member } from '../../core/model/cluster.ts';
import type { Session } from '../session.ts';

export type MemberCall = Omit<ApiCall, 'url'> & Route;

/** Asks the REST API of a member. */
export function callMember(
  { data }: Member,
  { path, ...call }: MemberCall,
  { callApi }: Pick<Session, 'callApi'>,
): Promise<ApiReply> {
  const url = withPath(data.apiUrl ?? '', path);
  return url === undefined
    ? Promise.resolve({ kind: 'unreachable', why: 'it has published no api_url', isUnsent: true })
    : callApi({ ...call, url });
}

/** What to say after `Failed:` where the API has not done as it was asked, or nobody knows. */
export function notDone(reply: ApiReply): string {
  if (reply.kind === 'answered') return `status code=${reply.status}, (${reply.body})`;
  const isCertain = reply.kind === 'unreachable' && reply.isUnsent === true;
  return isCertain ? reply.why : `${reply.why}: whether it is done is not known`;
}
