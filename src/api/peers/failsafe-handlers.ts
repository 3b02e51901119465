import { maxLsn } from '../../core/model/lsn.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, errorText, json, page, text } from '../http/answer.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { forgetFrom, grantFrom } from './failsafe-body.ts';

/** The failsafe key as last read, even while etcd is unreachable. */
export function getFailsafe(_: ApiRequest, { situation }: HandlerContext): Answer {
  const members = situation?.lastView?.failsafe.value;
  return members === undefined ? page(502, API_ERRORS.noFailsafeKey()) : json(200, members);
}

export async function postFailsafe({ body }: ApiRequest, context: HandlerContext): Promise<Answer> {
  const request = grantFrom(body);
  if ('code' in request) return page(400, request);
  const given = await context.runtimeApi.grant(request);
  if (given.kind === 'accepted') return { ...text(200, 'Accepted'), headers: positionOf(context) };
  const problem = API_ERRORS.failsafeRefused({ reason: given.why });
  return given.status === 502 || given.status === 400 ? page(given.status, problem) : errorText(given.status, problem);
}

export function deleteFailsafe({ body }: ApiRequest, { runtimeApi }: HandlerContext): Answer {
  const request = forgetFrom(body);
  if ('code' in request) return page(400, request);
  runtimeApi.forget(request);
  return text(200, 'Forgotten');
}

/** The WAL position of this standby, in decimal. */
function positionOf({ situation }: HandlerContext): Readonly<Record<string, string>> {
  const sql = situation?.sql;
  return sql?.kind === 'standby' ? { lsn: String(maxLsn(sql.receivedLsn, sql.replayedLsn)) } : {};
}
