import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { tooManyStandbys } from '../../core/config-change/too-many-standbys.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import type { RuntimeApi, RequestOutcome } from '../../ports/runtime-api.ts';
import type { Handler } from '../agent-api.ts';
import { type Answer, errorText, json, page } from '../http/answer.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import type { JsonObject } from '../http/request-body.ts';
import { warningHeader } from '../http/warning-header.ts';
import { awaitConfig } from './await-config.ts';

export async function patchConfig({ body }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const outcome = await runtimeApi.changeConfig({ kind: 'patch', value: body });
  if (outcome.kind === 'absent') return page(503, API_ERRORS.noConfig());
  return (await changed(outcome, runtimeApi)) ?? errorText(503, notDone(outcome));
}

export async function putConfig({ body }: ApiRequest, { runtimeApi }: HandlerContext): Promise<Answer> {
  const outcome = await runtimeApi.changeConfig({ kind: 'replace', value: body });
  return (await changed(outcome, runtimeApi)) ?? page(502, notDone(outcome));
}

export const getEffectiveConfig: Handler<'GET /kornak/config'> = (_, { configApi }) => json(200, configApi.effective());

export const postTrial: Handler<'POST /kornak/trial'> = async ({ body }, { configApi }) => {
  const lines = await configApi.tryOut(body);
  return lines === undefined ? errorText(409, API_ERRORS.trialRunning()) : json(200, lines);
};

async function changed(outcome: RequestOutcome<JsonObject>, runtimeApi: RuntimeApi): Promise<Answer | undefined> {
  if (outcome.kind === 'refused') return errorText(400, API_ERRORS.configInvalid({ reason: outcome.why }));
  if (outcome.kind === 'done') {
    await awaitConfig(runtimeApi, outcome.value);
    return { ...json(200, withoutSecrets(outcome.value)), ...warning(outcome.value, runtimeApi) };
  }
  if (outcome.kind === 'conflict') return page(409, API_ERRORS.configConflict());
  return undefined;
}

/** Patroni's clients parse the body as the configuration, so warnings go in a header. */
function warning(config: JsonObject, runtimeApi: RuntimeApi): Pick<Answer, 'headers'> {
  const cluster = runtimeApi.snapshot()?.observation.cluster;
  const members = cluster?.kind === 'seen' ? cluster.value.members : [];
  const decoded = decodeDynamicConfig(config);
  const tooMany = tooManyStandbys(decoded.config, members);
  const headers = warningHeader([...decoded.warnings, ...(tooMany === undefined ? [] : [tooMany])]);
  return headers === undefined ? {} : { headers };
}

function notDone(outcome: RequestOutcome<JsonObject>): Problem {
  const reason = 'why' in outcome ? outcome.why : outcome.kind;
  return outcome.kind === 'unknown'
    ? API_ERRORS.configWriteUnknown({ reason })
    : API_ERRORS.configNotWritten({ reason });
}
