import { type ApiCall, type ApiReply, withPath } from '../api/client.ts';
import type { Route } from '../api/contract.ts';
import type { FeatureName } from '../config/features/index.ts';
import type { MemberData } from '../core/model/cluster.ts';
import type { Client } from './client.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { Refusal } from '../system/refusal.ts';
import { ERROR_AREAS } from '../errors/catalog.ts';
import { recordFromJson, textField } from '../core/layout/fields.ts';
import { hintTemplate, type Problem } from '../errors/problem.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';

/** A feature's routes are declared in its own folder, so only their prefix is checked here. */
type FeaturePath = { readonly path: `/kornak/${FeatureName}${string}` };
type HealthPath = { readonly path: '/leader' | '/primary' | '/standby-leader' };

export type MemberCall = Omit<ApiCall, 'url'> & (Route | FeaturePath | HealthPath);

/** What a member's response means for the operation that asked. */
export interface MemberOutcome<Kind> {
  readonly kind: Kind | 'failed';
  readonly reply: ApiReply;
}

export function callMember(
  { data }: { readonly data: Pick<MemberData, 'apiUrl'> },
  { path, ...call }: MemberCall,
  { callApi }: Pick<Client, 'callApi'>,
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

/** A JSON response has both fields in its body. A plain-text response has only the code, in a header. */
export function errorOf(reply: ApiReply): { readonly code?: string; readonly hint?: string | undefined } {
  if (reply.kind !== 'answered' || reply.status < 400) return {};
  const body = recordFromJson(reply.body) ?? {};
  const code = reply.code ?? textField(body, 'code');
  return code === undefined ? {} : { code, hint: textField(body, 'hint') ?? catalogHint(code) };
}

/** A hint with placeholders is left out, because only the member knows their values. */
function catalogHint(code: string): string | undefined {
  const entry = ERROR_AREAS.flatMap(({ errors }) => Object.values(errors)).find((it) => it.template.code === code);
  const hint = entry && hintTemplate(entry.template);
  return hint === undefined || /\{\w+\}/.test(hint) ? undefined : hint;
}

/** Adds the member's code to the message, and prefers the member's hint because it is more specific. */
export function memberRefusal(problem: Problem, reply: ApiReply): Refusal {
  const { code, hint = problem.hint } = errorOf(reply);
  return new Refusal(code === undefined ? problem : { ...problem, message: `${problem.message} [${code}]`, hint });
}

/** The HTTP status, or undefined if there was no response. */
export function statusOf(reply: ApiReply): number | undefined {
  return reply.kind === 'answered' ? reply.status : undefined;
}

/** The JSON object in a response, whatever its status. Empty if there is none. */
export function documentOf(reply: ApiReply): JsonRecord {
  return (reply.kind === 'answered' ? recordFromJson(reply.body) : undefined) ?? {};
}
