import { API_ERRORS } from '../../errors/api.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { type Answer, errorText, json } from '../http/answer.ts';
import { unfinishedSwitch } from '../../core/model/cluster-switch.ts';
import { reportDocument } from '../../core/cluster-switch/report.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';

export function getSwitchReport(_: ApiRequest, { runtimeApi }: HandlerContext): Answer {
  const snapshot = runtimeApi.snapshot();
  return snapshot === undefined ? errorText(503, API_ERRORS.starting()) : json(200, reportDocument(snapshot));
}

/** Connects only to the hosts in `standby_cluster`, or those that a prepared switchover will put there. The request cannot name another. */
export async function getSource(_: ApiRequest, { situation, runtimeApi }: HandlerContext): Promise<Answer> {
  if (situation === undefined) return errorText(503, API_ERRORS.starting());
  const planned = { standby_cluster: unfinishedSwitch(situation.view)?.reverse };
  const source = situation.config.standbyCluster ?? decodeDynamicConfig(planned).config.standbyCluster;
  const addresses = source?.host?.split(',').map((host) => ({ host, port: source.port })) ?? [];
  const servers = addresses.map(async (address) => ({ ...address, ...(await runtimeApi.remoteState(address)) }));
  return json(200, await Promise.all(servers));
}
