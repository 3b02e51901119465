import { type ApiCall, type ApiReply, withPath } from '../../api/client.ts';
import type { Route } from '../../api/contract.ts';
import type { FeatureName } from '../../config/features/index.ts';
import type { Member } from '../../core/model/cluster.ts';
import type { Session } from '../session.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';
import { memberRefusal } from './member-error.ts';

/** A feature's routes are declared in its own folder, so only their prefix is checked here. */
type FeaturePath = { readonly path: `/kornak/${FeatureName}${string}` };

export type MemberCall = Omit<ApiCall, 'url'> & (Route | FeaturePath);

export function callMember(
  { data }: Member,
  { path, ...call }: MemberCall,
  { callApi }: Pick<Session, 'callApi'>,
): Promise<ApiReply> {
  const url = withPath(data.apiUrl ?? '', path);
  return url === undefined
    ? Promise.resolve({ kind: 'unreachable', why: 'the member has not published an api_url', isUnsent: true })
    : callApi({ ...call, url });
}

/** Describes a request that failed or whose outcome is unknown, for patronictl's `Failed:` lines. */
export function failureDetail(reply: ApiReply): string {
  if (reply.kind === 'answered') return `status code=${reply.status}, (${reply.body})`;
  const isCertain = reply.kind === 'unreachable' && reply.isUnsent === true;
  return isCertain ? reply.why : `${reply.why}; the result is unknown`;
}

/** The error for a request that the command cannot continue without. */
export function failedRequest(name: string, reply: ApiReply): Refusal {
  if (reply.kind !== 'answered') return new Refusal(CTL_ERRORS.memberUnreachable({ name, detail: reply.why }));
  return memberRefusal(CTL_ERRORS.memberRefused({ name, detail: failureDetail(reply) }), reply);
}
