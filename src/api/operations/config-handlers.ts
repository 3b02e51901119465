import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { tooManyStandbys } from '../../core/settings/too-many-standbys.ts';
import type { RuntimeApi, RequestOutcome } from '../../ports/runtime-api.ts';
import { type Answer, json, page, text } from '../http/answer.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import type { JsonObject } from '../http/request-body.ts';
import { warningHeader } from '../http/warning-header.ts';

export async function patchConfig({ body }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const outcome = await runtimeApi.changeConfig({ kind: 'patch', value: body });
  if (outcome.kind === 'absent') return page(503, outcome.why);
  return changed(outcome, runtimeApi) ?? text(503, notDone(outcome));
}

export async function putConfig({ body }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const outcome = await runtimeApi.changeConfig({ kind: 'replace', value: body });
  return changed(outcome, runtimeApi) ?? page(502, notDone(outcome));
}

export function getEffectiveConfig(_: ApiRequest, { configApi }: HandlerContext): Answer {
  return json(200, configApi.effective());
}

export async function postTrial({ body }: ApiRequest, { configApi }: HandlerContext): Promise<Answer> {
  const lines = await configApi.tryOut(body);
  return lines === undefined ? text(409, 'another configuration is being tried') : json(200, lines);
}

function changed(outcome: RequestOutcome<JsonObject>, runtimeApi: RuntimeApi): Answer | undefined {
  if (outcome.kind === 'refused') return text(400, outcome.why);
  if (outcome.kind === 'done')
    return { ...json(200, withoutSecrets(outcome.value)), ...warning(outcome.value, runtimeApi) };
  if (outcome.kind === 'conflict') return page(409, 'The configuration was changed by somebody else at the same time');
  return undefined;
}

/** Clients of the contract read the body as the configuration, so what is to be said about it goes beside it. */
function warning(config: JsonObject, runtimeApi: RuntimeApi): Pick<Answer, 'headers'> {
  const cluster = runtimeApi.snapshot()?.observation.cluster;
  const members = cluster?.kind === 'seen' ? cluster.value.members : [];
  const decoded = decodeDynamicConfig(config);
  const tooMany = tooManyStandbys(decoded.config, members);
  const headers = warningHeader([...decoded.warnings, ...(tooMany === undefined ? [] : [tooMany])]);
  return headers === undefined ? {} : { headers };
}

function notDone(outcome: RequestOutcome<JsonObject>): string {
  if (outcome.kind === 'unknown') return `whether the configuration was written is unknown: ${outcome.why}`;
  return `the configuration was not written${'why' in outcome ? `: ${outcome.why}` : ''}`;
}
