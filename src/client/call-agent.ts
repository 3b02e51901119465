// Calls the routes that the agent has beyond Patroni's, and decodes the responses of any version.
import type { z } from 'zod';
import { AGENT_API, type AgentRoute, type Received } from '../api/agent-api.ts';
import type { ApiReply } from '../api/client.ts';
import { parseJson } from '../core/layout/compact-json.ts';
import { isList } from '../core/layout/fields.ts';
import type { Member } from '../core/model/cluster.ts';
import { isRecord } from '../core/basics/json-record.ts';
import { callMember, type MemberCall } from './call-member.ts';
import type { Client } from './client.ts';
import { isNewValue } from './endpoint.ts';

/** `member` may be an api_url. `body` is undefined unless the status is 200. Patroni answers a GET with its status document. */
export async function callAgent<Route extends AgentRoute>(
  client: Pick<Client, 'callApi'>,
  member: Member | string,
  route: Route,
  { id = '', ...call }: Pick<MemberCall, 'budgetMs' | 'body'> & { readonly id?: string },
): Promise<{ readonly reply: ApiReply; readonly body: Received<Route> | undefined }> {
  const [method, path] = route.replace(':id', encodeURIComponent(id)).split(' ');
  const target = typeof member === 'string' ? { data: { apiUrl: member } } : member;
  const reply = await callMember(target, { method, path, ...call } as MemberCall, client);
  const isSuccess = reply.kind === 'answered' && reply.status === 200;
  return { reply, body: isSuccess ? decodeResponse(route, parseJson(reply.body)?.value) : undefined };
}

/** Leaves out each value of the wrong type, and keeps the fields and enumeration values that a newer agent has added. */
export function decodeResponse<Route extends AgentRoute>(route: Route, value: unknown): Received<Route> | undefined {
  const { 200: schema }: Readonly<Record<number, z.ZodType | string>> = AGENT_API[route].answers;
  if (typeof schema !== 'object') return undefined;
  const issues = schema.safeParse(value, { reportInput: true }).error?.issues ?? [];
  const paths = issues.filter((issue) => !isNewValue(issue)).map(({ path }) => path);
  return without(value, paths) as Received<Route> | undefined;
}

function without(value: unknown, paths: readonly (readonly PropertyKey[])[]): unknown {
  if (paths.length === 0) return value;
  if (paths.some((path) => path.length === 0)) return undefined;
  const below = (key: PropertyKey) => paths.flatMap(([first, ...rest]) => (first === key ? [rest] : []));
  if (isList(value)) return value.map((item, index) => without(item, below(index))).filter((it) => it !== undefined);
  const fields = isRecord(value) ? Object.entries(value) : [];
  return Object.fromEntries(fields.map(([name, field]) => [name, without(field, below(name))]));
}
