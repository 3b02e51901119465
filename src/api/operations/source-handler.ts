import { API_ERRORS } from '../../errors/api.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { type Answer, errorText, json } from '../http/answer.ts';

/** Connects only to the hosts in `standby_cluster`. The request cannot name another. */
export async function getSource(_: ApiRequest, { situation, runtimeApi }: HandlerContext): Promise<Answer> {
  if (situation === undefined) return errorText(503, API_ERRORS.starting());
  const source = situation.config.standbyCluster;
  const addresses = source?.host?.split(',').map((host) => ({ host, port: source.port })) ?? [];
  const servers = addresses.map(async (address) => ({ ...address, ...(await runtimeApi.remoteState(address)) }));
  return json(200, await Promise.all(servers));
}
